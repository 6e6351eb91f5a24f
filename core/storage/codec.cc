#include "core/storage/codec.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "absl/container/inlined_vector.h"
#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/base/stack_arena.h"
#include "core/crdt/counter.h"

namespace vordb {

using crdt::Dot;
using crdt::Entry;
using crdt::LiveDot;
using crdt::ReplicaId;
using crdt::VersionVector;
using crdt::VnodeClock;

namespace {

constexpr size_t kChecksumBytes = 8;
constexpr size_t kRecordArenaBytes = 1024;

// Upper bound on the encoded size of a message, excluding strings and repeated fields.
constexpr size_t kSmallMessageBytes = 160;

uint64_t checksum(std::string_view key, std::string_view bytes) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), XXH3_64bits(key.data(), key.size()));
}

std::string with_checksum(std::string_view key, const MessageWriter& message) {
  std::string bytes;
  bytes.reserve(message.output().size() + kChecksumBytes);
  bytes = message.output();
  append_big_endian(bytes, checksum(key, bytes));
  return bytes;
}

template <typename From>
void check_totals(const From& from) {
  VORDB_ASSERT(from.p <= crdt::kMaxCounterTotal && from.n <= crdt::kMaxCounterTotal,
               "a counter total exceeds kMaxCounterTotal");
}

// Sets the totals of a payload or a baseline.
template <typename From, typename To>
void set_totals(const From& from, To* to) {
  check_totals(from);
  to->set_p(uint64_t(from.p));
  to->set_n(uint64_t(from.n));
  to->set_p_high(uint32_t(from.p >> 64));
  to->set_n_high(uint32_t(from.n >> 64));
}

template <typename From, typename To>
void get_totals(const From& from, To* to) {
  to->p = crdt::CounterTotal{from.p_high()} << 64 | from.p();
  to->n = crdt::CounterTotal{from.n_high()} << 64 | from.n();
}

}  // namespace

void to_pb(const ReplicaId& from, pb::ReplicaId* to) {
  to->set_node(from.node);
  to->set_incarnation(from.incarnation);
  to->set_generation(from.generation);
}

ReplicaId from_pb(const pb::ReplicaId& from) {
  return ReplicaId{from.node(), from.incarnation(), from.generation()};
}

void to_pb(const Dot& from, pb::Dot* to) {
  to_pb(from.replica, to->mutable_replica());
  to->set_counter(from.counter);
}

Dot from_pb(const pb::Dot& from) { return Dot{from_pb(from.replica()), from.counter()}; }

void to_pb(const VnodeClock::Replica& from, pb::ReplicaClock* to) {
  to_pb(from.id, to->mutable_replica());
  to->set_base(from.base);
  for (const VnodeClock::Range& range : from.ranges) {
    if (range.first == range.last) {
      to->add_above(range.first);
    } else {
      to->add_ranges(range.first);
      to->add_ranges(range.last);
    }
  }
}

void to_pb(const VnodeClock& from, ReplicaClocks* to) {
  for (const VnodeClock::Replica& r : from.replicas()) to_pb(r, to->Add());
}

void to_pb(const VersionVector& from, ReplicaClocks* to) {
  for (const VersionVector::Component& c : from.components()) {
    pb::ReplicaClock* out = to->Add();
    to_pb(c.replica, out->mutable_replica());
    out->set_base(c.counter);
  }
}

void join_from_pb(const pb::ReplicaClock& from, VnodeClock* to) {
  const ReplicaId id = from_pb(from.replica());
  // No replica can reach such a counter, so the clock is invalid and is ignored.
  if (from.base() > crdt::kMaxDotCounter) return;
  to->raise_base(id, from.base());
  const auto add = [&](uint64_t first, uint64_t last) {
    if (first > 0 && first <= last && last <= crdt::kMaxDotCounter) to->add(id, {first, last});
  };
  for (const uint64_t counter : from.above()) add(counter, counter);
  for (int i = 0; i + 1 < from.ranges_size(); i += 2) add(from.ranges(i), from.ranges(i + 1));
}

