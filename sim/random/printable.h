// Sanitizes text from a run for output to a terminal.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

namespace vordb::sim {

// Truncates `text` to `max` bytes plus an ellipsis and replaces control characters with '?'.
inline std::string printable(std::string text, size_t max) {
  if (text.size() > max) text = text.substr(0, max) + " ...";
  std::replace_if(text.begin(), text.end(), [](char c) { return uint8_t(c) < ' '; }, '?');
  return text;
}

}  // namespace vordb::sim
