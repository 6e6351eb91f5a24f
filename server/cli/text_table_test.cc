#include "server/cli/text_table.h"

#include <doctest/doctest.h>

namespace vordb::server::text_table_test {
namespace {

TEST_CASE("a table pads its columns to the widest cell and aligns numbers to the right") {
  TextTable table({"name", ">count", "note"});
  CHECK(table.empty());
  table.add({"a", "5", "x"});
  table.add({"longer", "1234567", ""});
  CHECK_FALSE(table.empty());
  CHECK(table.to_string() ==
        "name      count  note\n"
        "------  -------  ----\n"
        "a             5  x\n"
        "longer  1234567  \n");
}

TEST_CASE("a table counts code points and shows control characters escaped") {
  TextTable table({"k", "v"});
  table.add({"\xc3\xa9\xc3\xa9\xc3\xa9", "1"});
  table.add({"a\nb\x1b[", "2"});
  CHECK(table.to_string() ==
        "k          v\n"
        "---------  -\n"
        "\xc3\xa9\xc3\xa9\xc3\xa9        1\n"
        "a\\nb\\x1b[  2\n");
}

TEST_CASE("a table aligns wide and combining characters") {
  TextTable table({"name", "type"});
  table.add({"日本語", "lww"});
  table.add({"cafe\u0301", "lww"});
  table.add({"🦊", "lww"});
  table.add({"abcdefgh", "lww"});
  // The first three names are 6, 4 and 2 columns wide.
  CHECK(table.to_string() ==
        "name      type\n"
        "--------  ----\n"
        "日本語    lww\n"
        "cafe\u0301      lww\n"
        "🦊        lww\n"
        "abcdefgh  lww\n");
}

TEST_CASE("a table accepts invalid UTF-8 and unassigned code points") {
  TextTable table({"k", "v"});
  table.add({"\xff\xfe", "1"});
  table.add({"\u0378\xe6\x97", "2"});
  table.add({"abcd", "3"});
  CHECK(table.to_string() ==
        "k          v\n"
        "---------  -\n"
        "\\xff\\xfe   1\n"
        "\u0378\\xe6\\x97  2\n"
        "abcd       3\n");
}

}  // namespace
}  // namespace vordb::server::text_table_test
