#include "core/vnode/testing/vnode_harness.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/assert.h"
#include "core/cluster/config/ring.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/storage/causal_token.h"
#include "core/storage/codec.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/storage/record_keys.h"
#include "core/types/redis/data/key_layout.h"
#include "core/types/redis/data/summary.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "core/vnode/state/stored_vnode.h"
#include "core/vnode/testing/vnode_harness_node.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::sim {

namespace {

constexpr Family kDataFamily = 1;  // the only column family besides that of the metadata

// Formats each replica as node.incarnation.generation (without its 16 random bits), followed by the
// end of its gap-free prefix of dots and by the dots beyond it.
std::string to_text(const crdt::VnodeClock& clock) {
  std::string text = "{";
  for (const auto& r : clock.replicas()) {
    text += " n" + std::to_string(r.id.node) + "." + std::to_string(r.id.incarnation) + "." +
            std::to_string(r.id.generation >> 16) + ":" + std::to_string(r.base);
    for (const auto& [first, last] : r.ranges) {
      for (uint64_t counter = first; counter <= last; ++counter)
        text += "+" + std::to_string(counter);
    }
  }
  return text + " }";
}

// Formats the record key of an entry.
std::string to_text(const std::string& record_key) {
  vnode::EntryName name;
  if (!vnode::parse_entry_name(std::string_view(record_key).substr(vnode::kTablePrefixBytes),
                               &name))
    return "an invalid entry name";
  return "bucket " + std::to_string(name.bucket) + " key " + std::string(name.key) + " subkey " +
         std::string(name.subkey);
}

vnode::StoredVnode stored(MemoryDisk& disk) {
  const ReadResult found = disk.read_at_start(vnode::stored_vnode_request(kPlacement));
  vnode::StoredVnode stored;
  VORDB_ASSERT(vnode::decode_stored_vnode(kPlacement, found.records, &stored).ok(),
               "corrupt vnode state record");
  return stored;
}

}  // namespace

VnodeHarness::VnodeHarness(NodeNumber nodes, size_t cache_bytes, const Knobs& knobs)
    : knobs_(knobs), cache_bytes_(cache_bytes) {
  options_.ring_size = 1;
  options_.column_families = 1;
  Member first;
  first.node = 1;
  first.node_id = "n1";
  configuration_ = initial_configuration(std::string(16, 'c'), 1, {first}, BucketConfig{});
  // A bucket's ID is the configuration epoch of its creation, so the epoch must not be lower.
  configuration_.epoch = kTtlCounter;
  const BucketType types[] = {BucketType::kLww, BucketType::kOrswot, BucketType::kPnCounter};
  for (int i = 0; i < 3; ++i) {
    BucketConfig config;
    config.name = std::string("ttl") + char('0' + i);
    config.type = types[i];
    config.ttl_seconds = kTtlMs / 1000;
    configuration_.add_bucket(Bucket{kTtlRegister + BucketId(i), config});
  }
  for (NodeNumber n = 2; n <= nodes; ++n) {
    Member member;
    member.node = n;
    member.node_id = "n" + std::to_string(n);
    member.admission_epoch = kFirstEpoch;
    configuration_.members.push_back(member);
    configuration_.partitions[0].sites[0].owners.push_back(n);
  }
  for (NodeNumber n = 1; n <= nodes; ++n) {
    nodes_.push_back(std::make_unique<Node>(n, packets, knobs_));
    nodes_.back()->configuration = configuration_;
    start(*nodes_.back());
  }
}

VnodeHarness::~VnodeHarness() = default;

VnodeHarness::Node& VnodeHarness::at(NodeNumber node) { return *nodes_.at(node - 1); }
vnode::Vnode& VnodeHarness::vnode(NodeNumber node) { return *at(node).vnode; }
MemoryDisk& VnodeHarness::disk(NodeNumber node) { return at(node).disk; }

