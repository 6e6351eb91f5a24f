// The behavior that callers need from every supported version of utfcpp.
#include "core/base/utf8.h"

#include <string>

#include <doctest/doctest.h>

namespace utf8_test {

using vordb::is_utf8;

TEST_CASE("utf8: good strings") {
  const std::string good[] = {"",
                              "plain ASCII, longer than eight bytes",
                              std::string("nul \0 inside", 12),
                              "\x7f",
                              "h\xc3\xa9llo",
                              "\xe2\x82\xac",
                              "\xef\xbb\xbf",
                              "\xef\xbf\xbf",  // a noncharacter
                              "\xf0\x9f\x98\x80",
                              "1234567\xc3\xa9",
                              "\xf4\x8f\xbf\xbf"};
  for (const std::string& s : good) {
    CAPTURE(s);
    CHECK(is_utf8(s));
  }
}

TEST_CASE("utf8: bad strings, also behind eight good bytes and before more") {
  const std::string bad[] = {
      "\x80",              // a continuation alone
      "\xc3",              // cut off
      "\xe2\x82",          //
      "\xf0\x9f\x98",      //
      "\xc3\x28",          // no continuation
      "\xe2\x28\xa1",      //
      "\xe2\x82\x28",      //
      "\xf0\x9f\x98\x28",  //
      "\xc0\x80",          // overlong forms
      "\xc1\xbf",          //
      "\xe0\x9f\xbf",      //
      "\xf0\x8f\xbf\xbf",  //
      "\xed\xa0\x80",      // surrogates
      "\xed\xbf\xbf",      //
      "\xf4\x90\x80\x80",  // above U+10FFFF
      "\xf5\x80\x80\x80",  //
      "\xfe",
      "\xff",
  };
  for (const std::string& s : bad) {
    CAPTURE(s);
    CHECK_FALSE(is_utf8(s));
    CHECK_FALSE(is_utf8("12345678" + s));
    CHECK_FALSE(is_utf8("123" + s + "12345678"));
  }
}

}  // namespace utf8_test
