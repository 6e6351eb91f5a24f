// Parser for JSON request bodies. A body is an object with a few fields of simple types, so no tree
// is built: the whole text is validated strictly (RFC 8259, UTF-8 without lone surrogates), and
// only the requested fields are kept. Time and memory are linear in the length of the text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace vordb {

class JsonFieldParser {
 public:
  // Deeper nesting is rejected.
  static constexpr int kMaxDepth = 128;

  enum class Kind : uint8_t { kString, kInteger, kBool, kStringArray, kOther };

  struct Field {
    std::string name;
    Kind kind = Kind::kOther;  // kOther: any other type, or an integer outside int64
    std::string text;
    int64_t integer = 0;  // for kBool: 0 or 1
    std::vector<std::string> strings;
  };

  // Keeps the fields with these names. Each may occur only once.
  explicit JsonFieldParser(std::vector<std::string_view> names) : names_(std::move(names)) {}

  // Returns nullopt if `text` is a valid JSON object, or else an error message that quotes no
  // values.
  std::optional<std::string> parse(std::string_view text);

  // Like parse(), but also rejects fields that were not requested. The error names the field.
  std::optional<std::string> parse_strict(std::string_view text);

  // Returns null if the object has no such field.
  Field* find(std::string_view name);

 private:
  friend struct FieldReader;
  std::vector<std::string_view> names_;
  std::vector<Field> fields_;
  std::optional<std::string> first_unknown_field_;
};

// Returns the error message for a name that is not among `accepted_names`. `kind` is "field" or
// "query parameter".
std::string unsupported_name_error(const char* kind, std::string_view name,
                                   const std::vector<std::string_view>& accepted_names);
// Returns the error message for a repeated field or query parameter.
std::string repeated_name_error(const char* kind, std::string_view name);

}  // namespace vordb
