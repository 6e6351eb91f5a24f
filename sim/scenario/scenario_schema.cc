#include "sim/scenario/scenario_schema.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/api/operations.h"
#include "core/base/closest_name.h"

namespace vordb::sim {

namespace {

using Json = nlohmann::json;

// An error message lists at most this many allowed names.
constexpr size_t kNamesListed = 8;

const Json& schema_json() {
  static const Json json = Json::parse(schema_text());
  return json;
}

std::string suggestion_for(std::string_view name, const std::vector<std::string_view>& names) {
  const std::string_view closest = closest_name(name, names);
  return closest.empty() ? "" : absl::StrCat("; did you mean ", std::string(closest), "?");
}

std::string unknown_setting_error(const std::string& name, const Json& settings) {
  std::vector<std::string_view> names;
  for (const auto& [known, setting] : settings.items()) names.push_back(known);
  return absl::StrCat("unknown setting", suggestion_for(name, names));
}

std::string enum_error(const Json& names, const Json& value) {
  if (names.size() <= kNamesListed) return must_be_one_of(names.get<std::vector<std::string>>());
  std::vector<std::string_view> known;
  for (const Json& name : names) known.push_back(name.get_ref<const std::string&>());
  return absl::StrCat(
      "must be one of the names listed in docs/reference/scenario-settings.md",
      value.is_string() ? suggestion_for(value.get_ref<const std::string&>(), known) : "");
}

std::string constraint_error(const Json& schema, const Json& value) {
  const std::string type = schema.at("type");
  if (schema.contains("enum")) return enum_error(schema["enum"], value);
  if (type == "boolean") return "must be true or false";
  if (type == "object") return "must be an object";
  if (type == "integer")
    return absl::StrCat("must be an integer in [", schema.at("minimum").dump(), ", ",
                        schema.at("maximum").dump(), "]");
  if (type == "array")
    return schema.contains("maxItems")
               ? absl::StrCat("must be an array of ", schema.at("minItems").dump(), " to ",
                              schema["maxItems"].dump(), " items")
               : "must be an array";
  if (schema.contains("maxLength"))
    return absl::StrCat("must be a string of ", schema.at("minLength").dump(), " to ",
                        schema["maxLength"].dump(), " characters");
  return schema.contains("minLength") ? "must be a non-empty string" : "must be a string";
}

// Counts code points, as JSON Schema does.
size_t character_count(const std::string& text) {
  return size_t(std::count_if(text.begin(), text.end(),
                              [](char byte) { return (uint8_t(byte) & 0xc0) != 0x80; }));
}

bool is_size_allowed(const Json& schema, const char* min, const char* max, size_t size) {
  return size >= schema.value(min, size_t{0}) && size <= schema.value(max, size);
}

// Checks the type and the bounds of `value`, but not the values nested in it.
bool meets_constraints(const Json& schema, const Json& value) {
  if (schema.contains("enum"))
    return std::find(schema["enum"].begin(), schema["enum"].end(), value) != schema["enum"].end();
  const std::string type = schema.at("type");
  if (type == "boolean") return value.is_boolean();
  if (type == "object") return value.is_object();
  if (type == "array")
    return value.is_array() && is_size_allowed(schema, "minItems", "maxItems", value.size());
  if (type == "string")
    return value.is_string() && is_size_allowed(schema, "minLength", "maxLength",
                                                character_count(value.get<std::string>()));
  if (!value.is_number_integer()) return false;
  if (value.is_number_unsigned() && value.get<uint64_t>() > uint64_t{INT64_MAX}) return false;
  return value.get<int64_t>() >= schema.at("minimum").get<int64_t>() &&
         value.get<int64_t>() <= schema.at("maximum").get<int64_t>();
}

absl::Status invalid_setting(const std::string& pointer, const std::string& problem) {
  return absl::InvalidArgumentError(pointer.empty() ? problem : pointer + ": " + problem);
}

// `pointer` is the JSON pointer of `value` in the scenario.
absl::Status check_value(const Json& schema, const Json& value, const std::string& pointer) {
  // The only setting with several types is a step, which is a string or an object.
  if (schema.at("type").is_array() && !value.is_object())
    return value.is_string() ? absl::OkStatus()
                             : invalid_setting(pointer, "must be a string or an object");
  if (!schema["type"].is_array() && !meets_constraints(schema, value))
    return invalid_setting(pointer, constraint_error(schema, value));
  absl::Status first_error;
  if (value.is_array()) {
    for (size_t i = 0; i < value.size() && first_error.ok(); ++i)
      first_error = check_value(schema.at("items"), value[i], absl::StrCat(pointer, "/", i));
  } else if (value.is_object()) {
    const Json& settings = schema.at("properties");
    for (const auto& [name, member] : value.items()) {
      const std::string path = absl::StrCat(pointer, "/", name);
      // A misspelled name is reported first, because it may also cause the other errors.
      if (!settings.contains(name))
        return invalid_setting(path, unknown_setting_error(name, settings));
      first_error.Update(check_value(settings[name], member, path));
    }
    for (const std::string& name : schema.value("required", std::vector<std::string>())) {
      if (!value.contains(name))
        first_error.Update(invalid_setting(absl::StrCat(pointer, "/", name), "is required"));
    }
  }
  return first_error;
}

}  // namespace

absl::Status check_against_schema(const Json& scenario) {
  return check_value(schema_json(), scenario, "");
}

}  // namespace vordb::sim
