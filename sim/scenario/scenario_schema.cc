#include "sim/scenario/scenario_schema.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <valijson/adapters/nlohmann_json_adapter.hpp>
#include <valijson/schema.hpp>
#include <valijson/schema_parser.hpp>
#include <valijson/validation_results.hpp>
#include <valijson/validator.hpp>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/api/operations.h"
#include "core/base/closest_name.h"

namespace vordb::sim {

namespace {

using Json = nlohmann::json;
using Adapter = valijson::adapters::NlohmannJsonAdapter;

// An error message lists at most this many allowed names.
constexpr size_t kNamesListed = 8;

const Json& schema_json() {
  static const Json json = Json::parse(schema_text());
  return json;
}

const valijson::Schema& schema() {
  static const std::unique_ptr<const valijson::Schema> schema = [] {
    auto parsed = std::make_unique<valijson::Schema>();
    valijson::SchemaParser().populateSchema(Adapter(schema_json()), *parsed);
    return parsed;
  }();
  return *schema;
}

// A value in a scenario, with its JSON pointer and its subschema.
struct SchemaLocation {
  std::string pointer;
  const Json* value;
  const Json* schema;
};

// `context`: "<root>", "[buckets]", "[0]", ...
SchemaLocation locate(const std::vector<std::string>& context, const Json& scenario) {
  SchemaLocation location{"", &scenario, &schema_json()};
  for (size_t i = 1; i < context.size(); ++i) {
    const std::string name = context[i].substr(1, context[i].size() - 2);
    absl::StrAppend(&location.pointer, "/", name);
    if (location.value->is_array()) {
      location.value = &(*location.value)[std::stoul(name)];
      location.schema = &location.schema->at("items");
    } else {
      location.value = &location.value->at(name);
      location.schema = &location.schema->at("properties").at(name);
    }
  }
  return location;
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

// Returns the error message for this location, or "" if the error is in a nested value.
std::string error_at(const SchemaLocation& location) {
  const Json& schema = *location.schema;
  const Json& value = *location.value;
  if (value.is_object() && schema.at("type") == "object") {
    for (const auto& [name, member] : value.items()) {
      if (!schema.at("properties").contains(name))
        return absl::StrCat(location.pointer, "/", name, ": ",
                            unknown_setting_error(name, schema["properties"]));
    }
    if (schema.contains("required")) {
      for (const Json& name : schema["required"]) {
        if (!value.contains(name.get<std::string>()))
          return absl::StrCat(location.pointer, "/", name.get<std::string>(), ": is required");
      }
    }
    return "";
  }
  const bool is_valid_array = value.is_array() && schema.at("type") == "array" &&
                              value.size() >= schema.value("minItems", 0u) &&
                              value.size() <= schema.value("maxItems", value.size());
  if (is_valid_array) return "";
  return absl::StrCat(location.pointer, location.pointer.empty() ? "" : ": ",
                      constraint_error(schema, value));
}

}  // namespace

absl::Status check_against_schema(const Json& scenario) {
  valijson::ValidationResults results;
  if (valijson::Validator().validate(schema(), Adapter(scenario), &results))
    return absl::OkStatus();
  for (const auto& error : results) {
    const std::string text = error_at(locate(error.context, scenario));
    if (!text.empty()) return absl::InvalidArgumentError(text);
  }
  return absl::InvalidArgumentError(results.begin()->description);
}

}  // namespace vordb::sim