void VnodeHarness::start(Node& node) {
  ++node.boot;
  node.cache = KeyCache(cache_bytes_);
  node.outbox.clear();
  node.vnodes_to_flush.clear();
  node.journal = {};
  VORDB_ASSERT(vnode::replay_journals(node.disk, options_.column_families).ok(), "corrupt journal");
  vnode::VnodeInit init;
  init.node = node.number;
  init.incarnation = node.incarnation;
  init.generation = crdt::make_generation(node.boot, /*creation=*/0, node.random.next());
  Hlc hlc_bound;
  const ReadResult rows = node.disk.read_at_start(vnode::read_hlc_upper_bounds());
  VORDB_ASSERT(vnode::decode_hlc_upper_bounds(rows.records, &hlc_bound).ok(),
               "corrupt HLC upper bound record");
  node.hlc_upper_bound = vnode::HlcUpperBound(hlc_bound);
  init.hlc_floor = hlc_bound;
  node.vnode.emplace(kPlacement, init, node.configuration);
  node.incoming_snapshots = 0;
  node.metrics = {};
  vnode::Turn turn = node.turn(options_);
  if (const vnode::StoredVnode found = stored(node.disk); found.exists) {
    VORDB_ASSERT(node.vnode->recover(found, turn).ok(), "vnode recovery failed");
  }
  // Erases the data of dropped buckets if a crash interrupted that.
  node.vnode->on_configuration_change(turn);
}

void VnodeHarness::collect_replies(Node& node) {
  for (Envelope& envelope : node.outbox) {
    if (auto* reply = std::get_if<KeyMutationReply>(&envelope.message)) {
      progress_reports += reply->is_in_progress;
      if (!reply->error) ack_timestamps_[reply->op] = reply->timestamp_ms;
      last_mutation_reply = std::move(*reply);
    } else if (auto* ack = std::get_if<KeyAck>(&envelope.message)) {
      if (!ack->is_rejected) replica_acks_.insert({ack->op, node.number});
    } else if (auto* read = std::get_if<KeyReadReply>(&envelope.message)) {
      responses_[read->op] = {read->error ? nullptr : read->state, read->context};
    } else if (auto* list = std::get_if<KeyListReply>(&envelope.message)) {
      last_listing = std::move(*list);
    }
  }
  node.outbox.clear();
}

void VnodeHarness::flush(NodeNumber node) {
  at(node).vnodes_to_flush.clear();
  step(node, [](vnode::Vnode& v, vnode::Turn& turn) { v.flush(turn); });
}

void VnodeHarness::checkpoint(NodeNumber node) {
  step(node, [](vnode::Vnode& v, vnode::Turn& turn) {
    v.checkpoint(turn);
    turn.journal.checkpoint();
    v.request_flush(turn);
  });
  flush(node);
}

void VnodeHarness::make_one_durable(NodeNumber node) {
  if (at(node).disk.pending_batches() == 0) return;
  step(node,
       [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(at(node).disk.make_durable(), turn); });
}

void VnodeHarness::complete_reads(NodeNumber node) {
  for (DiskEvent& event : at(node).disk.take_reads()) deliver_disk_event(node, std::move(event));
}

void VnodeHarness::deliver_disk_event(NodeNumber node, DiskEvent event) {
  step(node, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(std::move(event), turn); });
}

void VnodeHarness::run_until_idle(NodeNumber node) {
  Node& n = at(node);
  for (;;) {
    flush(node);
    complete_reads(node);
    if (n.disk.pending_batches() == 0 && n.vnode->is_idle()) return;
    while (n.disk.pending_batches() > 0) make_one_durable(node);
  }
}

void VnodeHarness::restart(NodeNumber node) {
  at(node).disk.crash();
  start(at(node));
}

void VnodeHarness::wipe(NodeNumber node, bool notify_others) {
  at(node).disk.wipe();
  // Model a new member replacing the lost one: the partition version changes, which invalidates
  // earlier announcements.
  Partition& partition = configuration_.partitions[0];
  partition.partition_version = at(node).incarnation = ++configuration_.epoch;
  // The first owner deduplicates idempotency keys (D17), and has lost their results.
  if (partition.sites[0].owners.front() == node)
    partition.sites[0].idempotency_owner_since = partition.partition_version;
  at(node).configuration = configuration_;
  start(at(node));
  if (!notify_others) return;
  for (const auto& other : nodes_) {
    if (other->number != node) apply_configuration(other->number);
  }
}

