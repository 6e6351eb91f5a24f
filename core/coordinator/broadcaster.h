// Sends Redis commands that concern no key to the other members (P1 and L3 in
// docs/internals/scripts.md). Their meaning is up to the *driver*, the node code that runs this
// shard and its Redis sessions (Network::deliver_broadcast()).
//
// A *publication* is delivered at most once, in order, and gets no response. The publications of
// one process form a *stream*, in which each has a byte offset. A receiver detects a loss by a
// skipped offset. A *probe* is an empty publication that carries the offset and requests an
// acknowledgement. A process ends its stream before it exits. If it fails instead, its last
// publications may be lost without a trace, so receivers report a loss to their driver.
//
// A member's *window* limits the unacknowledged bytes that it is sent. Shard 0 sends the stream, so
// that all shards share these windows. Publishers may wait for a member whose window is full, or
// that is *busy*: its inbox of received publications is over its limit. They may also wait for its
// first acknowledgement, because a member discards broadcasts while it is starting, or has
// *accepted* another process of this node in the membership handshake.
//
// A *query* is repeated until all available members have responded, or until it times out.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/coordinator/state/turn.h"

namespace vordb::coordinator {

class Broadcaster {
 public:
  Broadcaster() = default;
  // The process's `start_id` identifies the stream. `first_query` must be random.
  Broadcaster(uint16_t shard, uint64_t start_id, uint64_t first_query)
      : shard_(shard), stream_(start_id), next_query_(first_query) {}

  // Handles Operation::kRedisBroadcast. With `all_replicas`, the request is a query, and the
  // reply's `items` are the responses, even after a timeout. A publisher gets its reply on sending.
  void submit(ClientRequest&& request, Turn& turn);
  // Handles a member's publication, probe or query, a publication from another shard, or the
  // driver's exit request (`client` with `is_last`), whose reply means that the node may exit.
  void receive(Broadcast&& message, Turn& turn);
  // Handles a member's acknowledgement or response to a query, shard 0's result for a publication
  // (`client`), or the driver's report of whether this node is busy (`from` is 0, no `client`).
  void receive(BroadcastReply&& reply, Turn& turn);
  void tick(Turn& turn);
  // Resets the state of each member that has a new process, and reports a loss unless its
  // predecessor has ended its stream. Call on shard 0 when Turn::endpoints changes.
  void check_processes(Turn& turn);

  size_t unfinished_requests() const {
    return waiting_.size() + waiting_queries_.size() + queries_.size();
  }

 private:
  // The progress of the stream at one member.
  struct Receiver {
    uint64_t acknowledged = 0;         // the offset that it has confirmed
    uint64_t released = 0;             // the bytes before this offset no longer count as in flight
    uint64_t responsive_until_us = 0;  // the time of its latest acknowledgement, plus the timeout
    bool is_confirmed = false;         // its current process has acknowledged the stream
    bool is_stalled = false;  // publishers do not wait for it until its next acknowledgement
    bool is_busy = false;
    VORDB_FIELDS(Receiver, acknowledged, released, responsive_until_us, is_confirmed, is_stalled,
                 is_busy)
  };
  struct InboundStream {
    uint64_t id = 0;
    uint64_t next_offset = 0;
    bool has_ended = false;
    VORDB_FIELDS(InboundStream, id, next_offset, has_ended)
  };
  // The current process of another member.
  struct Process {
    uint64_t start_id = 0;  // the random ID of the process; 0: not known yet
    // Whether it may have published to this node, so that its failure is a loss. Set once it is
    // seen as available, sends a publication or probe, or is removed from the cluster.
    bool was_available = false;
    bool was_member = false;  // at the last tick
    // Its time as unavailable or removed, in ticks so that a pause of this node does not count.
    uint32_t absent_ticks = 0;
    VORDB_FIELDS(Process, start_id, was_available, was_member, absent_ticks)
  };
  // The end of this node's stream. `informed` holds the members that have acknowledged it.
  struct End {
    uint64_t deadline_us = 0;
    std::set<NodeNumber> informed = {};
    VORDB_FIELDS(End, deadline_us, informed)
  };
  struct Request {
    ClientId client = 0;
    std::string command;
    uint64_t deadline_us = 0;  // of a query, or of a publication's wait for silent members
    uint16_t shard = 0;        // the client's
    bool is_site_query = false;
    VORDB_FIELDS(Request, client, command, deadline_us, shard, is_site_query)
  };
  struct Query {
    Request request;
    uint64_t retry_us = 0;
    std::map<NodeNumber, std::string> responses = {};
    VORDB_FIELDS(Query, request, retry_us, responses)
  };

  Receiver& receiver(NodeNumber node);
  // Whether the failure detector reports the member as available, or it has acknowledged recently.
  bool is_reachable(NodeNumber node, const Turn& turn);
  bool has_room(NodeNumber node, const Turn& turn);  // whether the member's window is not full
  // Whether the first waiting publication must wait for this member. Marks the member as stalled,
  // and returns false, if the wait has timed out or is due to a slow link to another site.
  bool must_wait(NodeNumber node, const Turn& turn);
  Broadcast stream_position(const Turn& turn) const;
  void probe(NodeNumber node, Turn& turn) const;
  void enqueue(ClientId client, uint16_t shard, std::string command, Turn& turn);
  void send_waiting(Turn& turn);
  void publish(Request&& request, Turn& turn);
  static void finish_publication(const Request& request, bool has_ended, Turn& turn);
  void advance_end(bool sends_probes, Turn& turn);
  void start_queries(Turn& turn);
  void start_query(Request&& request, Turn& turn);
  void advance_query(uint64_t id, Turn& turn);
  InboundStream& inbound_stream(const Broadcast& message);
  // Whether the end of a process's stream has arrived. `start_id` 0 selects the latest stream.
  bool has_stream_ended(NodeNumber node, uint64_t start_id) const;
  void check_absences(Turn& turn);
  void acknowledge(NodeNumber node, const InboundStream& stream, Turn& turn) const;

  uint16_t shard_ = 0;
  uint64_t stream_ = 0;
  uint64_t offset_ = 0;  // of the next publication
  uint64_t last_publication_us_ = 0;
  std::map<NodeNumber, Receiver> receivers_;
  std::deque<Request> waiting_;  // publications not yet sent; at most one per connection
  bool is_exiting_ = false;
  std::optional<ClientId> exit_client_;  // the driver's exit request, until its reply
  std::optional<End> end_;               // set while the node is exiting or has left its cluster
  uint64_t next_query_ = 0;
  std::map<uint64_t, Query> queries_;
  std::deque<Request> waiting_queries_;
  // The latest streams of each sender, the newest last.
  std::map<NodeNumber, std::vector<InboundStream>> inbound_;
  std::map<NodeNumber, Process> processes_;
  bool is_busy_ = false;  // as the driver has reported
  VORDB_FIELDS(Broadcaster, shard_, stream_, offset_, last_publication_us_, receivers_, waiting_,
               is_exiting_, exit_client_, end_, next_query_, queries_, waiting_queries_, inbound_,
               processes_, is_busy_)
};

}  // namespace vordb::coordinator
