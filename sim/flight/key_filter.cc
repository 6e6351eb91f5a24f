#include "sim/flight/key_filter.h"

#include <google/protobuf/descriptor.h>

#include <vector>

#include "core/storage/record_keys.h"

namespace vordb::sim {

using google::protobuf::FieldDescriptor;

bool KeyFilter::matches_call(const recorder::RecordedCall& call) {
  if (const auto* request = std::get_if<ClientRequest>(&call.arguments)) {
    if (is_key(request->key)) clients_.insert(request->client);
    return is_key(request->key);
  }
  if (const auto* envelope = std::get_if<Envelope>(&call.arguments))
    return matches_envelope(*envelope);
  if (const auto* input = std::get_if<recorder::PeerInput>(&call.arguments))
    return matches_message(input->message);
  const auto* event = std::get_if<DiskEvent>(&call.arguments);
  return event != nullptr && disk_operations_.erase({event->actor, event->op}) > 0;
}

// All peer messages call these fields `key` and `op`.
bool KeyFilter::matches_message(const google::protobuf::Message& message, bool is_within_match) {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  bool matches = false;
  OpId op = 0;
  for (const FieldDescriptor* field : fields) {
    if (field->name() == "key") matches = is_key(reflection.GetString(message, field));
    if (field->name() == "op") op = reflection.GetUInt64(message, field);
  }
  is_within_match |= matches;
  if (is_within_match && op != 0) ops_.insert(op);
  matches |= ops_.contains(op);
  for (const FieldDescriptor* field : fields) {
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (!field->is_repeated()) {
      matches |= matches_message(reflection.GetMessage(message, field), is_within_match);
      continue;
    }
    for (int i = 0; i < reflection.FieldSize(message, field); ++i)
      matches |= matches_message(reflection.GetRepeatedMessage(message, field, i), is_within_match);
  }
  return matches;
}

bool KeyFilter::matches_envelope(const Envelope& envelope) {
  return std::visit(
      [&](const auto& message) {
        if constexpr (requires { message.key; }) {
          if (is_key(message.key) && message.op != 0) ops_.insert(message.op);
          return is_key(message.key);
        } else if constexpr (requires { message.op; }) {
          return ops_.contains(message.op);
        } else {
          return false;
        }
      },
      envelope.message);
}

bool KeyFilter::is_record_of_key(std::string_view record_key) const {
  vnode::EntryName name;
  return record_key.size() > vnode::kTablePrefixBytes &&
         vnode::Table(record_key[vnode::kTablePrefixBytes - 1]) == vnode::Table::kEntries &&
         vnode::parse_entry_name(record_key.substr(vnode::kTablePrefixBytes), &name) &&
         is_key(name.key);
}

bool KeyFilter::matches_commit(ActorId actor, OpId op, const Batch& batch) {
  bool matches = false;
  batch.for_each([&](const Batch::Write& write) {
    matches |= write.family != kMetaFamily && is_record_of_key(write.key);
  });
  if (matches) disk_operations_.insert({actor, op});
  return matches;
}

bool KeyFilter::matches_read(ActorId actor, OpId op, const ReadRequest& request, bool is_pending) {
  const bool matches = request.family != kMetaFamily && is_record_of_key(request.begin);
  if (matches && is_pending) disk_operations_.insert({actor, op});
  return matches;
}

}  // namespace vordb::sim
