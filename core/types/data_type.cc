// The default implementations of DataType's functions.
#include "core/types/data_type.h"

#include <algorithm>

#include "core/cluster/config/ring.h"

namespace vordb::types {

uint16_t DataType::partition_of(std::string_view, uint64_t key_hash, uint32_t ring_size) const {
  return cluster::partition_of(key_hash, ring_size);
}

std::optional<ClientError> DataType::validate(const ClientRequest&) const { return std::nullopt; }

uint64_t DataType::plan_read(const ClientRequest&, Random&, KeyRead&) const { return 0; }

bool DataType::depends_on_state(const KeyMutation&, const Bucket&) const { return true; }

std::vector<std::string> DataType::dependencies(const KeyMutation&, const Bucket&) const {
  return {};
}

bool DataType::adds_data(const KeyMutation& mutation) const {
  return !is_removal(mutation.operation);
}

bool DataType::may_expand(const KeyMutation&) const { return false; }

std::optional<ClientError> DataType::check(const KeyMutation&, const LoadedKey&,
                                           const CheckContext&) const {
  return std::nullopt;
}

LoadPlan DataType::plan_replace(std::vector<std::string> subkeys) const {
  return {.subkeys = std::move(subkeys)};
}

Edit DataType::replace(KeyState& state, Replacements&& entries) const {
  Edit edit;
  for (auto& [subkey, entry] : entries) edit.replace(state, std::string(subkey), std::move(entry));
  return edit;
}

bool DataType::exists(const KeyState&, uint64_t) const { return false; }

std::optional<Hlc> DataType::due_time(std::string_view, const crdt::Entry&) const {
  return std::nullopt;
}

bool DataType::can_drop(const crdt::Entry&, const Stability&) const { return false; }

// can_drop() does not apply to a meta entry, which holds the expiration time of a collection.
bool DataType::may_be_dropped(crdt::EntryKind kind, const crdt::Entry& entry, const KeyState&,
                              Hlc time) const {
  return kind != crdt::EntryKind::kMeta && can_drop(entry, {.local = time, .global = time});
}

std::optional<Hlc> DataType::key_due_time(const KeyState&) const { return std::nullopt; }

LoadPlan DataType::plan_purge(const std::optional<std::string>&) const { return {}; }

Edit DataType::purge(const LoadedKey&, const Stamp&, Hlc) const { return {}; }

Edit DataType::drop_header(KeyState&, const crdt::VnodeClock&, Hlc) const { return {}; }

ClientError replica_behind() {
  return {ErrorCode::kUnavailable, Outcome::kRejected,
          "this replica has not received all writes in the request's context yet", "retry"};
}

// The result is after `hlc`, because garbage collection assumes that all writes of an expired key
// precede its expiry (D12).
uint64_t expiration_ms(const KeyMutation& mutation, const Bucket& bucket, Hlc hlc) {
  if (bucket.config.ttl_seconds == 0) return 0;
  const uint64_t latest_ms = hlc.ms() + bucket.ttl_ms();
  if (mutation.expires_at_ms == 0) return latest_ms;
  return std::clamp<uint64_t>(mutation.expires_at_ms, hlc.ms() + 1, latest_ms);
}

}  // namespace vordb::types
