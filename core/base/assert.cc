#include "core/base/assert.h"

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace vordb {

namespace {
AssertionHandler assertion_handler = nullptr;
}

void assertion_failed(const char* condition, const char* message, const char* file, int line) {
  if (assertion_handler != nullptr) {
    const char* last_slash = std::strrchr(file, '/');
    const std::string name = last_slash == nullptr ? file : last_slash + 1;
    assertion_handler(name + ":" + std::to_string(line) + ": " + message + " (" + condition + ")");
  }
  std::fprintf(stderr, "%s:%d: assertion failed: %s (%s)\n", file, line, message, condition);
  std::fflush(stderr);
  std::abort();
}

AssertionHandler set_assertion_handler(AssertionHandler handler) {
  return std::exchange(assertion_handler, handler);
}

}  // namespace vordb
