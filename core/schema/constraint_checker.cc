#include "core/schema/constraint_checker.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

#include <compare>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "core/crdt/entry.h"
#include "core/schema/constraint_rules.h"
#include "proto/options.pb.h"

namespace vordb {
namespace {

using google::protobuf::FieldDescriptor;
using AnyMessage = google::protobuf::Message;
using google::protobuf::Reflection;

// Each check returns true if the rules hold. Otherwise it sets `error` and returns false.
bool fail(const FieldRule& rule, const std::string& reason, std::string* error) {
  *error =
      absl::StrCat(rule.field->containing_type()->name(), ".", rule.field->name(), ": ", reason);
  return false;
}

std::string length_text(const FieldRule& rule) {
  if (rule.max_bytes == std::numeric_limits<uint32_t>::max())
    return absl::StrCat("at least ", rule.min_bytes);
  return absl::StrCat(rule.min_bytes, "..", rule.max_bytes);
}

bool check_bytes(const FieldRule& rule, std::string_view bytes, std::string* error) {
  if (bytes.size() < rule.min_bytes || bytes.size() > rule.max_bytes) [[unlikely]]
    return fail(rule, absl::StrCat(bytes.size(), " bytes, must be ", length_text(rule)), error);
  if (rule.is_utf8_text && !bytes.empty() && !is_utf8(bytes)) [[unlikely]]
    return fail(rule, "must be valid UTF-8", error);
  crdt::EntryKind kind;
  if (rule.is_subkey && !crdt::parse_kind(bytes, &kind)) [[unlikely]]
    return fail(rule, "must be a valid subkey", error);
  return true;
}

bool check_number(const FieldRule& rule, uint64_t bits, std::string* error) {
  if (rule.range.contains(bits)) [[likely]]
    return true;
  return fail(rule, absl::StrCat("must be ", range_text(rule.field)), error);
}

// Returns an integer field of any type as 64 bits, sign-extended if it is signed.
uint64_t bits_of(const AnyMessage& message, const Reflection& reflection,
                 const FieldDescriptor* field, FieldDescriptor::CppType type) {
  switch (type) {
    case FieldDescriptor::CPPTYPE_INT32:
      return uint64_t(reflection.GetInt32(message, field));
    case FieldDescriptor::CPPTYPE_INT64:
      return uint64_t(reflection.GetInt64(message, field));
    case FieldDescriptor::CPPTYPE_UINT32:
      return reflection.GetUInt32(message, field);
    case FieldDescriptor::CPPTYPE_UINT64:
      return reflection.GetUInt64(message, field);
    default:
      return uint64_t(reflection.GetEnumValue(message, field));
  }
}

uint64_t bits_at(const AnyMessage& message, const Reflection& reflection, const FieldRule& rule,
                 int i) {
  switch (rule.type) {
    case FieldDescriptor::CPPTYPE_INT32:
      return uint64_t(reflection.GetRepeatedInt32(message, rule.field, i));
    case FieldDescriptor::CPPTYPE_INT64:
      return uint64_t(reflection.GetRepeatedInt64(message, rule.field, i));
    case FieldDescriptor::CPPTYPE_UINT32:
      return reflection.GetRepeatedUInt32(message, rule.field, i);
    case FieldDescriptor::CPPTYPE_UINT64:
      return reflection.GetRepeatedUInt64(message, rule.field, i);
    default:
      return uint64_t(reflection.GetRepeatedEnumValue(message, rule.field, i));
  }
}

// Compares two integers, as signed values if their type is signed.
std::strong_ordering compare(uint64_t a, uint64_t b, FieldDescriptor::CppType type) {
  const bool is_unsigned =
      type == FieldDescriptor::CPPTYPE_UINT32 || type == FieldDescriptor::CPPTYPE_UINT64;
  return is_unsigned ? a <=> b : int64_t(a) <=> int64_t(b);
}

// Compares a field of two messages. Submessages are compared field by field.
std::strong_ordering compare(const AnyMessage& a, const AnyMessage& b,
                             const FieldDescriptor* field) {
  const Reflection& reflection = *a.GetReflection();
  std::string scratch_a, scratch_b;
  const FieldDescriptor::CppType type = field->cpp_type();
  switch (type) {
    case FieldDescriptor::CPPTYPE_STRING:
      return reflection.GetStringReference(a, field, &scratch_a) <=>
             reflection.GetStringReference(b, field, &scratch_b);
    case FieldDescriptor::CPPTYPE_MESSAGE: {
      const AnyMessage& inner_a = reflection.GetMessage(a, field);
      const AnyMessage& inner_b = reflection.GetMessage(b, field);
      for (int i = 0; i < field->message_type()->field_count(); ++i) {
        const std::strong_ordering by_field =
            compare(inner_a, inner_b, field->message_type()->field(i));
        if (by_field != 0) return by_field;
      }
      return std::strong_ordering::equal;
    }
    default:
      return compare(bits_of(a, reflection, field, type), bits_of(b, reflection, field, type),
                     type);
  }
}

bool is_ascending_at(const FieldRule& rule, const AnyMessage& message, const Reflection& reflection,
                     int i) {
  std::string scratch_a, scratch_b;
  switch (rule.type) {
    case FieldDescriptor::CPPTYPE_STRING:
      return reflection.GetRepeatedStringReference(message, rule.field, i - 1, &scratch_a) <
             reflection.GetRepeatedStringReference(message, rule.field, i, &scratch_b);
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return compare(reflection.GetRepeatedMessage(message, rule.field, i - 1),
                     reflection.GetRepeatedMessage(message, rule.field, i),
                     rule.field->message_type()->field(0)) < 0;
    default:
      return compare(bits_at(message, reflection, rule, i - 1),
                     bits_at(message, reflection, rule, i), rule.type) < 0;
  }
}

bool check_message(const MessageRules& rules, const AnyMessage& message, std::string* error);

bool check_repeated(const FieldRule& rule, const AnyMessage& message, const Reflection& reflection,
                    std::string* error) {
  const int items = reflection.FieldSize(message, rule.field);
  if (uint32_t(items) > rule.max_items) [[unlikely]]
    return fail(rule, absl::StrCat(items, " items, must be at most ", rule.max_items), error);
  std::string scratch;
  for (int i = 0; i < items; ++i) {
    if (rule.is_ascending && i > 0 && !is_ascending_at(rule, message, reflection, i)) [[unlikely]]
      return fail(rule, "must be in strictly ascending order", error);
    bool valid = true;
    if (rule.message != nullptr) {
      valid = check_message(*rule.message, reflection.GetRepeatedMessage(message, rule.field, i),
                            error);
    } else if (rule.has_byte_rules()) {
      const std::string& bytes =
          reflection.GetRepeatedStringReference(message, rule.field, i, &scratch);
      valid = check_bytes(rule, bytes, error);
    } else if (!rule.range.is_unbounded()) {
      valid = check_number(rule, bits_at(message, reflection, rule, i), error);
    }
    if (!valid) return false;
  }
  return true;
}

bool check_field(const FieldRule& rule, const AnyMessage& message, const Reflection& reflection,
                 std::string* scratch, std::string* error) {
  if (rule.is_repeated) return check_repeated(rule, message, reflection, error);
  if (rule.type == FieldDescriptor::CPPTYPE_MESSAGE) {
    if (!reflection.HasField(message, rule.field))
      return !rule.is_required || fail(rule, "is required", error);
    return rule.message == nullptr ||
           check_message(*rule.message, reflection.GetMessage(message, rule.field), error);
  }
  if (rule.type == FieldDescriptor::CPPTYPE_STRING)
    return check_bytes(rule, reflection.GetStringReference(message, rule.field, scratch), error);
  return check_number(rule, bits_of(message, reflection, rule.field, rule.type), error);
}

bool check_message(const MessageRules& rules, const AnyMessage& message, std::string* error) {
  const Reflection& reflection = *message.GetReflection();
  if (rules.rejects_unknown && !reflection.GetUnknownFields(message).empty()) [[unlikely]] {
    *error = absl::StrCat(message.GetDescriptor()->name(), ": has an unknown field");
    return false;
  }
  std::string scratch;
  for (const FieldRule& rule : rules.fields) {
    if (!check_field(rule, message, reflection, &scratch, error)) return false;
  }
  for (const OneofRules& oneof_rules : rules.oneofs) {
    const FieldDescriptor* set = reflection.GetOneofFieldDescriptor(message, oneof_rules.oneof);
    if (set == nullptr && oneof_rules.is_required) [[unlikely]] {
      *error = absl::StrCat(message.GetDescriptor()->name(), ".", oneof_rules.oneof->name(),
                            ": is required");
      return false;
    }
    if (set == nullptr) continue;
    const std::optional<FieldRule>& rule = oneof_rules.by_index[set->index_in_oneof()];
    if (rule && !check_field(*rule, message, reflection, &scratch, error)) return false;
  }
  return true;
}

// Prints a sensitive string as its length, and a sensitive integer as "<hidden>".
class LengthPrinter : public google::protobuf::TextFormat::FastFieldValuePrinter {
 public:
  using Generator = google::protobuf::TextFormat::BaseTextGenerator;
  void PrintString(const std::string& value, Generator* out) const override {
    print_length(value, out);
  }
  void PrintBytes(const std::string& value, Generator* out) const override {
    print_length(value, out);
  }
  void PrintInt32(int32_t, Generator* out) const override { print_hidden(out); }
  void PrintUInt32(uint32_t, Generator* out) const override { print_hidden(out); }
  void PrintInt64(int64_t, Generator* out) const override { print_hidden(out); }
  void PrintUInt64(uint64_t, Generator* out) const override { print_hidden(out); }