void VnodeHarness::restore(NodeNumber node, const MemoryDisk::Records& backup) {
  at(node).disk.wipe();
  at(node).disk.records() = backup;
  if (const vnode::StoredVnode found = stored(at(node).disk); found.exists) {
    at(node).incarnation = found.record.self().incarnation();
  }
  start(at(node));
  tick(node);
  run_until_idle(node);
  wipe(node);
}

BucketId VnodeHarness::create_bucket(BucketType type, uint64_t ttl_seconds, uint8_t quorum) {
  const BucketId id = ++configuration_.epoch;
  BucketConfig config;
  config.name = "bucket" + std::to_string(id);
  config.type = type;
  config.ttl_seconds = ttl_seconds;
  config.write_quorum = config.read_quorum = quorum;
  configuration_.add_bucket(Bucket{id, config});
  return id;
}

void VnodeHarness::drop_bucket(BucketId bucket) {
  ++configuration_.epoch;
  configuration_.bucket_names.erase(configuration_.buckets.at(bucket).config.name);
  configuration_.buckets.erase(bucket);
}

void VnodeHarness::set_idempotency_owner(NodeNumber node) {
  Partition& partition = configuration_.partitions[0];
  std::erase(partition.sites[0].owners, node);
  partition.sites[0].owners.insert(partition.sites[0].owners.begin(), node);
  partition.partition_version = partition.sites[0].idempotency_owner_since = ++configuration_.epoch;
}

void VnodeHarness::start_draining(NodeNumber node) {
  Partition& partition = configuration_.partitions[0];
  std::erase(partition.sites[0].owners, node);
  partition.draining_owners.push_back(node);
  partition.partition_version = ++configuration_.epoch;
}

void VnodeHarness::restore_owner(NodeNumber node) {
  Partition& partition = configuration_.partitions[0];
  std::erase(partition.draining_owners, node);
  partition.sites[0].owners.push_back(node);
  partition.partition_version = ++configuration_.epoch;
}

void VnodeHarness::remove_member(NodeNumber node) {
  start_draining(node);
  std::erase(configuration_.partitions[0].draining_owners, node);
  std::erase_if(configuration_.members, [&](const Member& m) { return m.node == node; });
}

void VnodeHarness::apply_configuration(NodeNumber node) {
  at(node).configuration = configuration_;
  step(node, [](vnode::Vnode& v, vnode::Turn& turn) { v.on_configuration_change(turn); });
}

pb::PeerMessage parse_packet(const VnodeHarness::Packet& packet) {
  pb::PeerMessage message;
  VORDB_ASSERT(message.ParseFromString(packet.bytes), "packet does not parse");
  return message;
}

void VnodeHarness::deliver(size_t index) {
  const Packet packet = packets.at(index);
  packets.erase(packets.begin() + std::ptrdiff_t(index));
  const pb::PeerMessage message = parse_packet(packet);
  step(packet.to, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(message, turn); });
}

void VnodeHarness::deliver_copy(size_t index) {
  packets.push_back(packets.at(index));
  deliver(index);
}

void VnodeHarness::drop_packets_to(NodeNumber node) {
  std::erase_if(packets, [node](const Packet& packet) { return packet.to == node; });
}

void VnodeHarness::drop_data_to(NodeNumber node) {
  std::erase_if(packets, [node](const Packet& packet) {
    return packet.to == node && !parse_packet(packet).has_announcement();
  });
}

void VnodeHarness::drop_packets_from(NodeNumber node, size_t keep_count) {
  for (size_t i = packets.size(); i-- > 0;) {
    if (packets[i].from != node) continue;
    if (keep_count > 0) {
      --keep_count;
    } else {
      packets.erase(packets.begin() + std::ptrdiff_t(i));
    }
  }
}