VnodeClock clock_from_pb(const ReplicaClocks& from) {
  VnodeClock clock;
  for (const pb::ReplicaClock& r : from) join_from_pb(r, &clock);
  return clock;
}

VersionVector vector_from_pb(const ReplicaClocks& from) {
  VersionVector vector;
  vector.reserve(size_t(from.size()));
  for (const pb::ReplicaClock& r : from) vector.raise(from_pb(r.replica()), r.base());
  return vector;
}

void to_pb(const Entry& from, pb::Entry* to) {
  for (const LiveDot& l : from.live) {
    pb::LiveDot* out = to->add_live();
    to_pb(l.dot, out->mutable_dot());
    out->set_hlc(l.payload.hlc.word);
    out->set_value(l.payload.value);
    out->set_tombstone(l.payload.is_tombstone);
    out->set_expires_at_ms(l.payload.expires_at_ms);
    out->set_counter_epoch(l.payload.counter_epoch);
    out->set_instance(l.payload.instance.word);
    out->set_deleted_at(l.payload.deleted_at.word);
    out->set_added_at(l.payload.added_at.word);
    set_totals(l.payload, out);
  }
  to_pb(from.context, to->mutable_context());
  if (from.baseline != crdt::Baseline{}) {
    pb::Baseline* out = to->mutable_baseline();
    out->set_counter_epoch(from.baseline.counter_epoch);
    set_totals(from.baseline, out);
    out->set_reset_hlc(from.baseline.reset_hlc.word);
  }
}

absl::Status from_pb(const pb::Entry& from, Entry* to) {
  *to = Entry{};
  for (const pb::LiveDot& l : from.live()) {
    LiveDot live;
    live.dot = from_pb(l.dot());
    if (live.dot.counter == 0) return absl::InvalidArgumentError("a live dot has counter 0");
    if (!to->live.empty() && !(to->live.back().dot < live.dot)) {
      return absl::InvalidArgumentError("live dots are not in ascending order");
    }
    live.payload.hlc = Hlc{l.hlc()};
    live.payload.value = l.value();
    live.payload.is_tombstone = l.tombstone();
    live.payload.expires_at_ms = l.expires_at_ms();
    live.payload.counter_epoch = l.counter_epoch();
    live.payload.instance = Hlc{l.instance()};
    live.payload.deleted_at = Hlc{l.deleted_at()};
    live.payload.added_at = Hlc{l.added_at()};
    get_totals(l, &live.payload);
    to->live.push_back(std::move(live));
  }
  to->context = vector_from_pb(from.context());
  to->baseline.counter_epoch = from.baseline().counter_epoch();
  get_totals(from.baseline(), &to->baseline);
  to->baseline.reset_hlc = Hlc{from.baseline().reset_hlc()};
  return absl::OkStatus();
}

std::string encode_record(std::string_view key, const google::protobuf::MessageLite& message) {
  std::string bytes;
  const size_t size = message.ByteSizeLong();
  bytes.reserve(size + kChecksumBytes);
  bytes.resize(size);
  message.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(bytes.data()));
  append_big_endian(bytes, checksum(key, bytes));
  return bytes;
}

void write_id(uint32_t field, const ReplicaId& id, MessageWriter& out) {
  out.write_message(field, [&] {
    out.write_fixed64(3, id.generation);
    out.write_uint64(2, id.incarnation);
    out.write_uint64(1, id.node);
  });
}

void append_checksum(std::string_view key, std::string& message) {
  append_big_endian(message, checksum(key, message));
}

void write_dot(uint32_t field, const Dot& dot, MessageWriter& out) {
  out.write_message(field, [&] {
    out.write_uint64(2, dot.counter);
    write_id(1, dot.replica, out);
  });
}

