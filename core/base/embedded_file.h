// A file of the source tree that is compiled into a program (cmake/embed.cmake).
#pragma once

#include <string_view>

namespace vordb {

struct EmbeddedFile {
  std::string_view name;  // without its directory
  std::string_view text;
};

}  // namespace vordb
