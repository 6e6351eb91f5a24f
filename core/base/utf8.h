// UTF-8 validation.
#pragma once

#include <utf8cpp/utf8/core.h>

#include <string_view>

namespace vordb {

// Rejects truncated sequences, overlong forms, surrogates and code points above U+10FFFF.
inline bool is_utf8(std::string_view bytes) {
  // Most keys are ASCII, which this loop checks several times faster than the decoder.
  unsigned char bits = 0;
  for (const char byte : bytes) bits |= static_cast<unsigned char>(byte);
  return bits < 0x80 || utf8::is_valid(bytes.begin(), bytes.end());
}

}  // namespace vordb
