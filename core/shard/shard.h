// A shard is the part of a node that runs on one thread. It contains a cache of hot keys, and
// dispatches events to three kinds of actors (state machines): a coordinator, which executes client
// requests, the vnodes, which are its partition replicas, and on shard 0 the membership actor. A
// driver (io/ or sim/) owns each shard and calls it from one thread. The shards of a node share
// only the disk, and communicate through Network::send_local.
//
// A driver calls start() once, then submit(), on_message(), on_peer_message() and on_disk() as
// events occur, tick() every kTickMs, and end_turn() after each turn (event loop iteration). All
// I/O goes through the Env passed to each call. No method throws, and only start() blocks.
//
// A shard is a deterministic value: given the same events and the same results from the Env, a copy
// behaves like the original. Copying is cheap because actors are copy-on-write. All copies of a
// shard must be used on the same thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "core/api/addressing.h"
#include "core/api/client_api.h"
#include "core/api/node_options.h"
#include "core/api/receiver_state.h"
#include "core/api/scrub_report.h"
#include "core/api/service_level.h"
#include "core/base/tick.h"
#include "core/env/env.h"
#include "core/shard/shard_stats.h"

namespace vordb {

class ByteWriter;
struct ClusterChange;
struct Configuration;
struct Envelope;

namespace vnode {
struct ScrubStats;
}

class Shard {
 public:
  Shard(uint16_t index, NodeOptions options);
  ~Shard();
  // Must not be called during a call into `other`, for example from an Env callback.
  Shard(const Shard& other);
  Shard& operator=(const Shard& other);
  // A moved-from shard may only be assigned to or destroyed.
  Shard(Shard&&) noexcept;
  Shard& operator=(Shard&&) noexcept;

  // Reads the durable state and starts all vnodes. Shard 0 must be started first: it increments the
  // boot number and initializes an empty disk. After an error the node must not serve.
  // Returns FailedPrecondition if the data belongs to another node or ring size or needs a newer
  // version, DataLoss if a record is corrupt or missing, and Unavailable after an I/O error.
  absl::Status start(Env& env);

  // These three methods deliver a client request, a message from another shard of this node, and a
  // message from another node.
  void submit(ClientRequest&& request, Env& env);
  void on_message(Envelope&& envelope, Env& env);
  void on_peer_message(const Addressing& addressing, const pb::PeerMessage& message, Env& env);
  // Shard 0 only. The result is delivered through Network::reply_to_operator.
  void change_cluster(const ClusterChange& change, Env& env);
  void on_disk(DiskEvent event, Env& env);
  void tick(Env& env);
  // Commits the writes that have accumulated during this event loop iteration.
  void end_turn(Env& env);

  // Whether end_turn() has work to do. A driver may skip empty turns.
  bool turn_has_work() const;

  // Whether many requests are waiting. A driver should then apply backpressure by not reading from
  // connections that have a request in flight; otherwise the excess is rejected.
  bool is_saturated() const;

  // Whether no request or commit is in flight, so that the node can stop without dropping a
  // response.
  bool is_idle() const;

  // Returns the shard's stats. `now_ms` is the local wall time.
  ShardStats stats(uint64_t now_ms) const;
  // Returns a lower bound of the `verified_ms` of any scrub that starts at the wall time `now_ms`.
  uint64_t scrub_time_ms(uint64_t now_ms) const;
  // Return the number of expired keys removed, and the scrub results. The simulator uses these
  // because they are cheaper than stats().
  uint64_t keys_purged() const;
  const vnode::ScrubStats& scrub_stats() const;
  // One report for each vnode that has other replicas.
  std::vector<ScrubReport> scrub_reports() const;
  // The configuration in use on this shard. Its epoch is 0 until the node has joined a cluster.
  std::shared_ptr<const Configuration> configuration() const;

  // Which requests the node currently accepts.
  ServiceLevel service() const;
  // Whether the node is a member that serves requests from a working disk.
  bool is_ready() const;
  // Whether it is unready because other nodes reach more quorums (C42). It still accepts requests.
  bool is_cut_off() const;
  // This node's member number; 0 until it has joined a cluster.
  NodeNumber node() const;

  // Returns the state of the receiving actor that determines how it handles this message
  // (sim/machine/message_table.h). The message must have passed check_peer_message().
  ReceiverState receiver_state(const Addressing& addressing, const pb::PeerMessage& message) const;

  // ---- Checkpoints: the whole state between two calls, including the cache.

  // Returns a copy for encode() and the diff methods. The copy must not receive events, because it
  // omits the cache's index, which would be slow to copy.
  Shard checkpoint() const;
  // Unlike all other methods, this one may be called on another thread, provided that this copy is
  // not used meanwhile. The original may continue to run.
  void encode(ByteWriter& out) const;
  // Frees a small part of a checkpoint's cache, because freeing all at once could take tens of
  // milliseconds. Returns false once nothing is left. The checkpoint can then only be destroyed.
  bool release_cache_pages();
  // A hash of the layout of encoded checkpoints (core/base/field_codec.h).
  static uint64_t checkpoint_schema_hash();

  // ---- Only for the simulator and the tests, which link core/shard/testing/shard_inspection.cc.

  // Returns the shard from which a checkpoint was encoded, or nullopt if `bytes` are malformed.
  static std::optional<Shard> decode(std::string_view bytes);
  // A platform-independent 128-bit hash of all state that affects future behavior. It excludes
  // metrics, the cache, and the operation IDs of vnodes.
  std::pair<uint64_t, uint64_t> fingerprint() const;
  bool operator==(const Shard& other) const;
  // Calls `visit` for each actor field that differs from `before`, with the field's name and its
  // index in the actor's field table.
  using VisitDifference = std::function<void(ActorId, std::string_view field, uint8_t index)>;
  void diff_fields(const Shard& before, const VisitDifference& visit) const;
  // Like diff_fields(), but passes the old and new values as text, each truncated to `max_bytes`.
  using VisitChange = std::function<void(
      ActorId, std::string_view field, const std::string& old_value, const std::string& new_value)>;
  void diff_values(const Shard& before, size_t max_bytes, const VisitChange& visit) const;
  // Calls `visit` for every field of every actor, with its value as text truncated to `max_bytes`.
  using VisitField = std::function<void(ActorId, std::string_view field, const std::string& value)>;
  void describe(size_t max_bytes, const VisitField& visit) const;

 private:
  struct Impl;
  // NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): the class is final
  struct Call;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb
