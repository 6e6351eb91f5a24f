// Builds the client's reply to a read from the entries of a key.
#include "core/coordinator/coordinator.h"
#include "core/crdt/counter.h"
#include "core/crdt/key_state.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"

namespace vordb::coordinator {

namespace {

using ReplyKind = ClientReply::Kind;

ClientReply register_reply(const KeyState& state, uint64_t now_ms) {
  ClientReply reply;
  reply.kind = ReplyKind::kNotFound;
  const crdt::Entry* entry = state.find(crdt::kRegisterSubkey);
  const crdt::Payload* payload = entry ? crdt::register_read(*entry, now_ms) : nullptr;
  if (!payload) return reply;
  reply.kind = ReplyKind::kValue;
  reply.value = payload->value;
  reply.expires_at_ms = payload->expires_at_ms;
  reply.timestamp_ms = payload->hlc.ms();
  return reply;
}

ClientReply counter_reply(const KeyState& state, bool expired) {
  ClientReply reply;
  reply.kind = ReplyKind::kNotFound;
  if (expired) return reply;
  crdt::CounterSum sum;
  for (const KeyEntry& e : state.entries) {
    crdt::EntryKind kind;
    if (!crdt::parse_kind(e.subkey, &kind) || kind != crdt::EntryKind::kCounter) continue;
    sum.add(*e.entry);
    if (crdt::is_counter_present(*e.entry)) reply.kind = ReplyKind::kCounter;
  }
  reply.counter = sum.saturated_value();
  reply.saturated = !sum.fits_int64();
  return reply;
}

// Returns the members in byte order. If the set continues after this page, `next` is the element at
// which `limit` truncated the reply, or else the last subkey that the replicas read (`end`).
ClientReply members_reply(const KeyState& state, bool expired, uint32_t limit, bool more,
                          std::string_view end) {
  ClientReply reply;
  reply.kind = ReplyKind::kNotFound;
  if (expired) return reply;
  std::string_view last;
  bool truncated = false;
  for (const KeyEntry& e : state.entries) {
    crdt::EntryKind kind;
    if (!crdt::parse_kind(e.subkey, &kind) || kind != crdt::EntryKind::kElement) continue;
    if (limit != 0 && reply.items.size() == limit) {
      truncated = true;
      break;
    }
    last = crdt::element_of(e.subkey);
    if (crdt::is_element_present(*e.entry)) reply.items.emplace_back(last);
  }
  crdt::EntryKind end_kind;
  if (!truncated && crdt::parse_kind(end, &end_kind) && end_kind == crdt::EntryKind::kElement) {
    last = crdt::element_of(end);
  }
  if (truncated || more) reply.next = last;
  if (!reply.items.empty() || truncated || more) reply.kind = ReplyKind::kMembers;
  return reply;
}

ClientReply contains_reply(const KeyState& state, bool expired) {
  ClientReply reply;
  reply.kind = ReplyKind::kContains;
  for (const KeyEntry& e : state.entries) {
    crdt::EntryKind kind;
    if (!crdt::parse_kind(e.subkey, &kind) || kind != crdt::EntryKind::kElement) continue;
    reply.contains = reply.contains || (!expired && crdt::is_element_present(*e.entry));
  }
  return reply;
}

}  // namespace

ClientReply Coordinator::to_reply(Operation operation, const KeyState& state, uint64_t now_ms,
                                  uint32_t limit, bool more, std::string_view last) {
  const crdt::Entry* meta = state.find(crdt::meta_subkey());
  const bool expired = meta && crdt::is_expired_at(*meta, now_ms);
  if (operation == Operation::kSetContains) return contains_reply(state, expired);
  if (operation != Operation::kSetMembers && operation != Operation::kCounterValue)
    return register_reply(state, now_ms);
  ClientReply reply = operation == Operation::kSetMembers
                          ? members_reply(state, expired, limit, more, last)
                          : counter_reply(state, expired);
  if (meta && reply.kind != ReplyKind::kNotFound) reply.expires_at_ms = crdt::meta_expiry_ms(*meta);
  return reply;
}

}  // namespace vordb::coordinator
