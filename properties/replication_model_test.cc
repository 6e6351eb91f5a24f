// Replicates one key on three replicas with lost, duplicated and delayed messages, and compares
// each replica with a model that records every operation. A replica's value must equal the data
// type's specification applied to the operations that it has received. The replicas use the
// production entries, deltas, merge and clocks.
//
// A message carries the sender's entries and base, so it conveys all operations that the sender has
// received. A delta adds only its own dot to the receiver's clock; gossip adds the dots of all
// those operations (D3, D5, D6).
#include <array>
#include <map>
#include <set>

#include "core/crdt/counter.h"
#include "core/crdt/merge.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "properties/property.h"

namespace vordb::properties::replication_model_test {
namespace {

using crdt::Dot;
using crdt::Entry;
using crdt::EntryKind;
using crdt::ReplicaId;
using crdt::VersionVector;
using crdt::VnodeClock;

constexpr uint32_t kReplicas = 3;

ReplicaId replica(uint32_t index) { return {index + 1, 16, 1}; }

// An operation in the model: its dot, its effect, and the operations that its replica had received.
struct Operation {
  Dot dot;
  Hlc hlc;
  bool is_removal = false;  // a set removal, register deletion or counter reset
  int64_t amount = 0;       // counters only
  std::set<size_t> observed;
};

using Entries = std::map<uint32_t, Entry>;  // one per replica for a counter, otherwise one

struct Packet {
  uint32_t to = 0;
  Entries entries;
  VersionVector base;
  std::vector<Dot> dots;
  std::set<size_t> known;
  Hlc hlc;
};

struct Replica {
  Entries entries;
  VnodeClock clock;
  HlcClock hlc_clock;
  std::set<size_t> known;
};

class Cluster {
 public:
  explicit Cluster(EntryKind kind) : kind_(kind) {}

  void run(uint64_t steps) {
    for (; steps > 0; --steps) {
      const uint32_t node = uint32_t(below(kReplicas));
      switch (below(6)) {
        case 0:
        case 1:
          mutate(node);
          break;
        case 2:
          gossip(node);
          break;
        default:
          receive();
      }
      for (uint32_t i = 0; i < kReplicas; ++i) check(i);
    }
  }

  // Runs two rounds of all-to-all gossip, then checks that the replicas have converged and that all
  // contexts are stripped.
  void heal() {
    packets_.clear();
    for (int round = 0; round < 2; ++round) {
      for (uint32_t node = 0; node < kReplicas; ++node) gossip(node);
      while (!packets_.empty()) deliver(0, false);
    }
    for (uint32_t i = 0; i < kReplicas; ++i) {
      check(i);
      RC_ASSERT(replicas_[i].known.size() == operations_.size());
      RC_ASSERT(replicas_[i].clock == replicas_[0].clock);
      RC_ASSERT(replicas_[i].clock.is_contiguous());
      RC_ASSERT(replicas_[i].entries == replicas_[0].entries);
      for (const auto& [index, entry] : replicas_[i].entries) RC_ASSERT(entry.context.empty());
    }
  }

  size_t operations() const { return operations_.size(); }
  uint64_t unstripped_contexts() const { return unstripped_contexts_; }

 private:
  Entry& entry(uint32_t node, uint32_t index) { return replicas_[node].entries[index]; }

  void mutate(uint32_t node) {
    Replica& r = replicas_[node];
    const Dot dot{replica(node), r.clock.highest_of(replica(node)) + 1};
    const Hlc hlc = r.hlc_clock.tick({below(10), 0});
    Operation operation{dot, hlc, below(3) == 0, 0, r.known};
    if (kind_ == EntryKind::kCounter) {
      if (!operation.is_removal) operation.amount = int64_t(below(9)) - 4;
      for (uint32_t i = 0; i < kReplicas; ++i) {
        const Entry current = entry(node, i);
        if (operation.is_removal) {
          apply(node, i, crdt::counter_reset(current, hlc));
        } else if (i == node) {
          const uint64_t p = operation.amount > 0 ? uint64_t(operation.amount) : 0;
          const uint64_t n = operation.amount < 0 ? uint64_t(-operation.amount) : 0;
          apply(node, i, crdt::counter_add(current, dot, p, n));
        }
      }
    } else if (kind_ == EntryKind::kRegister) {
      const Entry current = entry(node, 0);
      apply(node, 0,
            operation.is_removal ? crdt::register_delete(current, dot, hlc)
                                 : crdt::register_put(current, dot, hlc, value_of(dot), 0));
    } else {
      const Entry current = entry(node, 0);
      apply(node, 0,
            operation.is_removal ? crdt::element_remove(current) : crdt::element_add(current, dot));
    }
    r.clock.add(dot);
    strip(node);
    r.known.insert(operations_.size());
    operations_.push_back(operation);
    for (uint32_t to = 0; to < kReplicas; ++to) {
      if (to != node) packets_.push_back(packet(node, to, {dot}));
    }
  }

  void apply(uint32_t node, uint32_t index, const Entry& delta) {
    static const VersionVector kEmptyBase;
    Entry& current = entry(node, index);
    current = crdt::merge(kind_, {current, kEmptyBase}, {delta, kEmptyBase});
  }

