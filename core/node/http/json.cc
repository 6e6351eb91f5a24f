#include "core/node/http/json.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "core/base/json_sax.h"

namespace vordb {

// The SAX handler for nlohmann::json. Returning false stops the parse.
struct FieldReader {
  explicit FieldReader(JsonFieldParser* fields) : out(fields) {}

  bool null() { return value(); }
  bool boolean(bool flag) {
    if (!value()) return false;
    if (depth == 1 && current != nullptr) {
      current->kind = JsonFieldParser::Kind::kBool;
      current->integer = flag;
    }
    return true;
  }
  bool number_integer(nlohmann::json::number_integer_t number) { return integer(number); }
  bool number_unsigned(nlohmann::json::number_unsigned_t number) {
    if (number > uint64_t(std::numeric_limits<int64_t>::max())) return value();
    return integer(int64_t(number));
  }
  bool number_float(nlohmann::json::number_float_t, const std::string&) { return value(); }
  bool binary(nlohmann::json::binary_t&) { return false; }

  bool string(std::string& text) {
    if (depth == 2 && in_list) {
      if (current != nullptr) current->strings.push_back(std::move(text));
      return true;
    }
    if (!value()) return false;
    if (depth == 1 && current != nullptr) {
      current->kind = JsonFieldParser::Kind::kString;
      current->text = std::move(text);
    }
    return true;
  }

  bool key(std::string& name) { return depth != 1 || begin_field(name); }

  bool start_object(size_t) { return open(false); }
  bool end_object() { return close(); }
  bool start_array(size_t) { return open(true); }
  bool end_array() { return close(); }

  bool parse_error(size_t position, const std::string&, const nlohmann::detail::exception& error) {
    // Error 406 is "number overflow".
    number_overflow = error.id == 406;
    error_position = position;
    return false;
  }

  bool integer(int64_t number) {
    if (!value()) return false;
    if (depth == 1 && current != nullptr) {
      current->kind = JsonFieldParser::Kind::kInteger;
      current->integer = number;
    }
    return true;
  }

  // Called for each scalar except the strings of a list. A non-string element turns a list into
  // kOther.
  bool value() {
    if (depth == 0) return not_an_object();
    if (depth == 2 && in_list && current != nullptr) current->kind = JsonFieldParser::Kind::kOther;
    return true;
  }

  bool open(bool array) {
    if (depth == 0 && array) return not_an_object();
    if (depth >= JsonFieldParser::kMaxDepth) {
      problem = "the body is nested too deeply";
      return false;
    }
    if (depth == 1) {
      in_list = array;
      if (array && current != nullptr) current->kind = JsonFieldParser::Kind::kStringArray;
    } else if (depth == 2 && in_list && current != nullptr) {
      current->kind = JsonFieldParser::Kind::kOther;
    }
    ++depth;
    return true;
  }

  bool close() {
    --depth;
    if (depth == 1) in_list = false;
    return true;
  }

  bool not_an_object() {
    problem = "the body must be a JSON object";
    return false;
  }

  bool begin_field(const std::string& name) {
    current = nullptr;
    if (!std::ranges::contains(out->names_, name)) {
      if (!out->first_unknown_field_) out->first_unknown_field_ = name;
      return true;
    }
    if (out->find(name) != nullptr) {
      problem = repeated_name_error("field", name);
      return false;
    }
    current = &out->fields_.emplace_back();
    current->name = name;
    return true;
  }

  JsonFieldParser* out;
  JsonFieldParser::Field* current = nullptr;  // null: the field is not kept
  int depth = 0;
  bool in_list = false;
  bool number_overflow = false;
  size_t error_position = 0;
  std::string problem;
};

namespace {

// Returns `text` with long numbers truncated to fit a double. JSON allows numbers of any size, but
// the library does not. Truncation changes neither whether a number is valid nor whether it is a
// 64-bit integer.
std::string with_short_numbers(std::string_view text) {
  constexpr size_t kMaxDigits = 30, kMaxExponentDigits = 2;
  std::string out;
  out.reserve(text.size());
  bool in_string = false, in_exponent = false;
  size_t digits = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const bool is_digit = '0' <= c && c <= '9';
    if (!in_string && is_digit && ++digits > (in_exponent ? kMaxExponentDigits : kMaxDigits))
      continue;
    out += c;
    if (in_string && c == '\\' && i + 1 < text.size()) {
      out += text[++i];
    } else if (c == '"') {
      in_string = !in_string;
    }
    if (is_digit) continue;
    digits = 0;
    in_exponent = c == 'e' || c == 'E' || (in_exponent && (c == '+' || c == '-'));
  }
  return out;
}

constexpr char kInvalidJson[] = "the body is not valid JSON";

// The first byte has position 1.
std::string invalid_json_at(size_t position) {
  return fmt::format("{} at byte {}", kInvalidJson, position);
}

}  // namespace

std::optional<std::string> JsonFieldParser::parse(std::string_view text) {
  fields_.clear();
  // The library treats a NUL byte as the end of the input and ignores the rest.
  if (const size_t nul = text.find('\0'); nul != std::string_view::npos)
    return invalid_json_at(nul + 1);
  fields_.reserve(names_.size());  // keeps FieldReader::current valid
  FieldReader reader(this);
  bool valid = parse_json_events(text, &reader);
  const bool shortens_numbers = reader.number_overflow;
  if (shortens_numbers) {
    const std::string shorter = with_short_numbers(text);
    fields_.clear();
    reader = FieldReader(this);
    valid = parse_json_events(shorter, &reader);
  }
  if (valid) return std::nullopt;
  if (!reader.problem.empty()) return reader.problem;
  return shortens_numbers ? kInvalidJson : invalid_json_at(reader.error_position);
}

std::optional<std::string> JsonFieldParser::parse_strict(std::string_view text) {
  first_unknown_field_.reset();
  if (auto problem = parse(text)) return problem;
  if (first_unknown_field_) return unsupported_name_error("field", *first_unknown_field_, names_);
  return std::nullopt;
}

std::string unsupported_name_error(const char* kind, std::string_view name,
                                   const std::vector<std::string_view>& accepted_names) {
  return fmt::format("unsupported {} '{}'; this request accepts {}{}", kind, name.substr(0, 64),
                     accepted_names.empty() ? "none" : "", fmt::join(accepted_names, ", "));
}

std::string repeated_name_error(const char* kind, std::string_view name) {
  return fmt::format("duplicate {} '{}'; send it only once", kind, name);
}

JsonFieldParser::Field* JsonFieldParser::find(std::string_view name) {
  for (Field& field : fields_) {
    if (field.name == name) return &field;
  }
  return nullptr;
}

}  // namespace vordb
