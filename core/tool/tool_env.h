// The environment of an operator's procedure, such as a dump: one node, a clock, files and the
// user. Unlike a node, a procedure is sequential, so all calls block. vordb-cli and the simulator
// implement it. Unless stated otherwise, a call throws CommandError on failure.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "core/tool/command_error.h"

namespace vordb::pb {
class Request;
class Response;
}  // namespace vordb::pb

namespace vordb {

// The options that dump, load and import-redis share.
struct TransferOptions {
  bool quiet = false;
  int retry_seconds = 60;
};

// A connection to the binary port. After an error, the outcome of its pending requests is unknown.
class FrameChannel {
 public:
  virtual ~FrameChannel() = default;
  virtual void queue(const pb::Request& request) = 0;
  virtual absl::Status flush() = 0;
  virtual absl::Status receive(pb::Response* response) = 0;
};

// A file that is written under the name PATH.partial and then renamed, so that PATH is always
// complete and an earlier file survives a failure.
class StagedOutput {
 public:
  virtual ~StagedOutput() = default;
  static std::string partial_path(const std::string& path) { return path + ".partial"; }

  // Discards everything after the first `bytes`, and returns a stream that appends.
  virtual std::ostream& write_from(uint64_t bytes) = 0;
  // Syncs PATH.partial.
  virtual void sync_file() = 0;
  // Syncs the file and renames it to PATH, durably.
  virtual void commit() = 0;
};

class ToolEnv {
 public:
  virtual ~ToolEnv() = default;

  // ---- Time
  virtual uint64_t steady_ms() = 0;
  virtual uint64_t wall_ms() = 0;  // since the Unix epoch
  virtual void sleep_ms(uint64_t duration_ms) = 0;

  // ---- The node
  virtual int timeout_ms() const = 0;    // for one response
  virtual std::string user() const = 0;  // empty without a login
  // Sends a request on its own connection. An error response is a failure too.
  virtual pb::Response call(const pb::Request& request) = 0;
  // Connects and logs in. Returns Unauthenticated if the login is rejected.
  virtual absl::StatusOr<std::unique_ptr<FrameChannel>> connect() = 0;
  // Sends an HTTP request, and returns the body of a successful response. If `no_response` is given
  // and the node does not respond, the reason is stored there.
  virtual nlohmann::ordered_json call_admin(const std::string& method, const std::string& target,
                                            const std::string& body, int timeout_ms,
                                            std::string* no_response) = 0;
  // Returns the body of a successful GET request, and null after any failure.
  virtual nlohmann::ordered_json try_get(const std::string& target) = 0;

  // ---- Files
  virtual bool exists(const std::string& path) = 0;
  // If the file cannot be opened, the stream is in a failed state.
  virtual std::unique_ptr<std::istream> open(const std::string& path) = 0;
  // Creates PATH.partial. With `resume`, opens the existing one instead.
  virtual std::unique_ptr<StagedOutput> stage(const std::string& path, bool resume) = 0;
  virtual void remove(const std::string& path) = 0;  // ignores errors

  // ---- The user
  virtual void inform(const std::string& text) = 0;
  virtual void warn(const std::string& text) = 0;
  // Ends the command unless `yes` is set or the user accepts the loss that `warning` describes.
  virtual void require_confirmation(bool yes, const std::string& warning) = 0;
  // Replaces the transient status line; an empty text clears it.
  virtual void show_status(const std::string& /*text*/) {}
  // Starts a new estimate of the remaining time. `done_per_million` is the completed part of the
  // work; 0 if unknown.
  virtual void restart_estimate(uint64_t /*done_per_million*/) {}
  // Records `items` more values, counters or set elements.
  virtual void advance(const std::string& /*bucket*/, uint64_t /*items*/,
                       uint64_t /*done_per_million*/) {}
};

}  // namespace vordb
