// Validates untrusted protobuf messages against the field constraints declared in the schema
// (proto/options.proto), and redacts sensitive fields for logs. Both are driven by descriptors, so
// a new message type or a new constraint on a field needs no code change here.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace google::protobuf {
class Descriptor;
class Message;
}  // namespace google::protobuf

namespace vordb {

class ConstraintChecker {
 public:
  // How to treat fields that are not in the schema.
  enum class UnknownFieldPolicy : uint8_t { kAllow, kReject };
  // Builds tables for `roots` and all message types that they contain.
  explicit ConstraintChecker(const std::vector<const google::protobuf::Descriptor*>& roots,
                             UnknownFieldPolicy unknown_fields = UnknownFieldPolicy::kAllow);
  ~ConstraintChecker();
  ConstraintChecker(const ConstraintChecker&) = delete;
  ConstraintChecker& operator=(const ConstraintChecker&) = delete;

  // Returns InvalidArgument for the first field that violates a rule, such as "PutRequest.key: 0
  // bytes, must be 1..65535". The error never contains a field's value. Takes tens of nanoseconds.
  // The message's type must be one of the roots or be contained in one.
  absl::Status check(const google::protobuf::Message& message) const;

  // Formats the message on one line for logs and traces. Sensitive strings are replaced by their
  // length, and sensitive integers are hidden.
  std::string redact(const google::protobuf::Message& message) const;

 private:
  struct Tables;
  std::unique_ptr<Tables> tables_;
};

// Whether the message has an unknown field at any depth, which indicates that a newer version wrote
// it.
bool has_unknown_fields(const google::protobuf::Message& message);

}  // namespace vordb
