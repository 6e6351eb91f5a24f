#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "server/sim/evidence/surface.h"

namespace vordb::server {

namespace {

using Json = nlohmann::json;

std::string plain(const Json& value) {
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
  void tell(const Parts&... parts) {
    changes_.push_back(absl::StrCat(parts...));
  }

  void compare_names(const char* list, const char* kind) {
    for (const Json& name : older_.at(list)) {
      if (!contains(newer_.at(list), name)) tell(kind, " ", plain(name), " was removed");
    }
  }

  static bool contains(const Json& list, const Json& value) {
    return std::find(list.begin(), list.end(), value) != list.end();
  }

  // Calls `compare` for each item in section `kinds` of both surfaces, and reports removed items.
  template <typename Compare>
  void for_each(const char* kinds, const char* kind, Compare compare) {
    for (const auto& [name, was] : older_.at(kinds).items()) {
      const auto is = newer_.at(kinds).find(name);
      if (is == newer_.at(kinds).end()) {
        tell(kind, " ", name, " was removed");
      } else {
        compare(name, was, *is);
      }
    }
  }

  void compare_messages() {
    for_each("messages", "message",
             [this](const std::string& name, const Json& was, const Json& is) {
               for (const auto& [state, effect] : was.at("effects").items()) {
                 const std::string now = is.at("effects").value(state, "impossible");
                 if (effect == "taken" && now != "taken")
                   tell("message ", name, ": ", now, " in state ", state, ", was handled");
               }
             });
  }

  void compare_schema() {
    for_each("schema", "schema", [this](const std::string& name, const Json& was, const Json& is) {
      for (const Json& field : was.at("fields")) {
        const Json* now = field_of(is, field.at("number"));
        const std::string path = absl::StrCat(name, ".", plain(field.at("name")));
        if (now == nullptr) {
          tell(path, " was removed");
          continue;
        }
        // A new name may indicate that the field number was reused.
        if (now->at("name") != field.at("name"))
          tell(path, ": field number ", plain(field.at("number")), " is now named ",
               plain(now->at("name")));
        if (now->at("type") != field.at("type"))
          tell(path, ": type is ", plain(now->at("type")), ", was ", plain(field.at("type")));
        compare_constraints(path, field.at("constraints"), now->at("constraints"));
      }
      for (const auto& [choice, constraints] : is.at("choices").items())
        compare_constraints(absl::StrCat(name, ".", choice),
                            was.at("choices").value(choice, Json::object()), constraints);
      for (const Json& field : is.at("fields")) {
        if (field_of(was, field.at("number")) == nullptr) look_at_new(name, is, field);
      }
    });
  }

  static const Json* field_of(const Json& message, const Json& number) {
    for (const Json& field : message.at("fields")) {
      if (field.at("number") == number) return &field;
    }
    return nullptr;
  }

  void look_at_new(const std::string& message, const Json& is, const Json& field) {
    const std::string path = absl::StrCat(message, ".", plain(field.at("name")));
    if (field.at("constraints").value("required", false))
      tell(path, " is new and required, but older versions do not send it");
    // Nodes reject peer messages with unknown fields.
    if (is.at("between_nodes") == true && newer_.at("features") == older_.at("features"))
      tell(path,
           " is new, and older nodes reject it; guard it with a feature (core/api/features.h)");
  }

  void compare_constraints(const std::string& path, const Json& was, const Json& is) {
    for (const auto& [name, value] : is.items()) {
      const auto before = was.find(name);
      if (before == was.end() ? is_constraint(name) : is_stricter(name, *before, value))
        tell(path, ": ", name, " ", plain(value), ", was ",
             before == was.end() ? "unconstrained" : plain(*before));
    }
  }

  static bool is_constraint(std::string_view name) { return name != "any" && name != "sensitive"; }

  static bool is_stricter(std::string_view name, const Json& was, const Json& is) {
    if (name.starts_with("min")) return is > was;
    if (name.starts_with("max")) return is < was;
    return is_constraint(name) && is != was && is != false;
  }

  void compare_enums() {
    for_each("enums", "enum", [this](const std::string& name, const Json& was, const Json& is) {
      for (const auto& [value, number] : was.items()) {
        if (is.value(value, Json()) != number)
          tell("enum ", name, ": ", value, " was removed or renumbered");
      }
    });
  }

  static std::string_view kind_of_setting(const Json& setting) {
    if (setting.contains("min")) return "number";
    if (setting.contains("choices")) return "choices";
    return setting.at("value").get_ref<const std::string&>();
  }

  void compare_settings() {
    for_each(
        "settings", "setting", [this](const std::string& name, const Json& was, const Json& is) {
          const std::string path = "setting " + name;
          const std::string_view kind = kind_of_setting(is);
          // Widening a choice to any string is compatible.
          if (kind != kind_of_setting(was) && !(was.contains("choices") && kind == "a string"))
            tell(path, ": expects ", plain(is.at("value")), ", was ", plain(was.at("value")));
          if (is.at("default") != was.at("default"))
            tell(path, ": default is ", plain(is.at("default")), ", was ",
                 plain(was.at("default")));
          for (const char* end : {"min", "max"}) {
            if (is.contains(end) && was.contains(end) && is_stricter(end, was.at(end), is.at(end)))
              tell(path, ": ", end, " ", plain(is.at(end)), ", was ", plain(was.at(end)));
          }
          for (const Json& choice : was.value("choices", Json::array())) {
            if (!contains(is.value("choices", Json::array()), choice))
              tell(path, ": choice ", plain(choice), " was removed");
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
