// Random histories of one Redis key on three owners, with lost, late and duplicated messages,
// crashes, lost disks, skewed clocks and repairs. The test records which writes each command had
// seen, and checks that removed data never returns, that no other data is lost, and that the owners
// converge. VORDB_REDIS_HISTORIES sets the number of seeds, and VORDB_REDIS_SEED the first one.
//
// A member is an element or a hash field, the summary is a local entry that counts them, and a
// subtotal is an entry with one replica's increments. An instance is one lifetime of the key. It is
// obsolete, and its entries are hidden, once it was overwritten or has expired.
#include <cstdlib>
#include <map>
#include <random>
#include <set>

#include "core/crdt/counter.h"
#include "core/vnode/testing/redis_owners_test.h"

namespace vordb::sim {
namespace {

// The effect of one command on one entry: the entry's subkey and the command's dot.
using Effect = std::pair<std::string, crdt::Dot>;

struct RedisWrite {
  std::string command;
  crdt::Dot dot;
  crdt::VnodeClock seen;                  // the dots that its owner had merged before
  std::set<Effect> added;                 // values, members and increments
  std::set<Effect> superseded;            // the visible effects that it removed or replaced
  redis::Type type = redis::Type::kNone;  // of the key afterwards
};

class RedisHistory {
 public:
  // Steps of 1 to 3 entries make even this small key take several steps to delete. Without a
  // cache, pops load only some rows, and rely on the gaps.
  explicit RedisHistory(uint64_t seed)
      : random_(seed),
        owners_(/*step_entries=*/1 + seed % 3, seed % 7 < 3 ? 0 : VnodeHarness::kCacheBytes),
        family_(seed % 5),
        expires_(seed % 2 == 1),
        may_lose_disks_(seed % 4 != 0) {}