void VnodeHarness::deliver_all_except_to(NodeNumber isolated_node) {
  for (drop_packets_to(isolated_node); !packets.empty(); drop_packets_to(isolated_node)) {
    const NodeNumber to = packets[0].to;
    deliver(0);
    run_until_idle(to);
  }
}

void VnodeHarness::deliver_filtered(const PacketFilter& filter) {
  while (!packets.empty()) {
    const NodeNumber to = packets[0].to;
    if (!filter(packets[0], parse_packet(packets[0]))) {
      packets.erase(packets.begin());
      continue;
    }
    deliver(0);
    run_until_idle(to);
  }
}

void VnodeHarness::run_rounds(int rounds, const PacketFilter& filter) {
  for (int round = 0; round < rounds; ++round) {
    advance_time(1000);
    for (const auto& node : nodes_) {
      poll(node->number);
      tick(node->number);
      run_until_idle(node->number);
    }
    deliver_filtered(filter);
  }
}

void VnodeHarness::advance_time(uint64_t ms) {
  for (auto& node : nodes_) {
    node->clock.now_ms += ms;
    node->clock.steady_ms += ms;
    latest_ms_ = std::max(latest_ms_, node->clock.now_ms);
  }
}

void VnodeHarness::skew_wall_clock(NodeNumber node, int64_t ms) {
  at(node).clock.now_ms = uint64_t(int64_t(at(node).clock.now_ms) + ms);
  latest_ms_ = std::max(latest_ms_, at(node).clock.now_ms);
}

void VnodeHarness::set_cpu_step(NodeNumber node, uint64_t us) { at(node).clock.cpu_step_us = us; }

void VnodeHarness::align_clocks() {
  for (const auto& node : nodes_) {
    latest_ms_ = std::max({latest_ms_, node->clock.now_ms, node->vnode->highest_hlc().ms() + 1});
  }
  for (const auto& node : nodes_) node->clock.now_ms = latest_ms_;
}

void VnodeHarness::suspect(NodeNumber node, std::vector<NodeNumber> peers) {
  at(node).suspected_peers = std::move(peers);
}

void VnodeHarness::tick(NodeNumber node) {
  // There is no shard to send digests, so always send a full announcement.
  step(node, [](vnode::Vnode& v, vnode::Turn& turn) {
    v.tick(turn);
    v.announce_to_all(turn);
  });
}

void VnodeHarness::sweep(NodeNumber node) {
  step(node, [](vnode::Vnode& v, vnode::Turn& turn) { v.sweep(turn); });
}

void VnodeHarness::poll(NodeNumber node) {
  step(node, [](vnode::Vnode& v, vnode::Turn& turn) { v.poll(turn); });
}

void VnodeHarness::scrub(NodeNumber node, NodeNumber trusted_node) {
  step(node, [&](vnode::Vnode& v, vnode::Turn& turn) { v.scrub(trusted_node, turn); });
  if (vnode(node).state().journaled.is_spilling()) run_until_idle(node);
}

void VnodeHarness::sweep_all() {
  for (const auto& node : nodes_) {
    sweep(node->number);
    run_until_idle(node->number);
  }
}

void VnodeHarness::quiesce(int rounds) {
  for (int round = 0; round < rounds; ++round) {
    advance_time(1000);
    for (const auto& node : nodes_) {
      poll(node->number);
      tick(node->number);
      run_until_idle(node->number);
      tick(node->number);
      run_until_idle(node->number);
    }
    deliver_all();
  }
}

size_t VnodeHarness::records(NodeNumber node, vnode::Table table) {
  const std::string begin = vnode::table_begin(kPlacement, table);
  const std::string end = vnode::table_end(kPlacement, table);
  const auto& records = at(node).disk.records();
  return size_t(std::distance(records.lower_bound({kDataFamily, begin}),
                              records.lower_bound({kDataFamily, end})));
}

