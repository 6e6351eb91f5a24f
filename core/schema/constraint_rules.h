// Lookup tables for the field constraints declared in the schema (proto/options.proto), built from
// protobuf descriptors. The rules of one field fit in 64 bytes, which keeps checks fast.
#pragma once

#include <google/protobuf/descriptor.h>

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"

namespace vordb {

// The inclusive range [first, first + span] of any integer type, in wrapping 64-bit arithmetic.
struct NumberRange {
  uint64_t first = 0;
  uint64_t span = std::numeric_limits<uint64_t>::max();

  bool is_unbounded() const { return span == std::numeric_limits<uint64_t>::max(); }
  bool contains(uint64_t bits) const { return bits - first <= span; }
};

struct MessageRules;

// The rules of one field, or of each element of a repeated one.
struct FieldRule {
  const google::protobuf::FieldDescriptor* field = nullptr;
  // Rules of the submessage; null if it has none at any depth.
  const MessageRules* message = nullptr;
  NumberRange range;
  uint32_t min_bytes = 0;
  uint32_t max_bytes = std::numeric_limits<uint32_t>::max();
  uint32_t max_items = std::numeric_limits<uint32_t>::max();
  google::protobuf::FieldDescriptor::CppType type =
      google::protobuf::FieldDescriptor::CPPTYPE_INT32;
  bool is_repeated = false;
  bool is_utf8_text = false;
  bool is_subkey = false;
  bool is_required = false;
  bool is_ascending = false;

  bool has_byte_rules() const {
    return min_bytes > 0 || max_bytes != std::numeric_limits<uint32_t>::max() || is_utf8_text ||
           is_subkey;
  }
  bool has_rules() const {
    return !range.is_unbounded() || has_byte_rules() || is_required || is_ascending ||
           message != nullptr || max_items != std::numeric_limits<uint32_t>::max();
  }
};

// The rules of a oneof: only the field that is set is checked.
struct OneofRules {
  const google::protobuf::OneofDescriptor* oneof = nullptr;
  bool is_required = false;
  std::vector<std::optional<FieldRule>> by_index;
};

struct MessageRules {
  bool rejects_unknown = false;  // whether unknown fields are a violation
  std::vector<FieldRule> fields;
  std::vector<OneofRules> oneofs;
};

// Formats the allowed range of a field: "2..9", "at least 2" or "at most 9".
std::string range_text(const google::protobuf::FieldDescriptor* field);

class RuleTables {
 public:
  // Builds tables for `roots` and all message types that they contain.
  RuleTables(const std::vector<const google::protobuf::Descriptor*>& roots, bool rejects_unknown);

  // Null if there is no table for the type.
  const MessageRules* find(const google::protobuf::Descriptor* type) const;
  // Returns all message types that have a table, in order of discovery.
  const std::vector<const google::protobuf::Descriptor*>& types() const { return types_; }

 private:
  void add(const google::protobuf::Descriptor* type);
  bool needs_check(const google::protobuf::Descriptor* type,
                   std::vector<const google::protobuf::Descriptor*>* ancestors) const;
  void fill(const google::protobuf::Descriptor* type, MessageRules* out) const;

  absl::flat_hash_map<const google::protobuf::Descriptor*, std::unique_ptr<MessageRules>> rules_;
  std::vector<const google::protobuf::Descriptor*> types_;
  bool rejects_unknown_;
};

}  // namespace vordb
