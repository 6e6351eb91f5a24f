// A build-time code generator that prints the definitions for core/schema/compiled_rules.h.
#include <google/protobuf/descriptor.h>

#include <cstdio>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "core/schema/constraint_rules.h"
#include "proto/client.pb.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

std::string class_of(const Descriptor* type) {
  return absl::StrCat("::", absl::StrReplaceAll(type->full_name(), {{".", "::"}}));
}

// The name of the C++ accessor.
std::string accessor(const FieldDescriptor* field) {
  const bool is_keyword = field->name() == "delete";
  return is_keyword ? absl::StrCat(field->name(), "_") : field->name();
}

// Returns an expression that tests whether `number` is in [first, first + span].
std::string range_condition(const std::string& number, uint64_t first, uint64_t span) {
  return absl::StrCat(number, first == 0 ? "" : absl::StrCat(" - ", first, "u"), " <= ", span, "u");
}

// Returns an expression that tests whether `value`, one value of the field, satisfies `rule`.
std::string value_condition(const FieldRule& rule, const std::string& value) {
  if (rule.message != nullptr) return absl::StrCat("is_valid(", value, ")");
  std::vector<std::string> parts;
  if (!rule.range.is_unbounded()) {
    const std::string number = absl::StrCat("uint64_t(", value, ")");
    parts.push_back(range_condition(number, rule.range.first, rule.range.span));
  }
  if (rule.min_bytes > 0 || rule.max_bytes != UINT32_MAX) {
    const std::string size = absl::StrCat(value, ".size()");
    parts.push_back(range_condition(size, rule.min_bytes, rule.max_bytes - rule.min_bytes));
  }
  if (rule.is_utf8_text) parts.push_back(absl::StrCat("is_utf8(", value, ")"));
  if (rule.is_subkey) parts.push_back(absl::StrCat("is_subkey(", value, ")"));
  std::string joined;
  for (const std::string& part : parts)
    absl::StrAppend(&joined, joined.empty() ? "" : " && ", part);
  return joined.empty() ? "true" : joined;
}

// Returns the sort key of `value` as a comma-separated list of expressions.
std::string sort_key(const FieldDescriptor* field, const std::string& value) {
  if (field->message_type() == nullptr) return value;
  std::string joined;
  const Descriptor* type = field->message_type();
  for (int i = 0; i < type->field_count(); ++i) {
    const std::string part = absl::StrCat(value, ".", accessor(type->field(i)), "()");
    absl::StrAppend(&joined, joined.empty() ? "" : ", ", sort_key(type->field(i), part));
  }
  return joined;
}

void print_repeated(const FieldRule& rule, const std::string& field) {
  if (rule.max_items != UINT32_MAX)
    std::printf("  if (uint32_t(%s.size()) > %uu) return false;\n", field.c_str(), rule.max_items);
  const std::string condition = value_condition(rule, "value");
  if (condition != "true") {
    std::printf("  for (const auto& value : %s) {\n    if (!(%s)) return false;\n  }\n",
                field.c_str(), condition.c_str());
  }
  if (!rule.is_ascending) return;
  // Messages are ordered by their first field.
  const Descriptor* type = rule.field->message_type();
  const auto element_key = [&](const std::string& value) {
    return type == nullptr
               ? value
               : sort_key(type->field(0), absl::StrCat(value, ".", accessor(type->field(0)), "()"));
  };
  std::printf("  for (int i = 1; i < %s.size(); ++i) {\n", field.c_str());
  std::printf("    if (!(std::forward_as_tuple(%s) <\n          std::forward_as_tuple(%s)))\n",
              element_key(absl::StrCat(field, "[i - 1]")).c_str(),
              element_key(absl::StrCat(field, "[i]")).c_str());
  std::printf("      return false;\n  }\n");
}

void print_field(const FieldRule& rule) {
  const std::string name = accessor(rule.field);
  const std::string field = absl::StrCat("message.", name, "()");
  if (rule.is_repeated) return print_repeated(rule, field);
  const std::string condition = value_condition(rule, field);
  if (rule.is_required) std::printf("  if (!message.has_%s()) return false;\n", name.c_str());
  if (condition == "true") return;
  // A submessage or a oneof field is checked only if it is present.
  const bool is_optional =
      rule.field->message_type() != nullptr || rule.field->real_containing_oneof() != nullptr;
  const std::string presence_check =
      is_optional ? absl::StrCat("message.has_", name, "() && ") : "";
  std::printf("  if (%s!(%s)) return false;\n", presence_check.c_str(), condition.c_str());
}

void print_type(const MessageRules& rules, const Descriptor* type) {
  std::printf("\nbool is_valid([[maybe_unused]] const %s& message) {\n", class_of(type).c_str());
  if (rules.rejects_unknown)
    std::printf(
        "  if (!message.GetReflection()->GetUnknownFields(message).empty()) return false;\n");
  for (const FieldRule& rule : rules.fields) print_field(rule);
  for (const OneofRules& oneof_rules : rules.oneofs) {
    if (oneof_rules.is_required) {
      std::printf("  if (message.%s_case() == %s::%s_NOT_SET) return false;\n",
                  oneof_rules.oneof->name().c_str(), class_of(type).c_str(),
                  absl::AsciiStrToUpper(oneof_rules.oneof->name()).c_str());
    }
    for (const auto& rule : oneof_rules.by_index) {
      if (rule) print_field(*rule);
    }
  }
  std::printf("  return true;\n}\n");
}

// Each root has its own namespace, because roots share types but may differ in `rejects_unknown`.
void print_root(const Descriptor* root, bool rejects_unknown) {
  const RuleTables tables({root}, rejects_unknown);
  const std::string name_space = absl::StrCat("rules_of_", absl::AsciiStrToLower(root->name()));
  std::printf("\nnamespace %s {\nnamespace {\n\n", name_space.c_str());
  for (const Descriptor* type : tables.types())
    std::printf("[[maybe_unused]] bool is_valid(const %s& message);\n", class_of(type).c_str());
  for (const Descriptor* type : tables.types()) print_type(*tables.find(type), type);
  std::printf("\n}  // namespace\n}  // namespace %s\n", name_space.c_str());
  std::printf("\nbool satisfies_rules(const %s& message) { return %s::is_valid(message); }\n",
              class_of(root).c_str(), name_space.c_str());
}

}  // namespace
}  // namespace vordb

int main() {
  std::puts("// Generated by core/schema/rule_compiler_main.cc. Do not edit.");
  std::puts("#include \"core/schema/compiled_rules.h\"\n");
  std::puts("#include <cstdint>\n#include <string_view>\n#include <tuple>\n");
  std::puts("#include \"core/base/utf8.h\"\n#include \"core/crdt/entry.h\"");
  for (const char* proto : {"client", "peer", "storage"})
    std::printf("#include \"proto/%s.pb.h\"\n", proto);
  std::puts("\nnamespace vordb {\nnamespace {\n");
  std::puts("[[maybe_unused]] bool is_subkey(std::string_view bytes) {\n  crdt::EntryKind kind;");
  std::puts("  return crdt::parse_kind(bytes, &kind);\n}\n\n}  // namespace");
  vordb::print_root(vordb::pb::CausalToken::descriptor(), false);
  vordb::print_root(vordb::pb::PeerMessage::descriptor(), true);
  vordb::print_root(vordb::pb::Request::descriptor(), false);
  std::puts("\n}  // namespace vordb");
}
