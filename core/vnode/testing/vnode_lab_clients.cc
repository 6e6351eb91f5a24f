// The client operations of VnodeHarness.
#include <utility>

#include "core/cluster/ring.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/storage/causal_token.h"
#include "core/storage/codec.h"
#include "core/vnode/testing/vnode_lab_node.h"

namespace vordb::sim {

OpId VnodeHarness::mutate(NodeNumber node, KeyMutation mutation) {
  mutation.op = next_op_++;
  mutation.pv = configuration_.partitions[0].pv;
  mutation.wants_acks = true;
  mutation.placement = kPlacement;
  mutation.key_hash = cluster::ring_hash(mutation.bucket, mutation.key);
  const OpId op = mutation.op;
  step(node, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(std::move(mutation), turn); });
  return op;
}

OpId VnodeHarness::put(NodeNumber node, const std::string& key, const std::string& value,
                       BucketId bucket) {
  KeyMutation m;
  m.bucket = bucket;
  m.operation = Operation::kPut;
  m.key = key;
  m.value = value;
  return mutate(node, std::move(m));
}

OpId VnodeHarness::erase(NodeNumber node, const std::string& key, BucketId bucket,
                         TokenPtr causal_token) {
  KeyMutation m;
  m.bucket = bucket;
  m.operation = Operation::kDelete;
  m.seen = std::move(causal_token);
  m.key = key;
  return mutate(node, std::move(m));
}

OpId VnodeHarness::add(NodeNumber node, const std::string& key, std::vector<std::string> elements,
                       BucketId bucket) {
  KeyMutation m;
  m.bucket = bucket;
  m.operation = Operation::kSetAdd;
  m.key = key;
  m.elements = std::move(elements);
  return mutate(node, std::move(m));
}

OpId VnodeHarness::remove(NodeNumber node, const std::string& key,
                          std::vector<std::string> elements, BucketId bucket,
                          TokenPtr causal_token) {
  KeyMutation m;
  m.bucket = bucket;
  m.operation = Operation::kSetRemove;
  m.seen = std::move(causal_token);
  m.key = key;
  m.elements = std::move(elements);
  return mutate(node, std::move(m));
}

OpId VnodeHarness::increment(NodeNumber node, const std::string& key, int64_t by, BucketId bucket) {
  KeyMutation m;
  m.bucket = bucket;
  m.operation = by < 0 ? Operation::kCounterDecrement : Operation::kCounterIncrement;
  m.key = key;
  m.amount = uint64_t(by < 0 ? -by : by);
  return mutate(node, std::move(m));
}

OpId VnodeHarness::increment_with_timeout(NodeNumber node, const std::string& key,
                                          uint32_t timeout_ms) {
  KeyMutation m;
  m.bucket = kDefaultCounter;
  m.operation = Operation::kCounterIncrement;
  m.key = key;
  m.amount = 1;
  m.timeout_ms = timeout_ms;
  return mutate(node, std::move(m));
}

OpId VnodeHarness::increment_idempotent(NodeNumber node, const std::string& key,
                                        const std::string& token) {
  KeyMutation m;
  m.bucket = kDefaultCounter;
  m.operation = Operation::kCounterIncrement;
  m.key = key;
  m.amount = 1;
  m.request_token = token;
  return mutate(node, std::move(m));
}

uint64_t VnodeHarness::acknowledged(OpId op) const {
  const auto it = acknowledged_.find(op);
  return it == acknowledged_.end() ? 0 : it->second;
}

OpId VnodeHarness::begin_read(NodeNumber node, const std::string& key, BucketId bucket) {
  KeyRead read;
  read.op = next_op_++;
  read.pv = configuration_.partitions[0].pv;
  read.placement = kPlacement;
  read.bucket = bucket;
  read.key = key;
  read.key_hash = cluster::ring_hash(bucket, key);
  const OpId op = read.op;
  step(node, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(std::move(read), turn); });
  return op;
}

// Reads the durable state synchronously, even if the disk is set to delay or fail reads.
VnodeHarness::ReadResponse VnodeHarness::read(NodeNumber node, const std::string& key,
                                              BucketId bucket) {
  MemoryDisk& disk = at(node).disk;
  const bool was_async = std::exchange(disk.async_reads, false);
  const uint32_t fail = std::exchange(disk.fail_reads, 0);
  const OpId op = begin_read(node, key, bucket);
  disk.async_reads = was_async;
  disk.fail_reads = fail;
  ReadResponse response = std::move(responses_[op]);
  responses_.erase(op);
  return response;
}

std::optional<std::string> VnodeHarness::value(NodeNumber node, const std::string& key,
                                               BucketId bucket) {
  const auto state = read(node, key, bucket).state;
  const crdt::Entry* entry = state ? state->find(crdt::kRegisterSubkey) : nullptr;
  const crdt::Payload* payload =
      entry ? crdt::register_read(*entry, at(node).clock.now_ms) : nullptr;
  return payload ? std::optional(payload->value) : std::nullopt;
}

bool VnodeHarness::is_expired(NodeNumber node, const std::string& key, BucketId bucket) {
  const auto state = read(node, key, bucket).state;
  const crdt::Entry* meta = state ? state->find(crdt::meta_subkey()) : nullptr;
  return meta && crdt::meta_expired(*meta, at(node).clock.now_ms);
}

std::vector<std::string> VnodeHarness::live_elements(NodeNumber node, const std::string& key,
                                                     BucketId bucket) {
  const auto state = read(node, key, bucket).state;
  std::vector<std::string> found;
  if (!state) return found;
  for (const KeyEntry& e : state->entries) {
    crdt::EntryKind kind;
    crdt::parse_kind(e.subkey, &kind);
    if (kind == crdt::EntryKind::kElement && crdt::element_present(*e.entry)) {
      found.emplace_back(crdt::element_of(e.subkey));
    }
  }
  return found;
}

std::vector<std::string> VnodeHarness::members(NodeNumber node, const std::string& key,
                                               BucketId bucket) {
  if (is_expired(node, key, bucket)) return {};
  return live_elements(node, key, bucket);
}

int64_t VnodeHarness::counter_value(NodeNumber node, const std::string& key, BucketId bucket) {
  const auto state = read(node, key, bucket).state;
  crdt::CounterSum sum;
  if (!state) return 0;
  const crdt::Entry* meta = state->find(crdt::meta_subkey());
  if (meta && crdt::meta_expired(*meta, at(node).clock.now_ms)) return 0;
  for (const KeyEntry& e : state->entries) {
    if (e.subkey != crdt::meta_subkey()) sum.add(*e.entry);
  }
  return sum.saturated();
}

std::optional<std::vector<std::string>> VnodeHarness::keys(NodeNumber node, BucketId bucket) {
  KeyList list;
  list.op = next_op_++;
  list.placement = kPlacement;
  list.bucket = bucket;
  list.limit = UINT32_MAX;
  list.now_ms = at(node).clock.now_ms;
  const OpId op = list.op;
  step(node, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(std::move(list), turn); });
  return listings_.extract(op).mapped();
}

VnodeHarness::TokenPtr VnodeHarness::causal_token(NodeNumber node, const std::string& key,
                                                  BucketId bucket) {
  const ReadResponse response = read(node, key, bucket);
  if (!response.state || response.context.empty()) return nullptr;
  const auto decoded = decode_token(response.context);
  VORDB_ASSERT(decoded.ok(), "read returned an invalid causal token");
  return std::make_shared<const CausalToken>(*decoded);
}

}  // namespace vordb::sim