size_t VnodeHarness::entry_count(NodeNumber node) { return records(node, vnode::Table::kEntries); }
size_t VnodeHarness::logged_dot_count(NodeNumber node) {
  const vnode::JournaledDots& journaled = vnode(node).state().journaled;
  return records(node, vnode::Table::kDots) + journaled.records().size();
}

size_t VnodeHarness::bucket_entry_count(NodeNumber node, BucketId bucket) {
  const std::string begin = vnode::table_begin(kPlacement, vnode::Table::kEntries);
  const auto& records = at(node).disk.records();
  return size_t(
      std::distance(records.lower_bound({kDataFamily, begin + vnode::bucket_begin(bucket)}),
                    records.lower_bound({kDataFamily, begin + vnode::bucket_end(bucket)})));
}

bool VnodeHarness::is_retired_at(NodeNumber node, const crdt::ReplicaId& replica) {
  return vnode::decode_status(stored(at(node).disk).record).fence.is_retired(replica);
}

const vnode::ScrubStats& VnodeHarness::scrub_stats(NodeNumber node) {
  return at(node).metrics.scrub;
}

uint64_t VnodeHarness::snapshots_received(NodeNumber node) {
  return at(node).metrics.replication.received_snapshots;
}

uint64_t VnodeHarness::violations(NodeNumber node) { return at(node).telemetry.violations; }

std::string VnodeHarness::divergence() {
  const std::string begin = vnode::table_begin(kPlacement, vnode::Table::kEntries);
  const std::string end = vnode::table_end(kPlacement, vnode::Table::kEntries);
  const MemoryDisk::Records& first = at(1).disk.records();
  for (const auto& node : nodes_) {
    const std::string label = "node " + std::to_string(node->number);
    const crdt::VnodeClock& clock = node->vnode->durable_clock();
    const crdt::VnodeClock& first_clock = nodes_[0]->vnode->durable_clock();
    if (!(clock == first_clock)) {
      return label + " has clock " + to_text(clock) + ", node 1 has " + to_text(first_clock);
    }
    const MemoryDisk::Records& other = node->disk.records();
    const auto first_end = first.lower_bound({kDataFamily, end});
    const auto other_end = other.lower_bound({kDataFamily, end});
    const auto [expected, actual] = std::mismatch(
        first.lower_bound({kDataFamily, begin}), first_end, other.lower_bound({kDataFamily, begin}),
        other_end, [](const auto& a, const auto& b) {
          return a.first == b.first && are_replicas_equal(a.first.second, a.second, b.second);
        });
    if (expected == first_end && actual == other_end) continue;
    const bool actual_first =
        expected == first_end || (actual != other_end && actual->first < expected->first);
    return label + ": entries differ from node 1, first at " +
           to_text(actual_first ? actual->first.second : expected->first.second);
  }
  return {};
}

// ---- clients

OpId VnodeHarness::mutate(NodeNumber node, KeyMutation mutation) {
  if (mutation.timeout_ms == 0) mutation.timeout_ms = mutation_timeout_ms;
  if (mutation.op == 0) mutation.op = next_op_++;
  mutation.partition_version = configuration_.partitions[0].partition_version;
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
  m.causal_context = std::move(causal_token);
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
  m.causal_context = std::move(causal_token);
  m.key = key;
  m.elements = std::move(elements);
  return mutate(node, std::move(m));
}

