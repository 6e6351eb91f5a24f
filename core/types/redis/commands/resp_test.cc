// Tests the incremental parser of requests in RESP, the Redis protocol.
#include "core/types/redis/commands/resp.h"

#include <doctest/doctest.h>

#include <random>

namespace vordb::redis {
namespace {

// Parses `input` as it arrives in pieces of `step` bytes. Returns one line per request or error.
std::string parse_in_pieces(std::string_view input, size_t step, size_t max_bytes = 1000) {
  RequestParser parser;
  std::string transcript;
  for (size_t start = 0, end = 0; end < input.size();) {
    end = std::min(input.size(), end + step);
    while (start < end) {
      // A copy, so that the sanitizers detect views that outlive a call.
      const std::string buffer(input.substr(start, end - start));
      const RequestParser::Status status = parser.parse(buffer, max_bytes);
      if (status == RequestParser::Status::kIncomplete) break;
      if (status == RequestParser::Status::kError) return transcript + parser.error();
      for (const std::string_view argument : parser.arguments())
        transcript.append("<").append(argument).append(">");
      transcript += '\n';
      start += parser.consumed_bytes();
    }
  }
  return transcript;
}

// An array with an empty and a binary argument, an inline command with quotes and an escape, an
// empty array, and an inline command that ends without CR.
const std::string kRequests =
    "*3\r\n$3\r\nSET\r\n$0\r\n\r\n$4\r\na\r\nb\r\nECHO \"x\\x41 y\" 'z'\r\n*0\r\nPING\n";

TEST_CASE("resp: requests are parsed however the input is split") {
  for (size_t step = 1; step <= kRequests.size(); ++step)
    CHECK(parse_in_pieces(kRequests, step) == "<SET><><a\r\nb>\n<ECHO><xA y><z>\n\n<PING>\n");
}

TEST_CASE("resp: an oversized request is rejected before its content arrives") {
  // Both exceed the default `max_bytes` of 1000.
  CHECK(parse_in_pieces("*1\r\n$2000\r\n", 1).starts_with("ERR Protocol error"));
  CHECK(parse_in_pieces(std::string(1001, 'x'), 100).starts_with("ERR Protocol error"));
}

TEST_CASE("resp: the result for corrupt input does not depend on how it is split") {
  constexpr std::string_view kBytes = "*$\r\n-019\"'\\ x";
  std::mt19937 random(1);
  for (int round = 0; round < 5000; ++round) {
    std::string input = kRequests;
    for (size_t edit = 0; edit < 3; ++edit) {
      const size_t position = random() % input.size();
      // Alternately inserts and overwrites one byte.
      input.replace(position, edit % 2, 1, kBytes[random() % kBytes.size()]);
    }
    CAPTURE(input);
    REQUIRE(parse_in_pieces(input, 1) == parse_in_pieces(input, input.size()));
  }
}

}  // namespace
}  // namespace vordb::redis
