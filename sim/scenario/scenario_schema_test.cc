// Checks that the scenario schema matches the code: every setting is read, and the documented
// defaults are the actual ones.
#include "sim/scenario/scenario_schema.h"

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::scenario_schema_test {
namespace {

using Json = nlohmann::json;

const Json& schema() {
  static const Json json = Json::parse(schema_text());
  return json;
}

struct Setting {
  std::string pointer;  // bucket settings use index 0, as in "/buckets/0/keys"
  const Json* schema;
};

void add_settings(const std::string& prefix, const Json& object, std::vector<Setting>& out) {
  for (const auto& [name, setting] : object.at("properties").items()) {
    const std::string pointer = prefix + "/" + name;
    if (setting.at("type") == "object") {
      add_settings(pointer, setting, out);
    } else if (pointer == "/buckets") {
      add_settings("/buckets/0", setting.at("items"), out);
    } else {
      out.push_back({pointer, &setting});
    }
  }
}

std::vector<Setting> settings() {
  std::vector<Setting> all;
  add_settings("", schema(), all);
  REQUIRE(all.size() > 90);
  return all;
}

const Json& settings_of(const char* object) { return schema()["properties"][object]["properties"]; }

std::set<std::string> names_of(const Json& object) {
  std::set<std::string> names;
  for (const auto& [name, setting] : object.items()) names.insert(name);
  return names;
}

// Parses `json` with these overrides and clears `text`, so that results can be compared.
absl::StatusOr<Scenario> parsed(const Json& json,
                                const std::vector<std::pair<std::string, std::string>>& values) {
  absl::StatusOr<Scenario> scenario = parse_scenario(json.dump(), values);
  if (scenario.ok()) scenario->text.clear();
  return scenario;
}

const Json kMinimal = {{"name", "x"}, {"buckets", {{{"name", "b"}}}}};
const Json kSites = {{"names", {"a", "changed"}}};

}  // namespace

TEST_CASE("schema: each default equals the value used when the setting is omitted") {
  Json base = kMinimal;
  base["sites"] = kSites;
  base["nodes"]["count"] = 2;
  const auto minimal = parsed(base, {});
  REQUIRE(minimal.ok());
  Json whole = base;
  size_t defaults = 0;
  for (const Setting& setting : settings()) {
    const auto found = setting.schema->find("default");
    if (setting.pointer == "/nodes/count") CHECK(*found == parsed(kMinimal, {})->nodes.count);
    if (found == setting.schema->end() || setting.pointer == "/nodes/count") continue;
    ++defaults;
    whole[Json::json_pointer(setting.pointer)] = *found;
    const auto one = parsed(base, {{setting.pointer, found->dump()}});
    REQUIRE_MESSAGE(one.ok(), one.status().ToString());  // the default is within its range
    CHECK_MESSAGE(same_fields(*one, *minimal),
                  setting.pointer << " does not default to " << found->dump());
  }
  CHECK(defaults > 85);
  const auto scenario = parsed(whole, {});
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  CHECK(same_fields(*scenario, *minimal));
}

TEST_CASE("schema: each setting is read into its own field, up to its maximum") {
  const Json without_sites = {
      {"name", "x"},
      {"nodes", {{"count", 4}, {"spare", 1}}},
      {"open_loop", {{"triggers", {"pause"}}}},
      {"buckets", {{{"name", "b"}}, {{"name", "c"}}, {{"name", "d"}, {"open_loop", true}}}}};
  std::vector<std::pair<std::string, Scenario>> changed;
  for (const Setting& setting : settings()) {
    Json base = without_sites;
    if (setting.pointer.contains("site")) base["sites"] = kSites;
    if (setting.pointer == "/open_loop/rate") base["duration_ms"] = 12'000;
    if (setting.pointer == "/buckets/0/change_quorums") base["buckets"][0]["type"] = "orswot";
    const auto before = parsed(base, {});
    REQUIRE(before.ok());
    if (setting.pointer == "/$schema" || setting.pointer == "/description") continue;
    if (setting.pointer == "/timeline") continue;  // see sim/world/scripted_step_runner_test.cc
    std::vector<std::string> values = {
        "true",      "false",           "changed",
        "2",         "[\"converged\"]", "[\"spike\"]",
        "[\"GET\"]", R"(["a", "b"])",   R"([{"from": "a", "to": "changed", "round_trip_ms": 3}])"};
    for (const char* bound : {"maximum", "minimum"}) {
      if (setting.schema->contains(bound)) values.push_back((*setting.schema)[bound].dump());
    }
    if (setting.schema->contains("enum"))
      values = (*setting.schema)["enum"].get<std::vector<std::string>>();
    bool read = false;
    for (const std::string& value : values) {
      std::vector<std::pair<std::string, std::string>> overrides = {{setting.pointer, value}};
      if (setting.pointer == "/buckets/0/default")
        overrides.emplace_back("/buckets/0/name", "__default_lww__");
      const auto after = parsed(base, overrides);
      if (!after.ok() || same_fields(*after, *before)) continue;
      read = true;
      // Shorthand for the two quorum settings.
      if (setting.pointer.ends_with("consistency")) continue;
      for (const auto& other : changed) {
        if (other.first == setting.pointer) continue;
        CHECK_MESSAGE(!same_fields(other.second, *after),
                      other.first << " is read as " << setting.pointer);
      }
      changed.emplace_back(setting.pointer, *after);
    }
    CHECK_MESSAGE(read, setting.pointer << " changes nothing");
  }
}

TEST_CASE("schema: lists the same names and limits as the code") {
  std::set<std::string> faults = {"swarm",

                                  "long_fault_ms", "long_fault_per_million", "max_random_knobs",
                                  "fault_points_per_million"};
  for (int kind = 0; kind < kFaultKinds; ++kind) faults.insert(fault_setting_name(FaultKind(kind)));
  CHECK(names_of(settings_of("faults")) == faults);

  // Clients ping only if all weights are 0, so ping has no weight.
  std::set<std::string> operations;
  for (const OperationRow& row : kNativeOperations) operations.insert(row.name);
  operations.erase("ping");
  CHECK(names_of(settings_of("operations")) == operations);

  std::set<std::string> properties;
  for (int i = 0; i < kPropertyCount; ++i) properties.insert(to_string(Property(i)));
  CHECK(
      settings_of("minimum")["required_properties"]["items"]["enum"].get<std::set<std::string>>() ==
      properties);

  const Json& bucket = schema()["properties"]["buckets"]["items"]["properties"];
  CHECK(bucket["type"]["enum"] == Json(bucket_type_names(kNativeBucketTypes)));
  CHECK(bucket["consistency"]["enum"] == Json(consistency_names()));
  BucketConfig config;
  config.name = std::string(bucket["name"]["maxLength"].get<size_t>(), 'b');
  CHECK(check_bucket_config(config).ok());
  config.name += 'b';
  CHECK_FALSE(check_bucket_config(config).ok());
  CHECK(bucket["replication_n"]["maximum"] == kMaxReplication);
  for (const char* name : {"write_quorum", "read_quorum"})
    CHECK(bucket[name]["maximum"] == kMaxReplication);
  for (const char* name : {"replication_n", "default_write_quorum", "default_read_quorum"})
    CHECK(settings_of("node")[name]["maximum"] == kMaxReplication);
}

TEST_CASE("schema: every setting has a description, and every object rejects unknown keys") {
  for (const Setting& setting : settings()) {
    CAPTURE(setting.pointer);
    CHECK(setting.schema->value("description", "").ends_with('.'));
  }
  const std::function<void(const Json&)> check_objects = [&](const Json& part) {
    if (part.is_object() && part.contains("properties")) {
      CAPTURE(part["title"]);
      CHECK(part["additionalProperties"] == false);
      CHECK(part["description"].get<std::string>().ends_with('.'));
    }
    for (const Json& inner : part) {
      if (inner.is_structured()) check_objects(inner);
    }
  };
  check_objects(schema());
}

TEST_CASE("schema: uses only the keywords that check_against_schema() implements") {
  const std::map<std::string, std::set<std::string>> keywords_by_type = {
      {"object", {"properties", "additionalProperties", "required"}},
      {"array", {"items", "minItems", "maxItems"}},
      {"string", {"enum", "minLength", "maxLength"}},
      {"integer", {"minimum", "maximum"}},
      {"boolean", {}}};
  const std::function<void(const Json&)> check_keywords = [&](const Json& part) {
    // A step of a timeline is a string or an object.
    const Json& type = part.at("type");
    const std::string name = type == Json::array({"string", "object"}) ? Json("object") : type;
    std::set<std::string> keywords = keywords_by_type.at(name);
    keywords.insert({"$schema", "type", "title", "description", "default"});
    for (const std::string& each : names_of(part)) CHECK_MESSAGE(keywords.contains(each), each);
    if (part["type"] == "integer") CHECK((part.contains("minimum") && part.contains("maximum")));
    if (part["type"] == "array") check_keywords(part.at("items"));
    if (name != "object") return;
    for (const Json& setting : part.at("properties")) check_keywords(setting);
  };
  check_keywords(schema());
}

TEST_CASE("schema: a $schema key does not change the scenario") {
  const std::string named =
      R"({"$schema": "schema.json", "name": "x", "buckets": [{"name": "b"}]})";
  const auto scenario = parse_scenario(named);
  REQUIRE(scenario.ok());
  CHECK(same_fields(*scenario, *parse_scenario(kMinimal.dump())));
  CHECK_FALSE(parse_scenario(named, {{"/$schema", "5"}}).ok());
}

}  // namespace vordb::sim::scenario_schema_test