  void strip(uint32_t node) {
    for (auto& [index, entry] : replicas_[node].entries)
      entry.context.remove_covered(replicas_[node].clock.base());
  }

  Packet packet(uint32_t node, uint32_t to, std::vector<Dot> dots) {
    const Replica& r = replicas_[node];
    return {to, r.entries, r.clock.base(), std::move(dots), r.known, r.hlc_clock.last()};
  }

  void gossip(uint32_t node) {
    std::vector<Dot> dots;
    for (const size_t known : replicas_[node].known) dots.push_back(operations_[known].dot);
    for (uint32_t to = 0; to < kReplicas; ++to) {
      if (to != node) packets_.push_back(packet(node, to, dots));
    }
  }

  void receive() {
    if (packets_.empty()) return;
    const size_t index = below(packets_.size());
    switch (below(5)) {
      case 0:
        packets_.erase(packets_.begin() + std::ptrdiff_t(index));  // lost
        break;
      case 1:
        deliver(index, true);  // duplicated
        break;
      default:
        deliver(index, false);
    }
  }

  void deliver(size_t index, bool keep) {
    const Packet packet = packets_[index];
    if (!keep) packets_.erase(packets_.begin() + std::ptrdiff_t(index));
    Replica& r = replicas_[packet.to];
    const VersionVector base_before = r.clock.base();
    for (const Dot& dot : packet.dots) r.clock.add(dot);
    for (const auto& [i, theirs] : packet.entries) {
      Entry& ours = entry(packet.to, i);
      ours = crdt::merge(kind_, {ours, base_before}, {theirs, packet.base});
      unstripped_contexts_ += !ours.context.empty() && !r.clock.base().covers(ours.context);
    }
    strip(packet.to);
    r.hlc_clock.observe(packet.hlc, {});
    r.known.insert(packet.known.begin(), packet.known.end());
  }

  static std::string value_of(const Dot& dot) {
    return std::to_string(dot.replica.node) + "." + std::to_string(dot.counter);
  }

  // ---- the specification of each data type
  void check(uint32_t node) {
    switch (kind_) {
      case EntryKind::kRegister:
        return check_register(node);
      case EntryKind::kCounter:
        return check_counter(node);
      default:
        return check_element(node);
    }
  }

  void check_register(uint32_t node) {
    const Operation* winner = nullptr;
    for (const size_t known : replicas_[node].known) {
      const Operation& o = operations_[known];
      if (!winner || std::pair(winner->hlc, winner->dot) < std::pair(o.hlc, o.dot)) winner = &o;
    }
    const crdt::Payload* actual = crdt::register_read(entry(node, 0), 0);
    const bool expected = winner && !winner->is_removal;
    RC_ASSERT((actual != nullptr) == expected);
    if (expected) RC_ASSERT(actual->value == value_of(winner->dot));
  }

  // An add is live until an operation that observed it replaces or removes it.
  void check_element(uint32_t node) {
    std::set<Dot> live;
    for (const size_t known : replicas_[node].known) {
      if (!operations_[known].is_removal) live.insert(operations_[known].dot);
    }
    for (const size_t known : replicas_[node].known) {
      for (const size_t seen : operations_[known].observed) live.erase(operations_[seen].dot);
    }
    std::set<Dot> actual;
    for (const crdt::LiveDot& l : entry(node, 0).live) actual.insert(l.dot);
    RC_ASSERT(actual == live);
  }

  // An increment is included unless a reset observed it.
  void check_counter(uint32_t node) {
    std::set<size_t> cancelled;
    for (const size_t known : replicas_[node].known) {
      const Operation& o = operations_[known];
      if (o.is_removal) cancelled.insert(o.observed.begin(), o.observed.end());
    }
    int64_t expected = 0;
    for (const size_t known : replicas_[node].known) {
      if (!cancelled.contains(known)) expected += operations_[known].amount;
    }
    crdt::CounterSum sum;
    for (const auto& [index, entry] : replicas_[node].entries) sum.add(entry);
    RC_ASSERT(sum.saturated_value() == expected);
  }

  EntryKind kind_;
  std::array<Replica, kReplicas> replicas_;
  std::vector<Operation> operations_;
  std::vector<Packet> packets_;
  uint64_t unstripped_contexts_ = 0;
};

void check_model(EntryKind kind, const std::string& name) {
  uint64_t operations = 0;
  uint64_t unstripped_contexts = 0;
  check_property(name, [&] {
    Cluster cluster(kind);
    cluster.run(between(1, 40));
    cluster.heal();
    operations += cluster.operations();
    unstripped_contexts += cluster.unstripped_contexts();
  });
  if (!has_large_sample()) return;
  CHECK(operations > uint64_t(property_cases()));
  CHECK(unstripped_contexts > uint64_t(property_cases()) / 10);  // some deltas were reordered
}

TEST_CASE("a register reads as the received write with the highest timestamp") {
  check_model(EntryKind::kRegister, "register against a model");
}

TEST_CASE("a set element is present until an operation that observed it removes it") {
  check_model(EntryKind::kElement, "element against a model");
}

TEST_CASE("a counter sums the increments that no received reset has observed") {
  check_model(EntryKind::kCounter, "counter against a model");
}

}  // namespace
}  // namespace vordb::properties::replication_model_test