 private:
  static void print_length(const std::string& value, Generator* out) {
    out->PrintString(absl::StrCat("<", value.size(), " bytes>"));
  }
  static void print_hidden(Generator* out) { out->PrintLiteral("<hidden>"); }
};

}  // namespace

struct ConstraintChecker::Tables {
  RuleTables rules;
  google::protobuf::TextFormat::Printer printer;
};

ConstraintChecker::ConstraintChecker(const std::vector<const google::protobuf::Descriptor*>& roots,
                                     UnknownFieldPolicy unknown_fields)
    : tables_(new Tables{RuleTables(roots, unknown_fields == UnknownFieldPolicy::kReject), {}}) {
  google::protobuf::TextFormat::Printer& printer = tables_->printer;
  for (const google::protobuf::Descriptor* type : tables_->rules.types()) {
    for (int i = 0; i < type->field_count(); ++i) {
      if (type->field(i)->options().GetExtension(pb::sensitive))
        printer.RegisterFieldValuePrinter(type->field(i), new LengthPrinter);  // takes ownership
    }
  }
  printer.SetSingleLineMode(true);
  printer.SetHideUnknownFields(true);
}

bool has_unknown_fields(const AnyMessage& message) {
  const Reflection& reflection = *message.GetReflection();
  if (!reflection.GetUnknownFields(message).empty()) return true;
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->message_type() == nullptr) continue;
    const int items = field->is_repeated() ? reflection.FieldSize(message, field) : 1;
    for (int i = 0; i < items; ++i) {
      if (has_unknown_fields(field->is_repeated() ? reflection.GetRepeatedMessage(message, field, i)
                                                  : reflection.GetMessage(message, field)))
        return true;
    }
  }
  return false;
}

ConstraintChecker::~ConstraintChecker() = default;

absl::Status ConstraintChecker::check(const AnyMessage& message) const {
  const MessageRules* rules = tables_->rules.find(message.GetDescriptor());
  VORDB_ASSERT(rules != nullptr, "no rule table for this message type");
  std::string error;
  if (check_message(*rules, message, &error)) return absl::OkStatus();
  return absl::InvalidArgumentError(error);
}

std::string ConstraintChecker::redact(const AnyMessage& message) const {
  std::string text;
  tables_->printer.PrintToString(message, &text);
  while (!text.empty() && text.back() == ' ') text.pop_back();
  return text;
}

}  // namespace vordb
