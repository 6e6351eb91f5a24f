// RESP, the Redis serialization protocol, in versions 2 and 3
// (https://redis.io/docs/latest/develop/reference/protocol-spec/). A value starts with a line that
// consists of a type byte, usually a number, and CRLF. The constant 2 in offsets is that CRLF.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"

namespace vordb::redis {

// The version of Redis whose replies VorDB reproduces.
inline constexpr std::string_view kRedisVersion = "7.0.15";
inline constexpr int kRedisVersionNumber = 0x07'00'0f;

// The limit on the total size of the replies to one single-key request.
inline constexpr size_t kMaxKeyReplyBytes = 14 << 20;

// A command's name and arguments.
using Arguments = std::span<const std::string_view>;
using ArgumentList = absl::InlinedVector<std::string_view, 6>;

// Appends a command as an array of bulk strings.
void append_command(Arguments arguments, std::string* out);
std::string encode_command(Arguments arguments);
// Decodes one such array and removes it from `input`, into which `arguments` then point. Returns
// false if it is malformed or empty.
bool take_command(std::string_view& input, ArgumentList* arguments);

// Appends replies to a string. RESP3 types are downgraded for RESP2.
class ReplyWriter {
 public:
  ReplyWriter(std::string* out, bool is_resp3) : out_(out), is_resp3_(is_resp3) {}

  void status(std::string_view text);  // a simple string; `text` must have no line breaks
  void ok() { out_->append("+OK\r\n"); }
  // `text` starts with the error code, such as "ERR". Line breaks are replaced with spaces.
  void error(std::string_view text);
  void integer(int64_t value) { header(':', value); }
  void bulk(std::string_view bytes);
  // Plain text that a client may display unquoted. `format` must have three characters.
  void verbatim(std::string_view text, std::string_view format = "txt");
  void null() { out_->append(is_resp3_ ? "_\r\n" : "$-1\r\n"); }
  void null_array() { out_->append(is_resp3_ ? "_\r\n" : "*-1\r\n"); }
  void floating(std::string_view text);  // a double, which is a bulk string in RESP2
  // Each must be followed by `count` replies, or `count` pairs of replies for a map.
  void array(size_t count) { header('*', int64_t(count)); }
  void set(size_t count) { header(is_resp3_ ? '~' : '*', int64_t(count)); }
  void push(size_t count) { header(is_resp3_ ? '>' : '*', int64_t(count)); }
  void map(size_t count) { header(is_resp3_ ? '%' : '*', int64_t(is_resp3_ ? count : 2 * count)); }
  // Appends replies that are already encoded.
  void raw(std::string_view encoded) { out_->append(encoded); }

  bool is_resp3() const { return is_resp3_; }
  size_t bytes() const { return out_->size(); }

 private:
  void header(char type, int64_t number);

  std::string* out_;
  bool is_resp3_;
};

// ---- reading the output of a ReplyWriter

inline bool is_error(std::string_view reply) { return reply.starts_with('-'); }
inline bool is_null(std::string_view reply) {
  return reply.starts_with('_') || reply.starts_with("$-") || reply.starts_with("*-");
}
// Removes the first line from `reply` and returns its number: the value of an integer, or the
// length of a string or aggregate. If the line has no number, returns 0 and may remove only part of
// it.
int64_t take_number(std::string_view& reply);
// Removes a bulk string from `reply` and returns its content.
std::string_view take_bulk(std::string_view& reply);
// Removes a whole reply of any type except a push from `replies`, and returns its encoding.
std::string_view take_reply(std::string_view& replies);

// Parses the requests of a connection incrementally: arrays of bulk (length-prefixed) strings, and
// inline commands, which are lines of words as typed in telnet.
class RequestParser {
 public:
  static constexpr size_t kMaxInlineBytes = 64 << 10;
  static constexpr int64_t kMaxArguments = 1 << 20;

  enum class Status : uint8_t { kIncomplete, kComplete, kError };

  // Parses the request at the start of `input`. After kIncomplete, call it again with the extended
  // input; only the new bytes are parsed. A request larger than `max_bytes` is an error.
  // As in Redis, `is_unauthenticated` limits an array to 10 arguments and changes the messages.
  Status parse(std::string_view input, size_t max_bytes, bool is_unauthenticated = false);

  // The results after kComplete. They are valid until the next parse() or a change of the input.
  // An empty request has no arguments and gets no reply.
  Arguments arguments() const { return arguments_; }
  std::string_view encoded() const { return encoded_; }  // the request as input for take_command()
  size_t consumed_bytes() const { return consumed_bytes_; }
  // Frees the memory of arguments(), which can exceed that of the request.
  void release_arguments() { arguments_.clear(); }
  // After kIncomplete: a lower bound of the request's size, or 0 if unknown.
  size_t expected_bytes() const { return expected_bytes_; }
  // After kError: the error to send to the client before closing the connection.
  const std::string& error() const { return error_; }

 private:
  Status parse_array(std::string_view input, size_t max_bytes, bool is_unauthenticated);
  Status parse_inline(std::string_view input, size_t max_bytes);
  Status fail(std::string_view problem);
  Status complete(size_t consumed_bytes, std::string_view encoded);

  size_t offset_ = 0;       // where parsing resumes
  int64_t remaining_ = -1;  // bulk strings left to parse; negative until the array length is read
  size_t expected_bytes_ = 0;
  size_t consumed_bytes_ = 0;
  ArgumentList arguments_;
  std::string_view encoded_;
  std::string inline_command_;  // backs `encoded_` for an inline command
  std::string error_;
};

}  // namespace vordb::redis
