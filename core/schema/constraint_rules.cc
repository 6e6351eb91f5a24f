#include "core/schema/constraint_rules.h"

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "proto/options.pb.h"

namespace vordb {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::OneofDescriptor;

struct Limits {
  std::optional<int64_t> min;
  std::optional<uint64_t> max;  // for a signed field, the two's complement bits
};

// The maximum value of a field with this named bound.
std::optional<uint64_t> max_value(pb::Bound bound) {
  switch (bound) {
    case pb::HLC:
      return Hlc::kMaxWord;
    case pb::MS:
      return Hlc::kMaxMs;
    case pb::COUNT:
      return crdt::kMaxDotCounter;
    default:
      return std::nullopt;
  }
}

Limits limits_of(const FieldDescriptor* field) {
  const auto& options = field->options();
  Limits limits;
  if (options.HasExtension(pb::min)) limits.min = options.GetExtension(pb::min);
  if (options.HasExtension(pb::max)) limits.max = uint64_t(options.GetExtension(pb::max));
  if (options.HasExtension(pb::bound)) limits.max = max_value(options.GetExtension(pb::bound));
  return limits;
}

bool is_signed(FieldDescriptor::CppType type) {
  return type == FieldDescriptor::CPPTYPE_INT32 || type == FieldDescriptor::CPPTYPE_INT64 ||
         type == FieldDescriptor::CPPTYPE_ENUM;
}

bool is_integer(FieldDescriptor::CppType type) {
  return is_signed(type) || type == FieldDescriptor::CPPTYPE_UINT32 ||
         type == FieldDescriptor::CPPTYPE_UINT64;
}

NumberRange range_of(const FieldDescriptor* field) {
  const Limits limits = limits_of(field);
  if (!limits.min && !limits.max) return {};
  const bool signed_type = is_signed(field->cpp_type());
  const uint64_t first = limits.min ? uint64_t(*limits.min) : signed_type ? uint64_t(INT64_MIN) : 0;
  const uint64_t last = limits.max ? *limits.max : signed_type ? uint64_t(INT64_MAX) : UINT64_MAX;
  return {first, last - first};
}

FieldRule read_options(const FieldDescriptor* field) {
  const auto& options = field->options();
  FieldRule rule;
  rule.field = field;
  rule.type = field->cpp_type();
  rule.is_repeated = field->is_repeated();
  rule.range = range_of(field);
  if (options.HasExtension(pb::min_bytes)) rule.min_bytes = options.GetExtension(pb::min_bytes);
  if (options.HasExtension(pb::max_bytes)) rule.max_bytes = options.GetExtension(pb::max_bytes);
  if (options.HasExtension(pb::max_items)) rule.max_items = options.GetExtension(pb::max_items);
  rule.is_utf8_text = options.GetExtension(pb::utf8);
  rule.is_subkey = options.GetExtension(pb::is_subkey);
  rule.is_required = options.GetExtension(pb::required);
  rule.is_ascending = options.GetExtension(pb::ascending);

  const bool is_bytes = rule.type == FieldDescriptor::CPPTYPE_STRING;
  const bool is_message = rule.type == FieldDescriptor::CPPTYPE_MESSAGE;
  VORDB_ASSERT(is_integer(rule.type) || rule.range.is_unbounded(),
               "min and max apply only to integer fields");
  VORDB_ASSERT(is_bytes || !rule.has_byte_rules(),
               "byte rules apply only to string and bytes fields");
  VORDB_ASSERT(!rule.is_required || (is_message && !rule.is_repeated),
               "required applies only to singular message fields");
  VORDB_ASSERT(!rule.is_ascending || rule.is_repeated, "ascending applies only to repeated fields");
  return rule;
}

bool is_oneof_required(const OneofDescriptor* oneof) {
  return oneof->options().GetExtension(pb::one_required);
}

OneofRules& oneof_rules(const OneofDescriptor* oneof, MessageRules* out) {
  for (OneofRules& rules : out->oneofs) {
    if (rules.oneof == oneof) return rules;
  }
  out->oneofs.push_back(
      {oneof, false, std::vector<std::optional<FieldRule>>(oneof->field_count())});
  return out->oneofs.back();
}

}  // namespace

std::string range_text(const FieldDescriptor* field) {
  const Limits limits = limits_of(field);
  const std::string max = !limits.max                    ? ""
                          : is_signed(field->cpp_type()) ? absl::StrCat(int64_t(*limits.max))
                                                         : absl::StrCat(*limits.max);
  if (limits.min && limits.max) return absl::StrCat(*limits.min, "..", max);
  return limits.min ? absl::StrCat("at least ", *limits.min) : absl::StrCat("at most ", max);
}

// Collects all types first, so that the rules of recursive types can refer to each other.
RuleTables::RuleTables(const std::vector<const Descriptor*>& roots, bool rejects_unknown)
    : rejects_unknown_(rejects_unknown) {
  for (const Descriptor* root : roots) add(root);
  for (const Descriptor* type : types_) fill(type, rules_.at(type).get());
}

const MessageRules* RuleTables::find(const Descriptor* type) const {
  const auto found = rules_.find(type);
  return found == rules_.end() ? nullptr : found->second.get();
}

void RuleTables::add(const Descriptor* type) {
  if (!rules_.emplace(type, nullptr).second) return;
  rules_[type] = std::make_unique<MessageRules>();
  types_.push_back(type);
  for (int i = 0; i < type->field_count(); ++i) {
    if (type->field(i)->message_type() != nullptr) add(type->field(i)->message_type());
  }
}

// Whether the type or any nested type has a rule. Validation skips all other types.
bool RuleTables::needs_check(const Descriptor* type,
                             std::vector<const Descriptor*>* ancestors) const {
  if (rejects_unknown_) return true;
  for (const Descriptor* ancestor : *ancestors) {
    if (ancestor == type) return false;
  }
  ancestors->push_back(type);
  bool found = false;
  for (int i = 0; i < type->field_count() && !found; ++i) {
    const FieldDescriptor* field = type->field(i);
    found = read_options(field).has_rules() ||
            (field->message_type() != nullptr && needs_check(field->message_type(), ancestors));
  }
  for (int i = 0; i < type->oneof_decl_count(); ++i)
    found |= is_oneof_required(type->oneof_decl(i));
  ancestors->pop_back();
  return found;
}

void RuleTables::fill(const Descriptor* type, MessageRules* out) const {
  out->rejects_unknown = rejects_unknown_;
  for (int i = 0; i < type->field_count(); ++i) {
    const FieldDescriptor* field = type->field(i);
    FieldRule rule = read_options(field);
    std::vector<const Descriptor*> ancestors;
    if (field->message_type() != nullptr && needs_check(field->message_type(), &ancestors)) {
      rule.message = find(field->message_type());
    }
    if (!rule.has_rules()) continue;
    if (field->real_containing_oneof() == nullptr) {
      out->fields.push_back(rule);
    } else {
      oneof_rules(field->real_containing_oneof(), out).by_index[field->index_in_oneof()] = rule;
    }
  }
  for (int i = 0; i < type->oneof_decl_count(); ++i) {
    if (is_oneof_required(type->oneof_decl(i)))
      oneof_rules(type->oneof_decl(i), out).is_required = true;
  }
}

}  // namespace vordb
