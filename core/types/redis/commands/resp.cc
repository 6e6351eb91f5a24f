#include "core/types/redis/commands/resp.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "absl/strings/ascii.h"
#include "core/types/redis/commands/text.h"
#include "core/types/redis/data/number_text.h"

namespace vordb::redis {

namespace {

constexpr size_t kNoPosition = std::string_view::npos;

// Decodes the escape sequence after a backslash in double quotes, and removes it from `line`.
char take_escape(std::string_view& line) {
  const char letter = line[0];
  if (letter == 'x' && line.size() >= 3 && absl::ascii_isxdigit(uint8_t(line[1])) &&
      absl::ascii_isxdigit(uint8_t(line[2]))) {
    uint8_t byte = 0;
    std::from_chars(line.data() + 1, line.data() + 3, byte, 16);
    line.remove_prefix(3);
    return char(byte);
  }
  line.remove_prefix(1);
  const size_t known = std::string_view("nrtba").find(letter);
  return known == kNoPosition ? letter : "\n\r\t\b\a"[known];
}

// Removes one word of an inline command from `line`. Returns nullopt if a quote is not closed, or
// is directly followed by anything but whitespace.
std::optional<std::string> take_word(std::string_view& line) {
  std::string word;
  char quote = 0;
  while (!line.empty()) {
    const char c = line[0];
    line.remove_prefix(1);
    if (quote == 0) {
      if (c == ' ' || c == '\t' || c == '\r') break;
      if (c == '"' || c == '\'') {
        quote = c;
      } else {
        word.push_back(c);
      }
    } else if (c == quote) {
      if (!line.empty() && !absl::ascii_isspace(uint8_t(line[0]))) return std::nullopt;
      return word;
    } else {
      // In single quotes, only the quote itself can be escaped.
      const bool escapes = c == '\\' && !line.empty() && (quote == '"' || line[0] == '\'');
      word.push_back(escapes ? take_escape(line) : c);
    }
  }
  return quote == 0 ? std::optional(word) : std::nullopt;
}

}  // namespace

void append_command(Arguments arguments, std::string* out) {
  ReplyWriter writer(out, /*is_resp3=*/false);
  writer.array(arguments.size());
  for (const std::string_view argument : arguments) writer.bulk(argument);
}

std::string encode_command(Arguments arguments) {
  std::string encoded;
  append_command(arguments, &encoded);
  return encoded;
}

bool take_command(std::string_view& input, ArgumentList* arguments) {
  arguments->clear();
  if (!input.starts_with('*')) return false;
  for (int64_t count = take_number(input); count > 0; --count) {
    if (!input.starts_with('$')) return false;
    const size_t bytes = size_t(take_number(input));
    if (input.size() < 2 || bytes > input.size() - 2) return false;
    arguments->push_back(input.substr(0, bytes));
    input.remove_prefix(bytes + 2);
  }
  return !arguments->empty();
}

// ---- replies

void ReplyWriter::header(char type, int64_t number) {
  char line[24] = {type};  // the type, up to 20 characters of the number, and CRLF
  char* end = std::to_chars(line + 1, line + sizeof line - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out_->append(line, size_t(end - line));
}

void ReplyWriter::status(std::string_view text) { out_->append("+").append(text).append("\r\n"); }

void ReplyWriter::error(std::string_view text) {
  out_->push_back('-');
  for (const char c : text) out_->push_back(c == '\r' || c == '\n' ? ' ' : c);
  out_->append("\r\n");
}

void ReplyWriter::bulk(std::string_view bytes) {
  if (out_->empty()) out_->reserve(bytes.size() + 12);  // "$", 7 digits and two CRLFs
  header('$', int64_t(bytes.size()));
  out_->append(bytes);
  out_->append("\r\n");
}

void ReplyWriter::floating(std::string_view text) {
  if (!is_resp3_) return bulk(text);
  out_->append(",").append(text).append("\r\n");
}

void ReplyWriter::verbatim(std::string_view text, std::string_view format) {
  if (!is_resp3_) return bulk(text);
  header('=', int64_t(text.size() + 4));
  out_->append(format).append(":").append(text).append("\r\n");
}

// Unless it is inlined, from_chars() handles any base, which takes 5% of a local command.
[[gnu::flatten]] int64_t take_number(std::string_view& reply) {
  if (reply.empty()) return 0;
  int64_t number = 0;
  const char* const end =
      std::from_chars(reply.data() + 1, reply.data() + reply.size(), number).ptr;
  reply.remove_prefix(std::min(reply.size(), size_t(end - reply.data()) + 2));
  return number;
}

std::string_view take_bulk(std::string_view& reply) {
  const size_t bytes = size_t(std::max<int64_t>(take_number(reply), 0));
  const std::string_view content = reply.substr(0, bytes);
  reply.remove_prefix(std::min(reply.size(), content.size() + 2));
  return content;
}

std::string_view take_reply(std::string_view& replies) {
  const std::string_view all = replies;
  // `missing` counts the values left to skip. An array (*), set (~) or map (%) adds its elements. A
  // bulk ($) or verbatim (=) string has content after its first line, except for the null "$-1".
  for (int64_t missing = 1; missing > 0 && !replies.empty(); --missing) {
    const char type = replies[0];
    if (type == '*' || type == '~' || type == '%') {
      missing += std::clamp<int64_t>(take_number(replies), 0, INT32_MAX) * (type == '%' ? 2 : 1);
    } else if ((type == '$' && !replies.starts_with("$-")) || type == '=') {
      take_bulk(replies);
    } else {
      replies.remove_prefix(std::min(replies.size() - 1, replies.find('\n')) + 1);
    }
  }
  return all.substr(0, all.size() - replies.size());
}

// ---- requests

RequestParser::Status RequestParser::parse(std::string_view input, size_t max_bytes,
                                           bool is_unauthenticated) {
  expected_bytes_ = 0;
  if (input.empty()) return Status::kIncomplete;
  return input[0] == '*' ? parse_array(input, max_bytes, is_unauthenticated)
                         : parse_inline(input, max_bytes);
}

RequestParser::Status RequestParser::fail(std::string_view problem) {
  error_ = concat({"ERR Protocol error: ", problem});
  return Status::kError;
}

RequestParser::Status RequestParser::complete(size_t consumed_bytes, std::string_view encoded) {
  consumed_bytes_ = consumed_bytes;
  encoded_ = encoded;
  offset_ = 0;
  remaining_ = -1;
  take_command(encoded, &arguments_);
  return Status::kComplete;
}

// Like Redis, the parser does not check the LF of a line, or the CRLF after a bulk string.
RequestParser::Status RequestParser::parse_array(std::string_view input, size_t max_bytes,
                                                 bool is_unauthenticated) {
  while (remaining_ != 0) {
    const bool is_first = remaining_ < 0;
    const std::string_view rest = input.substr(offset_);
    const size_t end = rest.find('\r');
    if (end == kNoPosition || end + 1 == rest.size()) {
      if (rest.size() <= std::min(kMaxInlineBytes, max_bytes)) return Status::kIncomplete;
      return fail(is_first ? "too big mbulk count string" : "too big bulk count string");
    }
    if (!is_first && rest[0] != '$')
      return fail(concat({"expected '$', got '", rest.substr(0, 1), "'"}));
    const std::optional<int64_t> number = parse_integer(rest.substr(1, end - 1));
    if (is_first) {
      if (!number || *number > kMaxArguments) return fail("invalid multibulk length");
      if (is_unauthenticated && *number > 10) return fail("unauthenticated multibulk length");
      offset_ = end + 2;
      remaining_ = std::max<int64_t>(*number, 0);
      continue;
    }
    if (!number || *number < 0) return fail("invalid bulk length");
    const size_t next = offset_ + end + 2 + size_t(*number) + 2;
    if (next > max_bytes && is_unauthenticated) return fail("unauthenticated bulk length");
    if (*number > 512 << 20) return fail("invalid bulk length");  // as in Redis
    if (next > max_bytes)
      return fail(
          "invalid bulk length: the command exceeds 64 MiB or 4 times tcp_max_message_size_mb");
    if (next > input.size()) {
      expected_bytes_ = next;
      return Status::kIncomplete;
    }
    offset_ = next;
    --remaining_;
  }
  return complete(offset_, input.substr(0, offset_));
}

RequestParser::Status RequestParser::parse_inline(std::string_view input, size_t max_bytes) {
  const size_t end = input.find('\n', offset_);
  if (std::min(end, input.size()) > std::min(kMaxInlineBytes, max_bytes))
    return fail("too big inline request");
  if (end == kNoPosition) {
    offset_ = input.size();
    return Status::kIncomplete;
  }
  std::vector<std::string> words;
  std::string_view line = input.substr(0, end);
  if (line.ends_with('\r')) line.remove_suffix(1);
  for (size_t start = 0; (start = line.find_first_not_of(" \t\r\v\f")) != kNoPosition;) {
    line.remove_prefix(start);
    std::optional<std::string> word = take_word(line);
    if (!word) return fail("unbalanced quotes in request");
    words.push_back(*std::move(word));
  }
  inline_command_ = encode_command(ArgumentList(words.begin(), words.end()));
  return complete(end + 1, inline_command_);
}

}  // namespace vordb::redis
