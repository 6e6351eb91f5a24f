// Formats a count with a singular or plural noun: "1 crash", "2 crashes".
#pragma once

#include <cstdint>
#include <string>

namespace vordb::sim {

inline std::string pluralize(uint64_t count, const std::string& name) {
  const bool takes_es = name.ends_with("s") || name.ends_with("h");
  return std::to_string(count) + " " + name + (count == 1 ? "" : takes_es ? "es" : "s");
}

}  // namespace vordb::sim
