#include "sim/machine/digest.h"

#include <string_view>
#include <type_traits>

#include "sim/machine/trace.h"

namespace vordb::sim {

namespace {

class Mixer {
 public:
  void add(uint64_t word) { hash_ = (hash_ ^ word) * 0x9fb21c651e98df25u + (hash_ >> 29); }
  void add(std::string_view bytes) { add(sim::digest_of(bytes)); }
  uint64_t result() const { return hash_; }

 private:
  uint64_t hash_ = 0x243f6a8885a308d3u;
};

void add(Mixer& mixer, const KeyMutation& m) {
  mixer.add(m.op);
  mixer.add(m.bucket);
  mixer.add(uint64_t(m.operation));
  mixer.add(m.key);
  mixer.add(m.value);
  for (const std::string& element : m.elements) mixer.add(element);
  mixer.add(m.amount);
  mixer.add(m.request_token);
}

void add(Mixer& mixer, const KeyRead& m) {
  mixer.add(m.op);
  mixer.add(m.bucket);
  mixer.add(m.key);
  mixer.add(m.after.has_value());
  if (m.after) mixer.add(*m.after);
  mixer.add(m.limit);
}

void add(Mixer& mixer, const KeyList& m) {
  mixer.add(m.op);
  mixer.add(m.bucket);
  mixer.add(m.after);
  mixer.add(m.limit);
}

void add(Mixer& mixer, const KeyPush& m) {
  mixer.add(m.op);
  mixer.add(m.bucket);
  mixer.add(m.key);
  for (const std::string& subkey : m.subkeys) mixer.add(subkey);
  mixer.add(m.dot.counter);
  for (const NodeNumber target : m.targets) mixer.add(target);
}

void add(Mixer& mixer, const KeyAck& m) {
  mixer.add(m.op);
  mixer.add(uint64_t{m.node} << 32 | m.source);
  mixer.add(m.is_rejected);
}

void add(Mixer& mixer, const Observation& m) {
  mixer.add(m.op);
  mixer.add(m.key_hash);
}

void add(Mixer& mixer, const BucketChange& m) {
  mixer.add(m.op);
  mixer.add(uint64_t(m.kind));
  mixer.add(m.config.name);
}

void add(Mixer& mixer, const KeyMutationReply& m) {
  mixer.add(m.op);
  mixer.add(m.error.has_value() ? uint64_t(m.error->code) + 1 : 0);
  mixer.add(m.timestamp_ms);
  mixer.add(m.context);
  mixer.add(m.has_version_changed);
}

void add(Mixer& mixer, const KeyReadReply& m) {
  mixer.add(m.op);
  mixer.add(m.error.has_value() ? uint64_t(m.error->code) + 1 : 0);
  mixer.add(m.more);
  mixer.add(m.context);
}

void add(Mixer& mixer, const KeyListReply& m) {
  mixer.add(m.op);
  for (const std::string& key : m.keys) mixer.add(key);
  mixer.add(m.more);
}

void add(Mixer& mixer, const BucketChangeReply& m) {
  mixer.add(m.op);
  mixer.add(m.error.has_value() ? uint64_t(m.error->code) + 1 : 0);
}

void add(Mixer& mixer, const PeerHealth& m) {
  for (const NodeNumber node : m.suspected_nodes) mixer.add(node);
}

void add(Mixer& mixer, const MemberEndpoints& m) {
  for (const auto& [node, found] : m.members) {
    mixer.add(node);
    mixer.add(found.start_id);
    mixer.add(found.address);
  }
}

void add(Mixer& mixer, const ClockStatus& m) { mixer.add(m.is_ahead); }
void add(Mixer& mixer, const NodeRejoined& m) { mixer.add(m.node); }
void add(Mixer& mixer, const ServiceLevelChanged& m) { mixer.add(uint64_t(m.service)); }

void add(Mixer& mixer, const ShardReport& m) {
  mixer.add(m.shard);
  mixer.add(m.epoch);
  mixer.add(m.is_paused);
  for (const ShardReport::CaughtUpVnode& counted : m.caught_up_vnodes)
    mixer.add(uint64_t{counted.placement.n} << 16 | counted.placement.partition);
  for (const uint16_t partition : m.drained_partitions) mixer.add(partition);
  mixer.add(m.has_data);
}

// Only the arrival is hashed: the contents of a configuration affect all later events anyway.
void add(Mixer& mixer, const ConfigurationChosen&) { mixer.add(1); }

void add(Mixer& mixer, const ConfigurationInUse& m) {
  mixer.add(m.shard);
  mixer.add(m.epoch);
}

}  // namespace

uint64_t digest_of(const Message& message) {
  Mixer mixer;
  mixer.add(message.index());
  std::visit([&](const auto& alternative) { add(mixer, alternative); }, message);
  return mixer.result();
}

uint64_t digest_of(const DiskEvent& event) {
  Mixer mixer;
  mixer.add(uint64_t(event.kind));
  mixer.add(event.op);
  mixer.add(uint64_t(event.actor.kind) << 32 | uint64_t{event.actor.placement.n} << 16 |
            event.actor.placement.partition);
  mixer.add(uint64_t(event.result.status.code()));
  for (const vordb::Record& record : event.result.records) {
    mixer.add(record.key);
    mixer.add(record.value);
  }
  return mixer.result();
}

}  // namespace vordb::sim
