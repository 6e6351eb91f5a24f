// Property tests of R1 to R3 (docs/internals/redis.md). Three replicas run random commands on one
// key, each after it has received some of the earlier writes. The key must then look the same for
// every order in which the writes are delivered.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/crdt/merge.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/data/key_editor.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "properties/property.h"

namespace vordb::properties::redis_delivery_test {
namespace {

constexpr uint64_t kStartMs = 1000;

// The entries that one write has changed or attached.
using Delta = std::vector<KeyEntry>;

KeyState merged(KeyState state, const Delta& delta) {
  const crdt::VersionVector no_base;
  const crdt::Entry absent;
  redis::KeyEditor editor(state);
  for (const KeyEntry& e : delta) {
    crdt::EntryKind kind{};
    RC_ASSERT(crdt::parse_kind(e.subkey, &kind));
    const crdt::Entry* local = state.find(e.subkey);
    editor.put(e.subkey,
               crdt::merge(kind, {local ? *local : absent, no_base}, {*e.entry, no_base}));
  }
  editor.finish();
  return state;
}

struct History {
  // Replicas often write in the same millisecond, which gives equal timestamps.
  void run(size_t replica, const std::string& commands) {
    now_ms += below(3);
    KeyState& state = replicas[replica];
    state.has_all_members = true;
    Hlc& hlc = clocks[replica];
    hlc = std::max(Hlc::from_ms(now_ms), Hlc{hlc.word + 1});
    for (const KeyEntry& e : state.entries)
      hlc = std::max(hlc, Hlc{e.entry->highest_hlc().word + 1});
    const crdt::Dot dot{{NodeNumber(replica + 1), 1, 1}, deltas.size() + 1};
    const crdt::VnodeClock no_base;
    redis::KeyEditor editor(state);
    redis::KeyWriter writer(editor, no_base, dot, hlc);
    const std::string encoded = sim::encode_inline_commands(commands);
    redis::RangeContext ranges;
    const redis::RunContext context{.now_ms = hlc.ms(), .ranges = &ranges};
    RC_ASSERT(redis::Program(encoded).run(state, &writer, context).has_value());
    hlc = writer.hlc();
    Delta& delta = deltas.emplace_back();
    for (const redis::KeyEditor::Change& change : editor.finish()) {
      if (!crdt::is_derived(change.subkey) && state.find(change.subkey))
        delta.push_back({change.subkey, state.share(change.subkey)});
    }
    RC_LOG() << "replica " << replica << " at " << now_ms << ": " << commands << "\n";
  }

  void receive_some(size_t replica) {
    for (size_t i = 0; i < deltas.size(); ++i) {
      if (boolean()) continue;
      replicas[replica] = merged(replicas[replica], deltas[i]);
      RC_LOG() << "replica " << replica << " receives write " << i << "\n";
    }
  }

  uint64_t now_ms = kStartMs;
  KeyState replicas[3];
  Hlc clocks[3];
  std::vector<Delta> deltas;
};

// Describes the key before, between and after the expiration times of a history.
std::string describe_views(const KeyState& state) {
  RC_ASSERT(sim::describe_summary_mismatch(state) == "");
  std::string text;
  for (const uint64_t now_ms : {kStartMs, kStartMs + 20, kStartMs + 1000}) {
    const redis::KeyView key(state, now_ms);
    absl::StrAppend(&text, to_string(key.type()), " of ", key.instance().word, " until ",
                    key.expires_at_ms(), ", size ", key.size(), ":");
    if (const auto value = key.string()) text.append(" ").append(value->text());
    for (const std::string_view member : key.members())
      text.append(" ")
          .append(redis::name_of(member))
          .append("=")
          .append(key.member(member)->text());
    text += sim::describe_ordered(state, now_ms) + "; ";
  }
  return text;
}

// Adds the views that result from each order of `pending`, followed by a duplicate of `duplicate`.
void add_outcomes(const KeyState& state, const std::vector<Delta>& pending, const Delta& duplicate,
                  std::set<std::string>* outcomes) {
  if (pending.empty()) {
    outcomes->insert(describe_views(state));
    outcomes->insert(describe_views(merged(state, duplicate)));
  }
  for (size_t i = 0; i < pending.size(); ++i) {
    std::vector<Delta> rest = pending;
    rest.erase(rest.begin() + ptrdiff_t(i));
    add_outcomes(merged(state, pending[i]), rest, duplicate, outcomes);
  }
}

const std::string& any_of(const std::vector<std::string>& texts) {
  return texts[below(texts.size())];
}

TEST_CASE("redis: every order of delivery gives the same view") {
  const std::vector<std::vector<std::string>> writes = {
      {"SET k 1", "SET k 20", "SET k 300 PX 2", "SET k 4 PX 50", "INCR k", "INCRBY k 10",
       "APPEND k 5"},
      {"SADD k x", "SADD k y", "SADD k x y", "SREM k x"},
      {"HSET k f 10", "HSET k f 20 g 1", "HINCRBY k f 1", "HINCRBY k f 2", "HDEL k f"},
      {"LPUSH k a b", "RPUSH k a", "RPUSH k c d", "LPOP k", "RPOP k 2", "LSET k 0 s", "LSET k -1 t",
       "LINSERT k BEFORE a i", "LREM k 0 a", "RPOPLPUSH k k"},
      {"ZADD k 1 x", "ZADD k 2 x 2 y", "ZADD k 0 y", "ZINCRBY k 1 x", "ZREM k x", "ZPOPMIN k",
       "ZREMRANGEBYSCORE k 2 3"}};
  const std::vector<std::string> generic = {"DEL k", "PEXPIRE k 2", "PEXPIRE k 50", "PERSIST k"};
  check_property("delivery order", [&] {
    History history;
    const size_t main_type = below(writes.size());
    for (int write = 0; write < 5; ++write) {
      const size_t replica = below(3);
      history.receive_some(replica);
      std::string commands = any_of(writes[below(5) < 4 ? main_type : below(writes.size())]);
      if (boolean()) commands = boolean() ? any_of(generic) : commands + ";" + any_of(generic);
      history.run(replica, commands);
    }
    std::set<std::string> outcomes;
    add_outcomes({}, history.deltas, history.deltas[below(history.deltas.size())], &outcomes);
    for (KeyState state : history.replicas) {
      for (const Delta& delta : history.deltas) state = merged(state, delta);
      outcomes.insert(describe_views(state));
    }
    RC_LOG() << rc::toString(outcomes) << "\n";
    RC_ASSERT(outcomes.size() == 1u);
  });
}

TEST_CASE("redis: a key that several replicas create expires as a whole") {
  const std::vector<std::string> creations = {
      "INCR k", "SADD k x", "SADD k y", "HSET k f 1", "HINCRBY k g 1", "RPUSH k a", "ZADD k 1 x"};
  check_property("one expiration time", [&] {
    History history;
    const size_t with_ttl = below(3);
    for (size_t replica = 0; replica < 3; ++replica) {
      const bool expires = replica == with_ttl || boolean();
      history.run(replica, any_of(creations) + (expires ? ";PEXPIRE k 50" : ""));
    }
    KeyState state;
    for (const Delta& delta : history.deltas) state = merged(state, delta);
    const uint64_t expires_at_ms = redis::KeyView(state, history.now_ms).expires_at_ms();
    RC_ASSERT(expires_at_ms != 0u);
    RC_ASSERT(redis::KeyView(state, expires_at_ms - 1).exists());
    RC_ASSERT(!redis::KeyView(state, expires_at_ms).exists());
  });
}

}  // namespace
}  // namespace vordb::properties::redis_delivery_test
