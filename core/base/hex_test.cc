#include "core/base/hex.h"

#include <doctest/doctest.h>

namespace hex_test {

using vordb::decode_hex;

TEST_CASE("hex: only pairs of hex digits are decoded") {
  CHECK(decode_hex("") == "");
  CHECK(decode_hex("00fF7a") == std::string("\0\xffz", 3));
  for (const std::string_view text : {"a", "abc", "0g", "g0", "-1", "+1", " 1", "1 ", "0x"})
    CHECK_MESSAGE(!decode_hex(text), text);
}

}  // namespace hex_test
