// The display width of text on a terminal, for aligning output.
#pragma once

#include <cstddef>
#include <string>

namespace vordb::server {

// Returns the width of UTF-8 `text` in columns, regardless of the locale. Wide characters count as
// two and combining characters as zero. Invalid bytes and characters unknown to the C library count
// as one.
size_t display_width(const std::string& text);

}  // namespace vordb::server