OpId VnodeHarness::increment(NodeNumber node, const std::string& key, int64_t amount,
                             BucketId bucket) {
  KeyMutation m;
  m.bucket = bucket;
  m.operation = amount < 0 ? Operation::kCounterDecrement : Operation::kCounterIncrement;
  m.key = key;
  m.amount = uint64_t(amount < 0 ? -amount : amount);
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

static KeyMutation idempotent_increment(const std::string& key, const std::string& token) {
  KeyMutation m;
  m.bucket = kDefaultCounter;
  m.operation = Operation::kCounterIncrement;
  m.key = key;
  m.amount = 1;
  m.request_token = token;
  return m;
}

OpId VnodeHarness::increment_idempotent(NodeNumber node, const std::string& key,
                                        const std::string& token) {
  return mutate(node, idempotent_increment(key, token));
}

void VnodeHarness::resend_increment(NodeNumber node, const std::string& key,
                                    const std::string& token) {
  KeyMutation m = idempotent_increment(key, token);
  m.from = 2;
  m.op = OpId{1} << 40;  // far above the IDs from `next_op_`
  mutate(node, std::move(m));
}

OpId VnodeHarness::redis_write(NodeNumber node, BucketId bucket, std::string_view commands,
                               std::string_view key) {
  KeyMutation m;
  m.bucket = bucket;
  m.operation = Operation::kRedisWrite;
  m.key = redis::stored_key(key);
  m.value = encode_inline_commands(commands);
  return mutate(node, std::move(m));
}

KeyState VnodeHarness::redis_entries(NodeNumber node, BucketId bucket) {
  const std::string prefix = vnode::record_key(kPlacement, vnode::Table::kEntries,
                                               vnode::key_begin(bucket, redis::stored_key("k")));
  const MemoryDisk::Records& records = std::as_const(at(node).disk).records();
  KeyState state;
  for (auto it = records.lower_bound({kDataFamily, prefix});
       it != records.end() && it->first.second.starts_with(prefix); ++it) {
    auto entry = std::make_shared<crdt::Entry>();
    VORDB_ASSERT(decode_entry(it->first.second, it->second, entry.get()).ok(), "corrupt entry");
    state.entries.push_back({it->first.second.substr(prefix.size()), std::move(entry)});
  }
  return state;
}

uint64_t VnodeHarness::now_ms(NodeNumber node) {
  return std::max(at(node).clock.wall_ms(), vnode(node).highest_hlc().ms());
}

uint64_t VnodeHarness::ack_timestamp(OpId op) const {
  const auto it = ack_timestamps_.find(op);
  return it == ack_timestamps_.end() ? 0 : it->second;
}

OpId VnodeHarness::begin_read(NodeNumber node, const std::string& key, BucketId bucket) {
  KeyRead read;
  read.op = next_op_++;
  read.partition_version = configuration_.partitions[0].partition_version;
  read.placement = kPlacement;
  read.bucket = bucket;
  read.key = key;
  read.key_hash = cluster::ring_hash(bucket, key);
  const OpId op = read.op;
  step(node, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(std::move(read), turn); });
  return op;
}

void VnodeHarness::begin_push(NodeNumber from, NodeNumber to, const std::string& key,
                              BucketId bucket, const std::string& subkey) {
  KeyPush push;
  push.op = next_op_++;
  push.partition_version = configuration_.partitions[0].partition_version;
  push.placement = kPlacement;
  push.bucket = bucket;
  push.key = key;
  push.subkeys = {subkey};
  push.targets = {to};
  step(from, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(std::move(push), turn); });
}

// Reads the durable state synchronously, even if the disk is set to delay or fail reads.
VnodeHarness::ReadResponse VnodeHarness::read(NodeNumber node, const std::string& key,
                                              BucketId bucket) {
  MemoryDisk& disk = at(node).disk;
  const bool was_async = std::exchange(disk.async_reads, false);
  const uint32_t fail = std::exchange(disk.reads_to_fail, 0);
  const OpId op = begin_read(node, key, bucket);
  disk.async_reads = was_async;
  disk.reads_to_fail = fail;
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
  return meta && crdt::is_expired_at(*meta, at(node).clock.now_ms);
}

