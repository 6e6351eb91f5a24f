// The broadcasts of other members that this node has yet to execute (P1 in
// docs/internals/scripts.md). Their cost depends on this node's subscriptions, so they run in
// slices and not on arrival, where they would delay the heartbeats behind them. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <vector>

#include "core/api/messages.h"
#include "core/redis/node_services.h"

namespace vordb::redis {

class Inbox {
 public:
  // `now_us` is a monotonic time.
  void add(const Broadcast& message, uint64_t now_us);
  // Works for one slice, and appends the responses to queries. Returns whether work remains.
  bool advance(NodeServices& services, std::vector<Envelope>* responses);
  // Returns a message for this node's broadcaster if the publishers should pause or continue.
  std::optional<Envelope> take_load_change();

 private:
  struct Query {
    explicit Query(const Broadcast& message)
        : sender{.from = message.from, .shard = message.shard, .query = message.query},
          command(message.command) {}

    Broadcast sender;
    NodeCommand command;
  };

  std::deque<NodeCommand> publications_;
  uint64_t publication_bytes_ = 0;
  std::optional<uint64_t> lost_us_;  // the latest time at which a lost message may have been sent
  std::list<Query> new_queries_;
  std::list<Query> long_queries_;  // those that have needed more than one slice; they take turns
  bool is_busy_ = false;
};

}  // namespace vordb::redis
