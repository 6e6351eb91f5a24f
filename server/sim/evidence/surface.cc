#include "server/sim/evidence/surface.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <nlohmann/json.hpp>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "core/api/features.h"
#include "core/api/operations.h"
#include "core/env/knobs.h"
#include "core/schema/constraint_rules.h"
#include "core/wire/message_names.h"
#include "core/wire/message_table.h"
#include "proto/client.pb.h"
#include "proto/cluster.pb.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"
#include "server/common/settings.h"
#include "sim/random/knob_randomization.h"

namespace vordb::server {

namespace {

using google::protobuf::Descriptor;
using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::FileDescriptor;
using Json = nlohmann::json;

// Returns the custom options (proto/options.proto) that are set, by name.
Json constraints_of(const google::protobuf::Message& options) {
  Json constraints = Json::object();
  const google::protobuf::Reflection& reflection = *options.GetReflection();
  std::vector<const FieldDescriptor*> set;
  reflection.ListFields(options, &set);
  for (const FieldDescriptor* option : set) {
    if (!option->is_extension()) continue;
    Json& value = constraints[option->name()];
    switch (option->cpp_type()) {
      case FieldDescriptor::CPPTYPE_INT64:
        value = reflection.GetInt64(options, option);
        break;
      case FieldDescriptor::CPPTYPE_UINT32:
        value = reflection.GetUInt32(options, option);
        break;
      case FieldDescriptor::CPPTYPE_ENUM:
        value = reflection.GetEnum(options, option)->name();
        break;
      default:
        value = reflection.GetBool(options, option);
    }
  }
  return constraints;
}

std::string type_of(const FieldDescriptor* field) {
  std::string type = field->type_name();
  if (field->message_type() != nullptr) type = field->message_type()->name();
  if (field->enum_type() != nullptr) type = field->enum_type()->name();
  return field->is_repeated() ? "repeated " + type : type;
}

Json describe(const Descriptor* message, const RuleTables& peer_rules) {
  Json fields = Json::array();
  for (int i = 0; i < message->field_count(); ++i) {
    const FieldDescriptor* field = message->field(i);
    fields.push_back({{"number", field->number()},
                      {"name", field->name()},
                      {"type", type_of(field)},
                      {"constraints", constraints_of(field->options())}});
  }
  Json choices = Json::object();
  for (int i = 0; i < message->real_oneof_decl_count(); ++i) {
    const google::protobuf::OneofDescriptor* choice = message->oneof_decl(i);
    choices[choice->name()] = constraints_of(choice->options());
  }
  const std::string file = message->file()->name();
  return {{"file", file.substr(file.rfind('/') + 1)},
          {"between_nodes", peer_rules.find(message) != nullptr},
          {"fields", fields},
          {"choices", choices}};
}

void add_enum(const EnumDescriptor* type, Json& enums) {
  for (int i = 0; i < type->value_count(); ++i)
    enums[type->name()][type->value(i)->name()] = type->value(i)->number();
}

// Adds `message` and its nested types.
void add_message(const Descriptor* message, const RuleTables& peer_rules, Json& out) {
  out["schema"][message->name()] = describe(message, peer_rules);
  for (int i = 0; i < message->enum_type_count(); ++i)
    add_enum(message->enum_type(i), out["enums"]);
  for (int i = 0; i < message->nested_type_count(); ++i)
    add_message(message->nested_type(i), peer_rules, out);
}

void add_schema(Json& out) {
  const RuleTables peer_rules({pb::PeerMessage::descriptor()}, true);
  for (const FileDescriptor* file :
       {pb::Request::descriptor()->file(), pb::PeerMessage::descriptor()->file(),
        pb::ClusterMessage::descriptor()->file(), pb::Entry::descriptor()->file()}) {
    for (int i = 0; i < file->enum_type_count(); ++i) add_enum(file->enum_type(i), out["enums"]);
    for (int i = 0; i < file->message_type_count(); ++i)
      add_message(file->message_type(i), peer_rules, out);
  }
}

const char* name_of_effect(Effect effect) {
  switch (effect) {
    case Effect::kImpossible:
      return "impossible";
    case Effect::kIgnored:
      return "ignored";
    case Effect::kRejected:
      return "rejected";
    case Effect::kHandled:
      return "handled";
  }
  return "";
}

Json describe(const MessageRow& row) {
  Json effects = Json::object();
  for (size_t state = 0; state < kReceiverStates; ++state) {
    if (row.possible(ReceiverState(state)))
      effects[to_string(ReceiverState(state))] = name_of_effect(row.effect(ReceiverState(state)));
  }
  return {{"from", kActorNames[size_t(row.from)]},
          {"to", kActorNames[size_t(row.to)]},
          {"effects", effects}};
}

bool is_timer(std::string_view name) {
  return name.ends_with("_us") || name.ends_with("_ms") || name.ends_with("_ticks") ||
         name.ends_with("_intervals");
}

Json describe(const Setting& setting) {
  Json out = {{"default", default_text(setting)}, {"value", range_text(setting)}};
  if (setting.is_number()) {
    out["min"] = setting.min;
    out["max"] = setting.max;
  }
  if (setting.choices != nullptr)
    out["choices"] = std::vector<std::string>(absl::StrSplit(setting.choices, '|'));
  return out;
}

std::string text_of_constraints(const Json& constraints) {
  std::vector<std::string> parts;
  for (const auto& [name, value] : constraints.items())
    parts.push_back(
        value == true
            ? name
            : absl::StrCat(name, " ", value.is_string() ? value.get<std::string>() : value.dump()));
  return absl::StrJoin(parts, ", ");
}

std::string names_of(const Json& list) {
  return absl::StrJoin(list.get<std::vector<std::string>>(), ", ");
}

void add_messages(std::string& out, const Json& messages) {
  for (const auto& [name, message] : messages.items()) {
    absl::StrAppend(&out, "message ", name, ": ", message["from"].get<std::string>(), " to ",
                    message["to"].get<std::string>(), "\n");
    for (const char* effect : {"handled", "rejected", "ignored"}) {
      std::vector<std::string> states;
      for (const auto& [state, actual] : message["effects"].items()) {
        if (actual == effect) states.push_back(state);
      }
      if (!states.empty())
        absl::StrAppend(&out, "  ", effect, ": ", absl::StrJoin(states, ", "), "\n");
    }
  }
}

void add_schema(std::string& out, const Json& schema) {
  for (const auto& [name, message] : schema.items()) {
    absl::StrAppend(&out, "schema ", name, " (", message["file"].get<std::string>(), ")\n");
    for (const Json& field : message["fields"]) {
      const std::string constraints = text_of_constraints(field["constraints"]);
      absl::StrAppendFormat(&out, "  %3u  %-22s  %s%s\n", field["number"].get<uint32_t>(),
                            field["name"].get<std::string>(), field["type"].get<std::string>(),
                            constraints.empty() ? "" : ": " + constraints);
    }
  }
}

}  // namespace

Json surface() {
  Json out = {{"actors", kActorNames}, {"features", supported_features()}};
  for (size_t state = 0; state < kReceiverStates; ++state)
    out["states"].push_back(to_string(ReceiverState(state)));
  for (const MessageRow& row : vordb::message_table()) out["messages"][row.name()] = describe(row);
  for (const OperationRow& row : kOperationTable) out["operations"].push_back(row.name);
  add_schema(out);
  const Knobs knobs;
  for (const sim::KnobRow& row : sim::knob_rows()) {
    if (is_timer(row.name)) out["timers"][row.name] = knobs.*row.value;
  }
  for (const Setting& setting : settings_table()) out["settings"][setting.name] = describe(setting);
  return out;
}

std::string text_of_surface(const Json& surface) {
  std::string out = absl::StrCat("actors: ", names_of(surface["actors"]),
                                 "\nstates: ", names_of(surface["states"]),
                                 "\noperations: ", names_of(surface["operations"]),
                                 "\nfeatures: ", names_of(surface["features"]), "\n");
  add_messages(out, surface["messages"]);
  add_schema(out, surface["schema"]);
  for (const auto& [name, values] : surface["enums"].items())
    absl::StrAppend(&out, "enum ", name, ": ", text_of_constraints(values), "\n");
  for (const auto& [name, value] : surface["timers"].items())
    absl::StrAppendFormat(&out, "timer %-26s %u\n", name, value.get<uint64_t>());
  for (const auto& [name, setting] : surface["settings"].items())
    absl::StrAppendFormat(&out, "setting %-28s %s (%s)\n", name,
                          setting["default"].get<std::string>(),
                          setting["value"].get<std::string>());
  return out;
}

}  // namespace vordb::server
