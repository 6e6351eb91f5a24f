#include "server/common/printable.h"

#include <bit>
#include <cstdint>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "core/base/utf8.h"

namespace vordb::server {
namespace {

// Appends the non-ASCII character or invalid byte that `text` starts with. Returns its length.
size_t append_non_ascii(std::string_view text, std::string& out) {
  const auto lead = uint8_t(text.front());
  const std::string_view bytes = text.substr(0, size_t(std::countl_one(lead)));
  if (!is_utf8(bytes)) {
    out += absl::StrCat("\\x", absl::Hex(lead, absl::kZeroPad2));
    return 1;
  }
  uint32_t code = lead & (0x7fu >> bytes.size());
  for (const char next : bytes.substr(1)) code = code << 6 | (uint8_t(next) & 0x3fu);
  // 8-bit controls; line separators and bidirectional overrides; bidirectional isolates.
  const bool is_control =
      code <= 0x9f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
  out += is_control ? absl::StrCat("\\u", absl::Hex(code, absl::kZeroPad4)) : std::string(bytes);
  return bytes.size();
}

}  // namespace

std::string printable(const std::string& text) {
  std::string out;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (uint8_t(c) >= 0x80) {
      at += append_non_ascii(std::string_view(text).substr(at), out) - 1;
    } else if (c == '\n') {
      out += "\\n";
    } else if (c == '\t') {
      out += "\\t";
    } else if (c == '\r') {
      out += "\\r";
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      out += absl::StrCat("\\x", absl::Hex(c, absl::kZeroPad2));
    } else {
      out += c;
    }
  }
  return out;
}

}  // namespace vordb::server
