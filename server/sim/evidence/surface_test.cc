#include "server/sim/evidence/surface.h"

#include <doctest/doctest.h>

#include <functional>
#include <nlohmann/json.hpp>

namespace vordb::server::surface_test {
namespace {

using Json = nlohmann::json;

Json& field_of(Json& surface, const std::string& message, const std::string& name) {
  for (Json& field : surface["schema"][message]["fields"]) {
    if (field["name"] == name) return field;
  }
  REQUIRE_MESSAGE(false, message, ".", name, " is not in the schema");
  return surface;
}

TEST_CASE("surface: contains the actors, messages, schemas, timers and settings of this version") {
  Json all = surface();
  CHECK(all["actors"].size() == 3);
  CHECK(all["settings"]["http_port"]["default"] == "4001");
  CHECK(all["settings"]["durability"]["choices"] == Json({"fsync", "buffered"}));
  CHECK(all["timers"]["retry_us"] == 250'000);
  CHECK(!all["timers"].contains("part_records"));
  CHECK(all["messages"]["mutate"]["to"] == "vnode");
  CHECK(field_of(all, "PutRequest", "key")["constraints"]["max_bytes"] == 65535);
  const std::string text = text_of_surface(all);
  for (const char* part : {"actors: membership, coordinator, vnode\n",
                           "message mutate: ", "schema PutRequest (client.proto)\n",
                           "timer retry_us ", "setting http_port "})
    CHECK_MESSAGE(text.find(part) != std::string::npos, part);
}

TEST_CASE("surface: contains every message and enum type that a field refers to") {
  const Json all = surface();
  for (const auto& [name, message] : all["schema"].items()) {
    for (const Json& field : message["fields"]) {
      std::string type = field["type"];
      if (type.starts_with("repeated ")) type.erase(0, 9);
      const bool is_scalar = type.front() >= 'a';
      CHECK_MESSAGE((is_scalar || all["schema"].contains(type) || all["enums"].contains(type)),
                    type);
    }
  }
}

TEST_CASE("compat: an identical surface and additions to the client API are not breaking") {
  const Json older = surface();
  CHECK(breaking_changes(older, older).empty());
  Json newer = older;
  newer["operations"].push_back("rename");
  newer["settings"]["more"] = older["settings"]["http_port"];
  newer["schema"]["PutRequest"]["fields"].push_back(
      {{"number", 99}, {"name", "more"}, {"type", "bytes"}, {"constraints", Json::object()}});
  field_of(newer, "PutRequest", "key")["constraints"]["max_bytes"] = 100'000;
  CHECK(breaking_changes(older, newer).empty());
}

TEST_CASE("compat: each kind of breaking change is reported") {
  struct Case {
    std::string expected;
    std::function<void(Json&)> change;
  };
  const Case cases[] = {
      {"operation put was removed", [](Json& all) { all["operations"].erase(0); }},
      {"feature calls was removed", [](Json& all) { all["features"].erase(0); }},
      {"message ack was removed", [](Json& all) { all["messages"].erase("ack"); }},
      {"message delta: ignored in state owner, was handled",
       [](Json& all) { all["messages"]["delta"]["effects"]["owner"] = "ignored"; }},
      {"schema PingRequest was removed", [](Json& all) { all["schema"].erase("PingRequest"); }},
      {"PutRequest.key: type is string, was bytes",
       [](Json& all) { field_of(all, "PutRequest", "key")["type"] = "string"; }},
      {"PutRequest.key: field number 2 is now named name",
       [](Json& all) { field_of(all, "PutRequest", "key")["name"] = "name"; }},
      {"PutRequest.key was removed",
       [](Json& all) { field_of(all, "PutRequest", "key")["number"] = 99; }},
      {"PutRequest.key: max_bytes 255, was 65535",
       [](Json& all) { field_of(all, "PutRequest", "key")["constraints"]["max_bytes"] = 255; }},
      {"PutRequest.value: utf8 true, was unconstrained",
       [](Json& all) { field_of(all, "PutRequest", "value")["constraints"]["utf8"] = true; }},
      {"Ack.more is new, and older nodes reject it; guard it with a feature (core/api/features.h)",
       [](Json& all) {
         all["schema"]["Ack"]["fields"].push_back({{"number", 99},
                                                   {"name", "more"},
                                                   {"type", "bytes"},
                                                   {"constraints", Json::object()}});
       }},
      {"enum Outcome: REJECTED was removed or renumbered",
       [](Json& all) { all["enums"]["Outcome"].erase("REJECTED"); }},
      {"setting ring_size was removed", [](Json& all) { all["settings"].erase("ring_size"); }},
      {"setting ring_size: default is 64, was 256",
       [](Json& all) { all["settings"]["ring_size"]["default"] = "64"; }},
      {"setting http_port: max 9999, was 65535",
       [](Json& all) { all["settings"]["http_port"]["max"] = 9999; }},
      {"setting durability: choice buffered was removed",
       [](Json& all) { all["settings"]["durability"]["choices"].erase(1); }},
      {"setting seed_nodes: expects a string, was a list of strings",
       [](Json& all) { all["settings"]["seed_nodes"]["value"] = "a string"; }},
      {"setting zone: expects one of a, b, was a string",
       [](Json& all) {
         all["settings"]["zone"]["choices"] = {"a", "b"};
         all["settings"]["zone"]["value"] = "one of a, b";
       }},
  };
  const Json older = surface();
  for (const Case& test_case : cases) {
    Json newer = older;
    test_case.change(newer);
    const std::vector<std::string> changes = breaking_changes(older, newer);
    REQUIRE_MESSAGE(!changes.empty(), test_case.expected);
    CHECK(changes.front() == test_case.expected);
  }
}

}  // namespace
}  // namespace vordb::server::surface_test
