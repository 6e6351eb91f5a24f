// One shard of a node: a coordinator, the vnodes of its partitions and, on shard 0, the membership;
// the dispatch layer that brings them their events; and the cache of hot keys. The drivers (io/ and
// sim/) own shards and call them from one thread each; two shards of a node share nothing but their
// disk and the messages of Network::send_local.
//
// A driver calls start() once, then submit(), on_message(), on_peer_message() and on_disk() as
// things happen, tick() every kTickMs, and end_turn() after each group of calls. It lends its
// interfaces to each call. Nothing here throws, and only start() blocks.
//
// A shard is a value: a copy goes on as the original would, given the same events and interfaces
// that answer alike. Copies share each actor until one of them changes it, so copying is cheap. All
// copies of a shard must live on one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/api/client_api.h"
#include "core/api/delivery.h"
#include "core/api/node_options.h"
#include "core/api/receiver_state.h"
#include "core/api/service.h"
#include "core/base/tick.h"
#include "core/env/env.h"
#include "core/shard/shard_figures.h"

namespace vordb {

struct ClusterChange;
struct Configuration;
struct Envelope;

namespace vnode {
struct ScrubFigures;
}

class Shard {
 public:
  Shard(uint16_t index, NodeOptions options);
  ~Shard();
  // Must not be called from within a call of `other`, such as by one of the interfaces.
  Shard(const Shard& other);
  Shard& operator=(const Shard& other);
  // A shard that was moved from can only be assigned to.
  Shard(Shard&&) noexcept;
  Shard& operator=(Shard&&) noexcept;

  // Reads the durable state and starts every vnode. Shard 0 must be started first: it raises the
  // boot number, and on an empty disk it writes the founding configuration. An error says what is
  // wrong with the disk; the node must not serve then.
  absl::Status start(Env& env);

  void submit(ClientRequest&& request, Env& env);
  void on_message(Envelope&& envelope, Env& env);
  void on_peer_message(const Delivery& by, const pb::PeerMessage& message, Env& env);
  // Shard 0 only; answered through Network::reply_to_operator.
  void change_cluster(const ClusterChange& change, Env& env);
  void on_disk(DiskEvent event, Env& env);
  void tick(Env& env);
  void end_turn(Env& env);
  // Every vnode announces itself to its peers at once, which brings each side what it lacks, and
  // begins a scrub.
  void full_sync(Env& env);

  // Whether end_turn() has anything to do: a driver may skip empty turns.
  bool turn_has_work() const;

  // Many requests are waiting. A driver should apply backpressure by not reading from connections
  // that have a request in flight; otherwise the excess is rejected.
  bool saturated() const;

  // No request or commit is in flight: the node may stop without leaving a client unanswered.
  bool idle() const;

  // The shard's metrics at this wall time.
  ShardFigures figures(uint64_t now_ms) const;
  // Two of these metrics, which the simulator reads often.
  uint64_t keys_purged() const;
  const vnode::ScrubFigures& scrubbed() const;
  // The configuration in use on this shard; epoch 0 while the node has joined no cluster.
  std::shared_ptr<const Configuration> configuration() const;

  Service service() const;
  // This node's number in that configuration; 0 while it has joined no cluster.
  NodeNumber node() const;

  // A 128-bit hash of all state that decides future behavior, the same on every platform. It leaves
  // out metrics, the cache, and the operation ids of vnodes.
  std::pair<uint64_t, uint64_t> fingerprint() const;
  bool operator==(const Shard& other) const;
  // Calls visit for each field of each actor that differs from `before`, with the field's name and
  // its index in the actor's table of fields.
  using VisitDifference = std::function<void(ActorId, std::string_view field, uint8_t index)>;
  void differences(const Shard& before, const VisitDifference& visit) const;
  // The same, with the old and the new value as text of at most `max` bytes each.
  using VisitChange = std::function<void(ActorId, std::string_view field, const std::string& was,
                                         const std::string& is)>;
  void changes(const Shard& before, size_t max, const VisitChange& visit) const;
  // Calls visit for each field of each actor, with its value as text of at most `max` bytes.
  using VisitField = std::function<void(ActorId, std::string_view field, const std::string& value)>;
  void describe(size_t max, const VisitField& visit) const;
  // The state of the actor that receives this message, with regard to it
  // (core/wire/message_table.h). The message must be one that check_peer_message() accepts.
  ReceiverState receiver_state(const Delivery& by, const pb::PeerMessage& message) const;

 private:
  struct Impl;
  struct Call;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb
