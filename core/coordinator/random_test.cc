// A randomized linearizability test. Many clients use one register in a bucket with W+R > N, while
// messages are lost, duplicated and reordered, and owners learn of new partition versions late.
// Each operation must take effect after all operations that completed before it began. The check
// uses the timestamps that the owners assign to values, which only increase.
//
// The coordinator is real, and the test models the three owners. A partition version identifies a
// set of owners, and a response counts only if the owner has the coordinator's version. A KeyPush
// asks one owner to send its value to others. The bucket "lww 3,1" has W = 3 and R = 1.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "core/coordinator/testing/coordinator_harness.h"

namespace random_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Harness = CoordinatorHarness;
constexpr NodeNumber kNodes = 3;

class RandomRegister {
 public:
  RandomRegister(uint64_t seed, const std::string& bucket)
      : state_(seed * 2 + 1), bucket_(bucket), harness_({1, 2, 3}) {}

  void run(int steps) {
    for (int i = 0; i < steps; ++i) step();
    // Stop losing messages: every client must now get a reply. The 150 ticks exceed the timeouts.
    quiescent_ = true;
    for (int i = 0; i < 150; ++i) {
      for (NodeNumber node = 1; node <= kNodes; ++node) owner(node).partition_version = version();
      for (int j = 0; j < 200; ++j) deliver_message();
      harness_.advance_ms(50);
      check_replies();
    }
    CHECK(harness_.unfinished_requests() == 0);
    CHECK(open_.empty());
  }

  int acknowledged = 0;
  int read = 0;
  int unknown = 0;

 private:
  struct Value {
    crdt::Dot dot;
    uint64_t ms = 0;
  };
  struct Owner {
    uint64_t partition_version = 20;  // the harness's initial version
    uint64_t clock = 0;
    Value value;
    std::vector<crdt::Dot> dots;
  };
  // A message between owners: a delta or a push.
  struct Transfer {
    NodeNumber from = 0, to = 0;
    Value value;
    uint64_t partition_version = 0;
    OpId op = 0;
  };
  struct Call {
    bool put = false;
    uint64_t floor = 0;  // the highest timestamp of all operations completed before this one began
  };

  uint64_t random(uint64_t below) {  // xorshift64, whose state must not be 0
    state_ ^= state_ << 13;
    state_ ^= state_ >> 7;
    state_ ^= state_ << 17;
    return (state_ >> 11) % below;
  }
  Owner& owner(NodeNumber node) { return owners_[node - 1]; }
  uint64_t version() { return harness_.configuration().partitions[0].partition_version; }

  void step() {
    const uint64_t action = random(40);
    if (action < 3 && open_.size() < 4) {
      const bool put = random(2) == 0;
      const ClientId client = harness_.submit(put ? Operation::kPut : Operation::kGet, bucket_);
      open_[client] = Call{put, newest_};
    } else if (action == 3) {
      harness_.advance_ms(50);
    } else if (action == 4 && random(10) == 0) {
      harness_.change_owners({1, 2, 3});  // only the version changes
    } else if (action == 5) {
      owner(NodeNumber(1 + random(kNodes))).partition_version = version();
    } else {
      deliver_message();
    }
    check_replies();
  }

  bool should_drop() { return !quiescent_ && random(8) == 0; }

  // Delivers or drops one message: from the coordinator, to it, or between owners.
  void deliver_message() {
    const uint64_t channel = random(3);
    if (channel == 0 && !harness_.sent_messages().empty()) {
      const size_t at = random(harness_.sent_messages().size());
      auto [node, message] = std::move(harness_.sent_messages()[at]);
      harness_.sent_messages().erase(harness_.sent_messages().begin() + ptrdiff_t(at));
      // A mutation is delivered at most once.
      if (!should_drop()) std::visit([&, to = node](auto& m) { handle(to, m); }, message);
    } else if (channel == 1 && !replies_.empty()) {
      const size_t at = random(replies_.size());
      Message message = replies_[at];
      // One reply in ten stays in the queue, and is delivered again.
      if (quiescent_ || random(10) != 0) replies_.erase(replies_.begin() + ptrdiff_t(at));
      if (should_drop()) return;
      if (auto* m = std::get_if<KeyMutationReply>(&message)) harness_.deliver(*m);
      if (auto* r = std::get_if<KeyReadReply>(&message)) harness_.deliver(*r);
      if (auto* a = std::get_if<KeyAck>(&message)) harness_.deliver(*a);
    } else if (channel == 2 && !transfers_.empty()) {
      const size_t at = random(transfers_.size());
      const Transfer transfer = transfers_[at];
      transfers_.erase(transfers_.begin() + ptrdiff_t(at));
      if (should_drop()) return;
      merge(owner(transfer.to), transfer.value);
      acknowledge(transfer.to, transfer.from, transfer.op, transfer.partition_version);
    }
  }

