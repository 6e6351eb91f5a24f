// Encodes requests and finds response boundaries for each protocol of the load generator. Performs
// no I/O. To keep the client cheap, buffers are reused and a response is parsed only far enough to
// classify it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/api/client_api.h"
#include "core/api/users.h"

namespace vordb::pb {
class Request;
}

namespace vordb::server {

// kRedis targets a Redis server, so that the same client can measure both systems.
enum class Protocol : uint8_t { kTcp, kHttp, kRedis };

const char* to_string(Protocol protocol);

struct BenchRequest {
  Operation operation = Operation::kGet;
  std::string_view key;
  std::string_view value;      // for a put; printable characters except " and \.
  uint64_t first_element = 0;  // for a set addition: the index of the first element to add
  uint32_t elements = 1;
};

// These return fixed-length names, so that every request costs the same.
std::string bench_key(uint64_t number);
std::string bench_element(uint64_t number);

class RequestWriter {
 public:
  // An empty `bucket` selects the default bucket for each operation's type.
  RequestWriter(Protocol protocol, std::string bucket);
  ~RequestWriter();

  // Sends these credentials with every HTTP request.
  void authenticate(const Credentials& credentials);
  void append(std::string& out, const BenchRequest& request);

 private:
  void append_frame(std::string& out, const BenchRequest& request);
  void append_http(std::string& out, const BenchRequest& request);
  void append_redis(std::string& out, const BenchRequest& request);
  std::string request_path(const BenchRequest& request) const;

  Protocol protocol_;
  std::string bucket_;
  std::string authorization_;  // the header line, or empty
  uint32_t next_id_ = 0;
  std::unique_ptr<pb::Request> message_;
  std::string body_;
};

struct ReplyInfo {
  enum class Kind : uint8_t { kIncomplete, kOk, kNotFound, kError };
  Kind kind = Kind::kIncomplete;
  size_t bytes = 0;  // length of the response; 0 if incomplete
};

// Classifies the first response in `in`, which must begin at a response boundary.
ReplyInfo scan_reply(Protocol protocol, std::string_view in);

// Returns a readable description of a kError response.
std::string reply_error(Protocol protocol, std::string_view reply);
// Whether an error response has the outcome `rejected` (not applied) instead of `unknown`.
bool is_rejection(Protocol protocol, std::string_view reply);

}  // namespace vordb::server