void write_clock(const ReplicaId& id, uint64_t base, absl::Span<const VnodeClock::Range> above,
                 MessageWriter& out) {
  absl::InlinedVector<uint64_t, 2> singles, ranges;
  for (const VnodeClock::Range& range : above) {
    if (range.first == range.last) {
      singles.push_back(range.first);
    } else {
      ranges.insert(ranges.end(), {range.first, range.last});
    }
  }
  out.write_packed(4, ranges);
  out.write_packed(3, singles);
  out.write_uint64(2, base);
  write_id(1, id, out);
}

std::string encode_clock_row(std::string_view record_key, const VnodeClock::Replica& replica) {
  MessageWriter out(kSmallMessageBytes + 2 * replica.ranges.size() * kMaxVarintBytes);
  write_clock(replica.id, replica.base, replica.ranges, out);
  return with_checksum(record_key, out);
}

absl::Status decode_record(std::string_view key, std::string_view value,
                           google::protobuf::MessageLite* message) {
  if (value.size() < kChecksumBytes)
    return absl::DataLossError("record is too short to contain a checksum");
  const std::string_view bytes = value.substr(0, value.size() - kChecksumBytes);
  if (read_big_endian<uint64_t>(value.substr(bytes.size())) != checksum(key, bytes)) {
    return absl::DataLossError("record checksum mismatch");
  }
  if (!message->ParseFromArray(bytes.data(), int(bytes.size()))) {
    return absl::DataLossError("cannot parse the record payload");
  }
  return absl::OkStatus();
}

namespace {

void write_live(const LiveDot& live, MessageWriter& out) {
  const crdt::Payload& payload = live.payload;
  check_totals(payload);
  out.write_fixed64(13, payload.added_at.word);
  out.write_fixed64(12, payload.deleted_at.word);
  out.write_fixed64(11, payload.instance.word);
  out.write_uint64(10, uint64_t(payload.n >> 64));
  out.write_uint64(9, uint64_t(payload.p >> 64));
  out.write_uint64(8, uint64_t(payload.n));
  out.write_uint64(7, uint64_t(payload.p));
  out.write_uint64(6, payload.counter_epoch);
  out.write_uint64(5, payload.expires_at_ms);
  out.write_uint64(4, payload.is_tombstone);
  out.write_bytes(3, payload.value);
  out.write_fixed64(2, payload.hlc.word);
  write_dot(1, live.dot, out);
}

void write_baseline(const crdt::Baseline& baseline, MessageWriter& out) {
  check_totals(baseline);
  out.write_uint64(6, uint64_t(baseline.n >> 64));
  out.write_uint64(5, uint64_t(baseline.p >> 64));
  out.write_fixed64(4, baseline.reset_hlc.word);
  out.write_uint64(3, uint64_t(baseline.n));
  out.write_uint64(2, uint64_t(baseline.p));
  out.write_uint64(1, baseline.counter_epoch);
}

}  // namespace

std::string encode_entry(std::string_view record_key, const Entry& entry) {
  size_t size_bound = kSmallMessageBytes + entry.context.components().size() * kSmallMessageBytes;
  for (const LiveDot& live : entry.live)
    size_bound += kSmallMessageBytes + live.payload.value.size();
  MessageWriter out(size_bound);
  if (entry.baseline != crdt::Baseline{})
    out.write_message(3, [&] { write_baseline(entry.baseline, out); });
  const auto& context = entry.context.components();
  for (auto c = context.rbegin(); c != context.rend(); ++c)
    out.write_message(2, [&] { write_clock(c->replica, c->counter, {}, out); });
  for (auto live = entry.live.rbegin(); live != entry.live.rend(); ++live)
    out.write_message(1, [&] { write_live(*live, out); });
  return with_checksum(record_key, out);
}

absl::Status decode_entry(std::string_view record_key, std::string_view value, Entry* entry) {
  StackArena<kRecordArenaBytes> arena;
  pb::Entry* message = arena.make<pb::Entry>();
  if (absl::Status status = decode_record(record_key, value, message); !status.ok()) return status;
  absl::Status status = from_pb(*message, entry);
  return status.ok() ? status : absl::DataLossError(status.message());
}

}  // namespace vordb