  void run() {
    for (int step = 0; step < 120; ++step) {
      act(NodeNumber(1 + below(3)));
      for (const uint32_t node : kNodes) check_node(node);
    }
    harness().align_clocks();
    harness().advance_time(20'000);  // well past the short TTLs
    owners_.settle(/*rounds=*/3);
    const std::string outcome = owners_.outcome();
    INFO("outcome: ", outcome);
    for (const uint32_t node : kNodes) check_node(node);
    check_nothing_is_lost();
  }

  std::string log;
  uint64_t required_effects = 0;  // the number of effects that had to survive

 private:
  VnodeHarness& harness() { return owners_.harness; }
  uint64_t below(uint64_t bound) { return random_() % bound; }

  // Performs one random action. The thresholds are cumulative percentages.
  void act(NodeNumber node) {
    const uint64_t choice = below(100);
    const size_t packets = harness().packets.size();
    if (choice < 25) {
      write(node);
    } else if (choice < 55 && packets > 0) {
      const size_t index = below(packets);
      below(8) == 0 ? harness().deliver_copy(index) : harness().deliver(index);
    } else if (choice < 62 && packets > 0) {
      harness().packets.erase(harness().packets.begin() + ptrdiff_t(below(packets)));
    } else if (choice < 74) {
      harness().advance_time(below(1500));
      harness().poll(node);
      harness().tick(node);
    } else if (choice < 84) {
      harness().sweep(node);
    } else if (choice < 88) {
      harness().run_rounds(
          /*rounds=*/2,
          [&](const auto& packet, const auto&) { return packet.to != node || below(4) == 0; });
    } else if (choice < 93) {
      repair(node);
    } else if (choice < 95) {
      harness().restart(node);
    } else if (choice < 96) {
      lose_disk(node);
    } else if (choice < 98) {
      harness().skew_wall_clock(node, int64_t(below(4000)) - 2000);
    } else {
      harness().disk(node).async_reads = below(2) == 0;
    }
    if (below(3) != 0) harness().run_until_idle(NodeNumber(1 + below(3)));
  }

  // Sends one random entry to the next node, as a read repair does.
  void repair(NodeNumber from) {
    const NodeNumber to = from % 3 + 1;
    const KeyState state = harness().redis_entries(below(2) == 0 ? from : to, owners_.bucket);
    if (state.entries.empty()) return;
    const std::string& subkey = state.entries[below(state.entries.size())].subkey;
    if (!crdt::is_derived(subkey))
      harness().begin_push(from, to, redis::stored_key("k"), owners_.bucket, subkey);
  }

  // A disk is lost only while every owner has a full copy.
  void lose_disk(NodeNumber node) {
    if (!may_lose_disks_) return;
    for (const uint32_t other : kNodes) {
      if (!harness().vnode(other).state().durable.status.is_complete) return;
    }
    log += "n" + std::to_string(node) + " loses its disk\n";
    harness().wipe(node);
    replaced_[node].clear();
    has_lost_disk_ = true;
  }

  // The effects that make up what `node` shows.
  std::set<Effect> visible(NodeNumber node) {
    const KeyState state = harness().redis_entries(node, owners_.bucket);
    const redis::KeyView key(state, harness().now_ms(node));
    std::set<Effect> effects;
    for (const KeyEntry& e : state.entries) {
      if (!key.exists() || redis::type_of(e.subkey) != key.type()) continue;
      for (const crdt::LiveDot& live : e.entry->live) {
        const bool shows = e.subkey == crdt::kStringSubkey
                               ? key.has_string_value()
                               : !key.is_obsolete(key.type(), live.payload.instance);
        if (shows && redis::is_subtotal(e.subkey)) add_increments(e, effects);
        if (shows && !redis::is_subtotal(e.subkey)) effects.insert({e.subkey, live.dot});
      }
    }
    return effects;
  }

  // Each increment is a different power of two, so a subtotal's amount identifies its increments.
  void add_increments(const KeyEntry& subtotal, std::set<Effect>& effects) const {
    const crdt::CounterTotal amount = crdt::counter_subtotal(*subtotal.entry).p;
    for (const auto& [bit, dot] : increments_) {
      if ((amount >> bit & 1) != 0) effects.insert({subtotal.subkey, dot});
    }
  }

  std::string random_command() {
    static const char* const kOrdered[2][10] = {
        {"LPUSH k a b", "RPUSH k c", "RPUSH k a d e", "LPOP k", "RPOP k 2", "LSET k 0 s",
         "LINSERT k AFTER a i", "LREM k 1 a", "LTRIM k 1 -1", "RPOPLPUSH k k"},
        {"ZADD k 1 x", "ZADD k 2 x 2 y", "ZADD k 0 z 3 w", "ZADD k GT 3 y", "ZADD k INCR 1 x",
         "ZREM k x", "ZPOPMIN k", "ZPOPMAX k 2", "ZREMRANGEBYSCORE k 1 2",
         "ZREMRANGEBYRANK k 1 1"}};
    if (family_ < 2 && below(5) != 0) {
      const uint64_t family = below(10) == 0 ? 1 - family_ : family_;
      return kOrdered[family][below(std::size(kOrdered[0]))];
    }
    static const char* const kCommands[] = {
        "SET k 1",         "DEL k",       "INCRBY k",    "INCRBY k",   "SADD k x",
        "SADD k y",        "SADD k z",    "SREM k x",    "HSET k f 1", "HSET k g 1",
        "HDEL k f",        "HINCRBY k f", "HINCRBY k f", "PERSIST k",  "EXPIRE k 9999",
        "SET k 1 KEEPTTL", "EXPIRE k 2",  "SET k 1 EX 2"};
    // The last two commands have short TTLs.
    std::string command = kCommands[below(std::size(kCommands) - (expires_ ? 0 : 2))];
    if (command.contains("INCRBY")) command += " " + std::to_string(uint64_t{1} << next_bit_++);
    return command;
  }

  void write(NodeNumber node) {
    harness().run_until_idle(node);
    // The limit on the bits keeps the sum of all increments far from overflow.
    if (next_bit_ > 50 || !harness().vnode(node).is_activated()) return;
    const vnode::Vnode& owner = harness().vnode(node);
    harness().advance_time(1);
    RedisWrite write{random_command(), {}, owner.durable_clock(), {}, {}};
    const std::set<Effect> before = visible(node);
    harness().redis_write(node, owners_.bucket, write.command);
    harness().run_until_idle(node);
    write.dot = {owner.self(), owner.durable_clock().highest_of(owner.self())};
    if (write.dot.counter == write.seen.highest_of(owner.self())) return;  // no effect
    if (write.command.contains("INCRBY")) increments_[next_bit_ - 1] = write.dot;
    const std::set<Effect> after = visible(node);
    for (const Effect& effect : after) {
      if (effect.second == write.dot) write.added.insert(effect);
    }
    // If the key is now absent, it may have expired between the two views instead of being removed.
    if (write.command.starts_with("SET") || !expires_ || !after.empty() || write.command == "DEL k")
      std::set_difference(before.begin(), before.end(), after.begin(), after.end(),
                          std::inserter(write.superseded, write.superseded.end()));
    if (!write.added.empty()) write.type = redis::type_of(write.added.begin()->first);
    log += "n" + std::to_string(node) + " #" + std::to_string(write.dot.counter) + ": " +
           write.command + " -> " + owners_.shown(node) + "\n";
    writes_.push_back(std::move(write));
  }

  // A deletion in several steps has the dots from the one after `seen` up to its own.
  bool has_merged(NodeNumber node, const RedisWrite& write) {
    const crdt::VnodeClock clock = harness().vnode(node).state().durable.clock_without_voids();
    for (uint64_t n = write.seen.highest_of(write.dot.replica) + 1; n <= write.dot.counter; ++n) {
      if (!clock.contains({write.dot.replica, n})) return false;
    }
    return true;
  }

  // Checks that the node shows no effect that it has already hidden for good, or whose removal it
  // has merged. EXPIRE and PERSIST are exempt, because a concurrent one may override them.
  void check_node(NodeNumber node) {
    const KeyState state = harness().redis_entries(node, owners_.bucket);
    REQUIRE(describe_summary_mismatch(state) == "");
    // An owner that has lost its disk shows nothing until it can serve reads again.
    if (!harness().vnode(node).can_serve_reads()) return;
    for (const Effect& effect : visible(node)) {
      INFO("n", node, " shows the write ", effect.second.replica.node, "#", effect.second.counter);
      REQUIRE(!replaced_[node].contains(effect));
      for (const RedisWrite& write : writes_) {
        const bool changes_expiry =
            write.command.starts_with("EXPIRE") || write.command == "PERSIST k";
        if (!changes_expiry && write.superseded.contains(effect)) REQUIRE(!has_merged(node, write));
      }
    }
    const Hlc limit = redis::KeyView(state, /*now_ms=*/0).replaced_before();
    for (const KeyEntry& e : state.entries) {
      if (redis::is_header(e.subkey) || redis::is_subtotal(e.subkey)) continue;
      for (const crdt::LiveDot& live : e.entry->live) {
        if (live.payload.instance < limit && !has_lost_disk_)
          replaced_[node].insert({e.subkey, live.dot});
      }
    }
  }

  // Without expiry and lost disks, an effect may vanish only through a command that had seen it, or
  // through a concurrent or later SET or write of another type.
  void check_nothing_is_lost() {
    if (expires_ || has_lost_disk_) return;
    const std::set<Effect> shown = visible(1);
    for (const RedisWrite& write : writes_) {
      for (const Effect& effect : write.added) {
        const bool is_excused =
            std::any_of(writes_.begin(), writes_.end(), [&](const RedisWrite& other) {
              if (other.superseded.contains(effect)) return true;
              return &other != &write && !write.seen.contains(other.dot) &&
                     (other.command.starts_with("SET") ||
                      (other.type != redis::Type::kNone && other.type != write.type));
            });
        required_effects += !is_excused;
        INFO("the write ", write.dot.replica.node, "#", write.dot.counter, ": ", write.command);
        CHECK((is_excused || shown.contains(effect)));
      }
    }
  }

  std::mt19937_64 random_;
  RedisOwners owners_;
  const uint64_t family_;      // 0: mostly lists; 1: mostly sorted sets; otherwise neither
  const bool expires_;         // whether the history uses TTLs that are short enough to pass
  const bool may_lose_disks_;  // false for some histories, so that they can check for lost data
  bool has_lost_disk_ = false;
  unsigned next_bit_ = 0;
  std::map<unsigned, crdt::Dot> increments_;  // by the bit of their amount
  std::vector<RedisWrite> writes_;
  std::map<NodeNumber, std::set<Effect>> replaced_;  // members that each node has hidden for good
};

uint64_t number_from_environment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text ? std::strtoull(text, nullptr, 10) : otherwise;
}

void check_histories(uint64_t default_count) {
  const uint64_t first = number_from_environment("VORDB_REDIS_SEED", 1);
  const uint64_t seeds = number_from_environment("VORDB_REDIS_HISTORIES", default_count);
  uint64_t required_effects = 0;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    RedisHistory history(seed);
    INFO("VORDB_REDIS_SEED=", seed, "\n", history.log);
    history.run();
    required_effects += history.required_effects;
  }
  // Most effects are excused. This loose bound only shows that the check for losses checks some.
  CHECK(required_effects >= seeds / 10);
}

TEST_CASE("redis histories: nothing is lost or revived, and the owners converge") {
  check_histories(60);
}

TEST_CASE("redis histories: long run" * doctest::test_suite("long")) { check_histories(600); }

}  // namespace
}  // namespace vordb::sim
