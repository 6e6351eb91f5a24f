#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "server/sim/evidence/surface.h"

namespace vordb::server {

namespace {

using Json = nlohmann::json;

std::string plain_text(const Json& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

class Comparison {
 public:
  Comparison(const Json& older, const Json& newer) : older_(older), newer_(newer) {}

  std::vector<std::string> run() {
    compare_names("operations", "operation");
    compare_names("features", "feature");
    compare_messages();
    compare_schema();
    compare_enums();
    compare_settings();
    return std::move(changes_);
  }

 private:
  template <typename... Parts>
  void add_change(const Parts&... parts) {
    changes_.push_back(absl::StrCat(parts...));
  }

  void compare_names(const char* list, const char* kind) {
    for (const Json& name : older_.at(list)) {
      if (!contains(newer_.at(list), name)) add_change(kind, " ", plain_text(name), " was removed");
    }
  }

  static bool contains(const Json& list, const Json& value) {
    return std::find(list.begin(), list.end(), value) != list.end();
  }

  // Calls `compare` for each item in section `kinds` of both surfaces, and reports removed items.
  template <typename Compare>
  void for_each(const char* kinds, const char* kind, Compare compare) {
    for (const auto& [name, old_item] : older_.at(kinds).items()) {
      const auto new_item = newer_.at(kinds).find(name);
      if (new_item == newer_.at(kinds).end()) {
        add_change(kind, " ", name, " was removed");
      } else {
        compare(name, old_item, *new_item);
      }
    }
  }

  void compare_messages() {
    for_each("messages", "message",
             [this](const std::string& name, const Json& old_item, const Json& new_item) {
               for (const auto& [state, effect] : old_item.at("effects").items()) {
                 const std::string current = new_item.at("effects").value(state, "impossible");
                 if (effect == "handled" && current != "handled")
                   add_change("message ", name, ": ", current, " in state ", state,
                              ", was handled");
               }
             });
  }

  void compare_schema() {
    for_each("schema", "schema",
             [this](const std::string& name, const Json& old_item, const Json& new_item) {
               for (const Json& field : old_item.at("fields")) {
                 const Json* current = field_of(new_item, field.at("number"));
                 const std::string path = absl::StrCat(name, ".", plain_text(field.at("name")));
                 if (current == nullptr) {
                   add_change(path, " was removed");
                   continue;
                 }
                 // A new name may indicate that the field number was reused.
                 if (current->at("name") != field.at("name"))
                   add_change(path, ": field number ", plain_text(field.at("number")),
                              " is now named ", plain_text(current->at("name")));
                 if (current->at("type") != field.at("type"))
                   add_change(path, ": type is ", plain_text(current->at("type")), ", was ",
                              plain_text(field.at("type")));
                 compare_constraints(path, field.at("constraints"), current->at("constraints"));
               }
               for (const auto& [choice, constraints] : new_item.at("choices").items())
                 compare_constraints(absl::StrCat(name, ".", choice),
                                     old_item.at("choices").value(choice, Json::object()),
                                     constraints);
               for (const Json& field : new_item.at("fields")) {
                 if (field_of(old_item, field.at("number")) == nullptr)
                   check_new_field(name, new_item, field);
               }
             });
  }

  static const Json* field_of(const Json& message, const Json& number) {
    for (const Json& field : message.at("fields")) {
      if (field.at("number") == number) return &field;
    }
    return nullptr;
  }

  void check_new_field(const std::string& message, const Json& new_item, const Json& field) {
    const std::string path = absl::StrCat(message, ".", plain_text(field.at("name")));
    if (field.at("constraints").value("required", false))
      add_change(path, " is new and required, but older versions do not send it");
    // Nodes reject peer messages with unknown fields.
    if (new_item.at("between_nodes") == true && newer_.at("features") == older_.at("features"))
      add_change(
          path,
          " is new, and older nodes reject it; guard it with a feature (core/api/features.h)");
  }

  void compare_constraints(const std::string& path, const Json& old_item, const Json& new_item) {
    for (const auto& [name, value] : new_item.items()) {
      const auto previous = old_item.find(name);
      if (previous == old_item.end() ? is_constraint(name) : is_stricter(name, *previous, value))
        add_change(path, ": ", name, " ", plain_text(value), ", was ",
                   previous == old_item.end() ? "unconstrained" : plain_text(*previous));
    }
  }

  static bool is_constraint(std::string_view name) { return name != "any" && name != "sensitive"; }

  static bool is_stricter(std::string_view name, const Json& old_item, const Json& new_item) {
    if (name.starts_with("min")) return new_item > old_item;
    if (name.starts_with("max")) return new_item < old_item;
    return is_constraint(name) && new_item != old_item && new_item != false;
  }

  void compare_enums() {
    for_each("enums", "enum",
             [this](const std::string& name, const Json& old_item, const Json& new_item) {
               for (const auto& [value, number] : old_item.items()) {
                 if (new_item.value(value, Json()) != number)
                   add_change("enum ", name, ": ", value, " was removed or renumbered");
               }
             });
  }

  static std::string_view kind_of_setting(const Json& setting) {
    if (setting.contains("min")) return "number";
    if (setting.contains("choices")) return "choices";
    return setting.at("value").get_ref<const std::string&>();
  }

  void compare_settings() {
    for_each("settings", "setting",
             [this](const std::string& name, const Json& old_item, const Json& new_item) {
               const std::string path = "setting " + name;
               const std::string_view kind = kind_of_setting(new_item);
               // Widening a choice to any string is compatible.
               if (kind != kind_of_setting(old_item) &&
                   !(old_item.contains("choices") && kind == "a string"))
                 add_change(path, ": expects ", plain_text(new_item.at("value")), ", was ",
                            plain_text(old_item.at("value")));
               if (new_item.at("default") != old_item.at("default"))
                 add_change(path, ": default is ", plain_text(new_item.at("default")), ", was ",
                            plain_text(old_item.at("default")));
               for (const char* bound : {"min", "max"}) {
                 if (new_item.contains(bound) && old_item.contains(bound) &&
                     is_stricter(bound, old_item.at(bound), new_item.at(bound)))
                   add_change(path, ": ", bound, " ", plain_text(new_item.at(bound)), ", was ",
                              plain_text(old_item.at(bound)));
               }
               for (const Json& choice : old_item.value("choices", Json::array())) {
                 if (!contains(new_item.value("choices", Json::array()), choice))
                   add_change(path, ": choice ", plain_text(choice), " was removed");
               }
             });
  }

  const Json& older_;
  const Json& newer_;
  std::vector<std::string> changes_;
};

}  // namespace

std::vector<std::string> breaking_changes(const Json& older, const Json& newer) {
  return Comparison(older, newer).run();
}

}  // namespace vordb::server