  static void merge(Owner& owner, const Value& value) {
    if (value.dot.counter == 0) return;
    owner.clock = std::max(owner.clock, value.ms);
    owner.dots.push_back(value.dot);
    if (std::pair(value.ms, value.dot) > std::pair(owner.value.ms, owner.value.dot)) {
      owner.value = value;
    }
  }
  void acknowledge(NodeNumber node, NodeNumber source, OpId op, uint64_t partition_version) {
    KeyAck ack = harness_.ack(op, node, source);
    ack.is_rejected = owner(node).partition_version != partition_version;
    replies_.emplace_back(ack);
  }
  void transfer(NodeNumber from, NodeNumber to, OpId op) {
    if (from == to) return acknowledge(to, from, op, owner(from).partition_version);
    transfers_.push_back({from, to, owner(from).value, owner(from).partition_version, op});
  }

  // The owners' clocks are far apart, so an owner learns of higher timestamps only by merging.
  void handle(NodeNumber node, KeyMutation& m) {
    Owner& at = owner(node);
    at.clock = std::max(at.clock + 1, uint64_t(1000 / node));
    const Value value{Harness::dot(node, ++last_dot_), at.clock};
    merge(at, value);
    KeyMutationReply reply = harness_.mutation_reply(m, node, last_dot_);
    reply.timestamp_ms = value.ms;
    reply.has_version_changed = at.partition_version != m.partition_version;
    replies_.emplace_back(reply);
    for (NodeNumber other = 1; other <= kNodes; ++other) {
      if (other != node) transfer(node, other, reply.has_version_changed ? 0 : m.op);
    }
  }
  void handle(NodeNumber node, KeyRead& r) {
    Owner& at = owner(node);
    const Value& v = at.value;
    auto state = v.dot.counter == 0 ? nullptr : Harness::register_state("", v.dot, v.ms);
    KeyReadReply reply = harness_.read_reply(r, node, std::move(state));
    reply.has_version_changed = at.partition_version != r.partition_version;
    replies_.emplace_back(reply);
  }
  void handle(NodeNumber node, KeyPush& push) {
    Owner& at = owner(node);
    const bool has = push.dot.counter == 0 || std::ranges::contains(at.dots, push.dot);
    if (at.partition_version != push.partition_version || !has) return;
    for (const NodeNumber target : push.targets) transfer(node, target, push.op);
  }
  template <typename Other>
  void handle(NodeNumber, Other&) {
    FAIL("unexpected message type for a vnode");
  }

  // Checks the replies that have arrived.
  void check_replies() {
    for (auto call = open_.begin(); call != open_.end();) {
      if (!harness_.has_reply(call->first)) {
        ++call;
        continue;
      }
      const ClientReply& reply = harness_.reply(call->first);
      if (reply.kind == ClientReply::Kind::kError) {
        if (reply.error.outcome == Outcome::kUnknown) ++unknown;
      } else {
        CAPTURE(call->second.put);
        if (call->second.put) {
          CHECK(reply.timestamp_ms > call->second.floor);
        } else {
          CHECK(reply.timestamp_ms >= call->second.floor);
        }
        newest_ = std::max(newest_, reply.timestamp_ms);
        ++(call->second.put ? acknowledged : read);
      }
      call = open_.erase(call);
    }
  }

  uint64_t state_;
  std::string bucket_;
  CoordinatorHarness harness_;
  Owner owners_[kNodes];
  uint64_t last_dot_ = 0;
  std::vector<Message> replies_;
  std::vector<Transfer> transfers_;
  std::map<ClientId, Call> open_;
  uint64_t newest_ = 0;
  bool quiescent_ = false;
};

}  // namespace

TEST_CASE("coordinator: registers with W+R > N are linearizable under network faults") {
  for (const std::string bucket : {"lww 2,2", "lww 3,1", "lww 1,3"}) {
    CAPTURE(bucket);
    int acknowledged = 0, read = 0, unknown = 0;
    for (uint64_t seed = 1; seed <= 150; ++seed) {
      CAPTURE(seed);
      RandomRegister run(seed, bucket);
      run.run(1500);
      acknowledged += run.acknowledged;
      read += run.read;
      unknown += run.unknown;
    }
    // Loose bounds, which only show that the runs exercise successes and timeouts.
    CHECK(acknowledged > 500);
    CHECK(read > 500);
    CHECK(unknown > 0);
  }
}

}  // namespace random_test