std::vector<std::string> VnodeHarness::live_elements(NodeNumber node, const std::string& key,
                                                     BucketId bucket) {
  const auto state = read(node, key, bucket).state;
  std::vector<std::string> found;
  if (!state) return found;
  for (const KeyEntry& e : state->entries) {
    crdt::EntryKind kind;
    crdt::parse_kind(e.subkey, &kind);
    if (kind == crdt::EntryKind::kElement && crdt::is_element_present(*e.entry)) {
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
  if (meta && crdt::is_expired_at(*meta, at(node).clock.now_ms)) return 0;
  for (const KeyEntry& e : state->entries) {
    if (e.subkey != crdt::meta_subkey()) sum.add(*e.entry);
  }
  return sum.saturated_value();
}

OpId VnodeHarness::begin_listing(NodeNumber node, uint32_t limit, BucketId bucket) {
  KeyList list;
  list.op = next_op_++;
  list.placement = kPlacement;
  list.bucket = bucket;
  list.limit = limit;
  list.now_ms = at(node).clock.now_ms;
  const OpId op = list.op;
  step(node, [&](vnode::Vnode& v, vnode::Turn& turn) { v.step(std::move(list), turn); });
  return op;
}

std::optional<std::vector<std::string>> VnodeHarness::keys(NodeNumber node, BucketId bucket) {
  const OpId op = begin_listing(node, UINT32_MAX, bucket);
  VORDB_ASSERT(last_listing.op == op, "the listing waits for the disk");
  return last_listing.error ? std::nullopt : std::optional(last_listing.keys);
}

VnodeHarness::TokenPtr VnodeHarness::causal_token(NodeNumber node, const std::string& key,
                                                  BucketId bucket) {
  const ReadResponse response = read(node, key, bucket);
  if (!response.state || response.context.empty()) return nullptr;
  const auto decoded = decode_token(response.context);
  VORDB_ASSERT(decoded.ok(), "read returned an invalid causal token");
  return std::make_shared<const CausalToken>(*decoded);
}

// Builds the message directly from the sender's records: all logged dots of the key, and all its
// entries. An entry that a dot has removed is sent as an empty one.
void VnodeHarness::repair(NodeNumber from, NodeNumber to, const std::string& key, BucketId bucket) {
  pb::PeerMessage message;
  const PlacementId placement = vnode(from).id();
  message.set_partition(placement.partition);
  message.set_replication_n(placement.n);
  message.set_from_node(from);
  to_pb(vnode(from).self(), message.mutable_from_replica());
  pb::Updates* updates = message.mutable_gossip();
  to_pb(vnode(from).durable_clock().base(), updates->mutable_base());
  updates->set_hlc(vnode(from).highest_hlc().word);
  pb::KeyUpdate* update = updates->add_keys();
  update->set_bucket_id(bucket);
  update->set_key(key);
  std::set<std::string> subkeys;
  const std::string dots = vnode::table_begin(placement, vnode::Table::kDots);
  std::map<crdt::Dot, pb::DotRecord> log;
  for (const auto& [name, value] : disk(from).records()) {
    crdt::Dot dot;
    if (name.second.substr(0, dots.size()) != dots) continue;
    VORDB_ASSERT(vnode::parse_dot_name(name.second.substr(dots.size()), &dot),
                 "invalid dot log key");
    VORDB_ASSERT(decode_record(name.second, value, &log[dot]).ok(), "corrupt dot log record");
  }
  for (const vnode::JournaledDots::Record& record : vnode(from).state().journaled.records()) {
    if (vnode(from).durable_clock().contains(record.dot))
      log[record.dot].ParseFromString(record.encoded);
  }
  for (const auto& [dot, record] : log) {
    if (record.bucket_id() != bucket || record.key() != key) continue;
    pb::LoggedDot* logged = update->add_dots();
    to_pb(dot, logged->mutable_dot());
    *logged->mutable_subkeys() = record.subkeys();
    subkeys.insert(record.subkeys().begin(), record.subkeys().end());
  }
  const auto state = read(from, key, bucket).state;
  if (!state) return;  // the sender has dropped the bucket or does not have it yet
  for (const KeyEntry& e : state->entries) subkeys.insert(e.subkey);
  for (const std::string& subkey : subkeys) {
    const crdt::Entry* entry = state->find(subkey);
    pb::KeyEntry* out = update->add_entries();
    out->set_subkey(subkey);
    to_pb(entry ? *entry : crdt::Entry{}, out->mutable_entry());
  }
  packets.push_back({from, to, message.SerializeAsString()});
}

}  // namespace vordb::sim
