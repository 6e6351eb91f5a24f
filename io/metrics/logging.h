// Asynchronous logging to standard error. A slow reader of the log never delays requests: the
// oldest queued lines are dropped instead. A blocked reader delays process exit by at most a
// second.
//
// Pass a logger the result of fmt::format(), which is in the shared library. The logger's own
// formatting overloads would compile all of fmt into each caller.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace spdlog {
class logger;  // NOLINT(readability-identifier-naming)
}

namespace vordb::io {

// The name of the logger whose messages are JSON objects.
inline constexpr const char* kAuditLogger = "audit";

// `level` is debug, info, warn or error. With `json`, each line is a JSON object with the fields
// time, level and message; otherwise it is plain text.
std::shared_ptr<spdlog::logger> make_logger(const std::string& level, bool json);

// Makes a fatal signal, such as SIGSEGV, write a log line before it takes its previous effect. Call
// it at most once.
void log_fatal_signals(bool json);

// Waits until the queued lines are written, for at most a second. Other threads may keep logging.
// Returns false if a write is stuck, in which case the process must terminate with _exit().
bool finish_logging(spdlog::logger& logger);

// Writes directly to standard error, for use before a logger exists. Drops the remaining text if
// standard error is still blocked after half a second.
void write_to_standard_error(std::string_view text);

}  // namespace vordb::io
