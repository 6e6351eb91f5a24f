// A source tree file that is embedded in a binary (cmake/embed.cmake).
#pragma once

#include <string_view>

namespace vordb {

struct EmbeddedFile {
  std::string_view name;  // without its directory
  std::string_view text;
};

}  // namespace vordb
