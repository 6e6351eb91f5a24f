// Property tests for the storage codecs: arbitrary values round-trip, and corrupt input is rejected
// or decodes to a well-formed value.
#include "core/storage/codec.h"

#include <map>
#include <tuple>

#include "core/storage/causal_token.h"
#include "core/storage/record_keys.h"
#include "properties/crdt_states.h"
#include "properties/property.h"

namespace vordb::properties::codec_test {
namespace {

using crdt::Entry;

crdt::ReplicaId any_replica() {
  const uint32_t node = uint32_t(any_uint64());
  const uint64_t incarnation = any_uint64();
  return {node, incarnation, any_uint64()};
}

crdt::CounterTotal any_total() {
  const crdt::CounterTotal high = uint32_t(any_uint64());
  return high << 64 | any_uint64();
}

crdt::Payload any_payload() {
  crdt::Payload payload;
  payload.hlc = Hlc{any_uint64()};
  payload.expires_at_ms = any_uint64();
  payload.counter_epoch = any_uint64();
  payload.p = any_total();
  payload.n = any_total();
  payload.instance = Hlc{any_uint64()};
  payload.is_tombstone = boolean();
  payload.deleted_at = Hlc{any_uint64()};
  payload.added_at = Hlc{any_uint64()};
  payload.value = any_bytes(40);
  return payload;
}

Entry any_entry() {
  Entry entry;
  std::map<crdt::Dot, crdt::Payload> live;
  for (uint64_t dots = below(4); dots > 0; --dots) {
    const crdt::ReplicaId replica = any_replica();
    const uint64_t counter = any_uint64();
    live[{replica, counter == 0 ? 1 : counter}] = any_payload();
  }
  for (const auto& [dot, payload] : live) entry.live.push_back({dot, payload});
  for (uint64_t components = below(4); components > 0; --components) {
    const crdt::ReplicaId replica = any_replica();
    entry.context.raise(replica, any_uint64());
  }
  if (boolean()) {
    entry.baseline.counter_epoch = any_uint64();
    entry.baseline.p = any_uint64();
    entry.baseline.n = any_uint64();
    entry.baseline.reset_hlc = Hlc{any_uint64()};
  }
  return entry;
}

crdt::VnodeClock any_clock() {
  crdt::VnodeClock clock;
  for (uint64_t replicas = below(4); replicas > 0; --replicas) {
    const crdt::ReplicaId id = any_replica();
    clock.raise_base(id, below(1000));
    for (uint64_t dots = below(5); dots > 0; --dots) clock.add({id, between(1, 2000)});
  }
  return clock;
}

bool decodes(const std::string& key, const std::string& bytes) {
  Entry entry;
  return decode_entry(key, bytes, &entry).ok();
}

TEST_CASE("any entry round-trips through its record and re-encodes to the same bytes") {
  check_property("entry round trip", [] {
    const Entry entry = any_entry();
    const std::string key = any_bytes(30);
    const std::string bytes = encode_entry(key, entry);
    Entry decoded;
    RC_ASSERT(decode_entry(key, bytes, &decoded).ok());
    RC_ASSERT(decoded == entry);
    RC_ASSERT(encode_entry(key, decoded) == bytes);
    pb::Entry message;
    to_pb(entry, &message);
    RC_ASSERT(encode_record(key, message) == bytes);
  });
}

TEST_CASE(
    "a record is rejected if it is corrupt, truncated, extended or stored under another key") {
  check_property("entry corruption", [] {
    const Entry entry = any_entry();
    const std::string key = any_bytes(30);
    const std::string good = encode_entry(key, entry);
    std::string flipped = good;
    const size_t at = below(good.size());
    flipped[at] = char(flipped[at] ^ 1 << below(8));
    RC_ASSERT(!decodes(key, flipped));
    RC_ASSERT(!decodes(key, good.substr(0, below(good.size()))));
    RC_ASSERT(!decodes(key, good + any_bytes(3) + "x"));
    const std::string other = any_bytes(30);
    RC_ASSERT(decodes(other, good) == (other == key));
  });
}

TEST_CASE("vnode clocks and causal tokens round-trip") {
  check_property("clock round trip", [] {
    const crdt::VnodeClock clock = any_clock();
    ReplicaClocks message;
    to_pb(clock, &message);
    RC_ASSERT(clock_from_pb(message) == clock);
    const std::string key = any_bytes(30);
    for (int i = 0; i < message.size(); ++i) {
      const crdt::VnodeClock::Replica& replica = clock.replicas()[size_t(i)];
      RC_ASSERT(encode_clock_row(key, replica) == encode_record(key, message[i]));
    }
    const PlacementId id{uint8_t(between(1, 9)), uint16_t(below(65536))};
    const std::string token = encode_token({id, Hlc{any_uint64() >> 1}, crdt::CausalPast(clock)});
    pb::CausalToken same;
    RC_ASSERT(same.ParseFromString(token) && same.SerializeAsString() == token);
    const auto context = decode_token(token);
    RC_ASSERT(context.ok());
    RC_ASSERT(context->placement == id);
    RC_ASSERT(context->past.clock() == clock);
  });
}

// Applies a few byte edits: few enough that the result often still parses as a message.
void corrupt(std::string& bytes) {
  for (uint64_t steps = between(1, 6); steps > 0 && !bytes.empty(); --steps) {
    const size_t at = below(bytes.size());
    switch (below(3)) {
      case 0:
        bytes[at] = char(uint8_t(below(256)));
        break;
      case 1:
        bytes.erase(at, 1);
        break;
      default:
        bytes.insert(at, 1, char(uint8_t(below(256))));
    }
  }
}

TEST_CASE("a corrupt message that still parses is rejected or yields a well-formed entry") {
  uint64_t parsed_count = 0;
  uint64_t rejected = 0;
  check_property("entry garbage", [&] {
    pb::Entry message;
    to_pb(any_entry(), &message);
    std::string bytes = message.SerializeAsString();
    // Concatenation duplicates repeated fields. Changed bytes alone rarely give an invalid entry.
    if (below(4) == 3) {
      bytes += bytes;
    } else {
      corrupt(bytes);
    }
    pb::Entry parsed;
    if (!parsed.ParseFromString(bytes)) return;
    ++parsed_count;
    Entry entry;
    if (!from_pb(parsed, &entry).ok()) {
      ++rejected;
      return;
    }
    for (size_t i = 0; i < entry.live.size(); ++i) {
      RC_ASSERT(entry.live[i].dot.counter > 0u);
      if (i > 0) RC_ASSERT(entry.live[i - 1].dot < entry.live[i].dot);
    }
    Entry decoded;
    RC_ASSERT(decode_entry("k", encode_entry("k", entry), &decoded).ok());
    RC_ASSERT(decoded == entry);
  });
  if (!has_large_sample()) return;
  CHECK(parsed_count > uint64_t(property_cases()) / 10);
  CHECK(rejected > 0);
}

TEST_CASE("a corrupt causal token is rejected or decodes to a canonical clock") {
  check_property("context garbage", [] {
    std::string bytes = encode_token({{3, 7}, Hlc{any_uint64()}, crdt::CausalPast(any_clock())});
    corrupt(bytes);
    const auto context = decode_token(bytes);
    if (!context.ok()) return;
    RC_ASSERT(context->placement.n > 0);
    ReplicaClocks message;
    to_pb(context->past.clock(), &message);
    RC_ASSERT(clock_from_pb(message) == context->past.clock());
  });
}

TEST_CASE("entry names round-trip and sort by bucket, key and subkey") {
  check_property("entry names", [] {
    const BucketId a_bucket = below(3) * 0xff;
    const BucketId b_bucket = below(3) * 0xff;
    const std::string a_key = any_bytes(5);
    const std::string b_key = boolean() ? a_key : any_bytes(5);
    const std::string a_subkey = any_bytes(5);
    const std::string b_subkey = any_bytes(5);
    const std::string a = vnode::entry_name(a_bucket, a_key, a_subkey);
    const std::string b = vnode::entry_name(b_bucket, b_key, b_subkey);
    // Shorter keys sort first, because keys are length-prefixed.
    const auto order = [](BucketId bucket, const std::string& key, const std::string& subkey) {
      return std::tuple(bucket, key.size(), key, subkey);
    };
    RC_ASSERT((a < b) == (order(a_bucket, a_key, a_subkey) < order(b_bucket, b_key, b_subkey)));
    vnode::EntryName parsed;
    RC_ASSERT(vnode::parse_entry_name(a, &parsed));
    RC_ASSERT(parsed.bucket == a_bucket);
    RC_ASSERT(parsed.key == a_key);
    RC_ASSERT(parsed.subkey == a_subkey);
    const bool within =
        vnode::key_begin(a_bucket, a_key) <= b && b < vnode::key_end(a_bucket, a_key);
    RC_ASSERT(within == (a_bucket == b_bucket && a_key == b_key));
  });
  check_property("prefix_end", [] {
    const std::string prefix = any_bytes(4);
    const std::string other = any_bytes(6);
    const std::string end = vnode::prefix_end(prefix);
    const bool begins = other.substr(0, prefix.size()) == prefix;
    RC_ASSERT((prefix <= other && (end.empty() || other < end)) == begins);
  });
}

}  // namespace
}  // namespace vordb::properties::codec_test
