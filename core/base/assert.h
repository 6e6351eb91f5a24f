// Assertions that stay enabled in release builds. They check internal invariants only: invalid
// input must result in an error, never in a failed assertion. A failed assertion terminates the
// process, because continuing could lose acknowledged data.
#pragma once

#include <string>

namespace vordb {

// Prints the failed assertion and aborts, unless a handler is set.
[[noreturn]] void assertion_failed(const char* condition, const char* message, const char* file,
                                   int line);

// Receives the text of a failed assertion, which is then not printed, and must throw. Only the
// simulator sets a handler, so that a failed assertion ends the run and not the process. `text`
// contains the file name without its directory.
using AssertionHandler = void (*)(const std::string& text);
// Sets the handler (null: none) and returns the previous one. Not thread-safe.
AssertionHandler set_assertion_handler(AssertionHandler handler);

// Whether VORDB_SLOW_ASSERT is checked. The simulator and the test programs set it at startup.
inline bool slow_assertions_enabled = false;

}  // namespace vordb

#define VORDB_ASSERT(condition, why)                                  \
  do {                                                                \
    if (!(condition)) [[unlikely]]                                    \
      ::vordb::assertion_failed(#condition, why, __FILE__, __LINE__); \
  } while (false)

// For a condition that is too expensive for production. It must have no side effects.
#define VORDB_SLOW_ASSERT(condition, why)                              \
  do {                                                                 \
    if (::vordb::slow_assertions_enabled && !(condition)) [[unlikely]] \
      ::vordb::assertion_failed(#condition, why, __FILE__, __LINE__);  \
  } while (false)
