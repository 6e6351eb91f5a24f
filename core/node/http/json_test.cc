#include "core/node/http/json.h"

#include <doctest/doctest.h>

#include <limits>
#include <string>

namespace vordb::json_test {
namespace {

using Kind = JsonFieldParser::Kind;

// Returns the kind of field "a", or nullopt if the text is rejected or has no such field.
std::optional<Kind> kind_of_a(const std::string& text) {
  JsonFieldParser fields({"a", "b"});
  if (fields.parse(text)) return std::nullopt;
  const auto* field = fields.find("a");
  return field == nullptr ? std::nullopt : std::optional<Kind>(field->kind);
}

bool is_rejected(const std::string& text) { return JsonFieldParser({"a"}).parse(text).has_value(); }

std::string text_of_a(const std::string& text) {
  JsonFieldParser fields({"a"});
  REQUIRE(!fields.parse(text));
  REQUIRE(fields.find("a") != nullptr);
  return fields.find("a")->text;
}

}  // namespace

TEST_CASE("json: field kinds") {
  CHECK(kind_of_a(R"({"a":"x"})") == Kind::kString);
  CHECK(kind_of_a(R"({"a":-9223372036854775808})") == Kind::kInteger);
  CHECK(kind_of_a(R"({"a":9223372036854775807})") == Kind::kInteger);
  for (const char* other :
       {"9223372036854775808", "-9223372036854775809", "1.0", "1e2", "null", "{}", "[1]", "[true]",
        "[\"x\",1]", "[[\"x\"]]", "[{}]", "99999999999999999999999999"}) {
    CAPTURE(other);
    CHECK(kind_of_a(std::string("{\"a\":") + other + "}") == Kind::kOther);
  }
  CHECK(kind_of_a(R"({"a":true})") == Kind::kBool);
  CHECK(kind_of_a(R"({"a":["x","y"]})") == Kind::kStringArray);
  CHECK(kind_of_a(R"({"a":[]})") == Kind::kStringArray);
  CHECK(!kind_of_a(R"({"c":{"a":"x"},"b":["a"]})"));
}

TEST_CASE("json: values") {
  JsonFieldParser fields({"a", "b"});
  REQUIRE(!fields.parse(R"( {"b":["x","y"], "u":[["a"]], "a":-7} )"));
  CHECK(fields.find("a")->integer == -7);
  CHECK(fields.find("b")->strings == std::vector<std::string>{"x", "y"});
  CHECK(text_of_a(R"({"a":"\u0000\ud834\udd1e\n"})") == std::string("\0\xf0\x9d\x84\x9e\n", 6));
}

TEST_CASE("json: a repeated field is rejected") {
  CHECK(is_rejected(R"({"a":["old"],"a":"new"})"));
  CHECK(is_rejected(R"({"a":"old","\u0061":null})"));
  CHECK(text_of_a(R"({"a":"outer","b":{"a":"inner"}})") == "outer");
}

TEST_CASE("json: anything but a valid object is rejected") {
  for (const char* text : {"",
                           " ",
                           "{",
                           "}",
                           "[]",
                           "\"a\"",
                           "1",
                           "null",
                           "{\"a\":}",
                           "{\"a\":1,}",
                           "{'a':1}",
                           "{\"a\":01}",
                           "{a:1}",
                           "{\"a\":1}x",
                           "{\"a\":1}{\"a\":2}",
                           "{\"a\":\"\x01\"}",
                           "{\"a\":\"\n\"}",
                           "{\"a\":\"\\ud800\"}",
                           "{\"a\":\"\\udc00\"}",
                           "{\"a\":\"\xff\"}",
                           "{\"a\":\"\xc0\x80\"}",
                           "{\"a\":\"\xed\xa0\x80\"}",
                           "{\"a\":NaN}",
                           "{\"a\":\"x",
                           "{\"a\":\"\\x\"}",
                           "/**/{}",
                           "\xff\xfe{}"}) {
    CAPTURE(text);
    CHECK(is_rejected(text));
  }
  CHECK(is_rejected(std::string("{\"a\":\"x\"}\0", 10)));
  CHECK(!is_rejected("{}"));
}

TEST_CASE("json: numbers outside the range of a double are valid, but are not integers") {
  const std::string digits(400, '9');
  for (const std::string& number :
       {std::string("1e400"), std::string("-1E+999999"), std::string("1e-400"), digits,
        "-" + digits, "1." + digits, digits + "." + digits + "e-" + digits, "1e" + digits}) {
    CAPTURE(number);
    JsonFieldParser fields({"a", "b"});
    CHECK(!fields.parse("{\"a\":\"1e400 \\\" \",\"n\":[" + number + "],\"b\":" + number + "}"));
    CHECK(text_of_a("{\"n\":" + number + ",\"a\":\"" + digits + "\\\"" + digits + "\"}") ==
          digits + "\"" + digits);
    REQUIRE(fields.find("b") != nullptr);
    CHECK(fields.find("b")->kind == Kind::kOther);
  }
  for (const std::string invalid : {"1e", "1e+", "01", "1.", "1ee5", "--1", "1e4.0", "1e400x"}) {
    CAPTURE(invalid);
    CHECK(is_rejected("{\"n\":1e400,\"a\":" + invalid + "}"));
    CHECK(is_rejected("{\"n\":1e400,\"a\":" + invalid + digits + "x}"));
  }
  std::string many = "{\"a\":[1e400";
  for (int i = 0; i < 100000; ++i) many += ",1e400";
  CHECK(!is_rejected(many + "]}"));
}

TEST_CASE("json: nesting depth is limited") {
  for (const std::string& open : {std::string("["), std::string("{\"a\":")}) {
    std::string deep = "{\"a\":";
    for (int i = 0; i < 200000; ++i) deep += open;
    JsonFieldParser fields({"a"});
    CHECK(fields.parse(deep) == "the body is nested too deeply");
  }
  std::string within_limit = "{\"a\":" + std::string(100, '[') + std::string(100, ']') + "}";
  CHECK(!is_rejected(within_limit));
}

TEST_CASE("json: unrequested fields are not kept") {
  std::string text = "{";
  for (int i = 0; i < 100000; ++i) text += "\"f" + std::to_string(i) + "\":1,";
  JsonFieldParser fields({"a"});
  REQUIRE(!fields.parse(text + "\"a\":2}"));
  CHECK(fields.find("a")->integer == 2);
  CHECK(fields.find("f5") == nullptr);
}

}  // namespace vordb::json_test
