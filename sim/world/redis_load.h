// Simulates Redis clients. An idle client connects to a random node and sends a pipeline of RESP
// commands to the real session code. It may disconnect at any byte of its input, or at any point of
// the execution. There is one database per consistency level, with four kinds of keys:
// - *Contended* keys, whose commands must be linearizable (contended_keys.h).
// - *Private* and *tally* keys, whose replies are checked (sim/checkers/redis_oracle.h).
// - *Shared* keys, which receive commands of all types from all clients, with short TTLs. Their
//   replies must only be well-formed; the conflicts exercise the convergence and storage checks.
// An additional database has only shared keys. Its first write creates it, and it is occasionally
// flushed.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/broadcast_oracle.h"
#include "sim/checkers/findings.h"
#include "sim/checkers/redis_oracle.h"
#include "sim/machine/redis_session.h"
#include "sim/scenario/scenario.h"
#include "sim/world/contended_keys.h"
#include "sim/world/fault_injector.h"

namespace vordb::sim {

class RedisLoad {
 public:
  // The interval between calls to step().
  static constexpr uint64_t kStepUs = 5'000;

  // `scenario` must outlive the object.
  explicit RedisLoad(const Scenario& scenario);

  // Ends the connections whose node has crashed. If `is_loading`, idle clients may connect.
  void step(FaultHost& host, Chooser& chooser, uint64_t now_us, bool is_loading,
            Findings& findings);
  // Passes the coordinator's reply to the session that sent the request with `tag`.
  void record_reply(FaultHost& host, Chooser& chooser, uint32_t connection, uint32_t tag,
                    const ClientReply& reply, Findings& findings);
  // Records that a node has counted a fallback. `key_hash` is 0 for a listing.
  void record_fallback(FaultHost& host, uint32_t machine, uint64_t key_hash, uint64_t now_us,
                       Findings& findings);
  void record_broadcast(FaultHost& host, uint32_t machine, const Broadcast& message,
                        uint64_t now_us, Findings& findings);
  // Records that a disk was lost, so that writes acknowledged with W = 1 may be lost too.
  void record_disk_loss(Findings& findings);
  // Records that a site was lost, after its machines have crashed.
  void record_site_loss();
  // Starts to read the tally keys. Called once the cluster has converged.
  void begin_audit(FaultHost& host, Findings& findings);
  bool is_idle() const;

 private:
  // A connection creates a database, uses one of the four kinds of keys, reads a whole contended
  // key, reads and deletes a tally key in a transaction, makes the final read of a tally key, or
  // publishes a message.
  enum class Action : uint8_t {
    kCreate,
    kShared,
    kPrivate,
    kTally,
    kContended,
    kSnapshot,
    kDrain,
    kAudit,
    kPublish
  };
  static constexpr size_t kCheckedDatabases = 3;

  struct Tally {
    size_t database = 0;
    RedisTally oracle;
  };
  struct Connection {
    Action action = Action::kCreate;
    size_t database = 0;
    size_t tally = 0;  // index into `tallies_`
    std::vector<RedisCommand> commands = {};
    ContendedKeys::KeyId contended_key = 0;
    uint64_t operation = 0;  // its ID in the history of `contended_key`, or the message's number
    uint32_t node = 0;
    uint32_t start_id = 0;  // identifies the node's process, to detect a restart
    std::optional<SimRedisSession> session = {};
    size_t requests_in_flight = 0;
    // The client disconnects once the session has received this many more replies.
    std::optional<uint64_t> replies_until_disconnect = {};
    bool has_failed_request = false;
    bool may_be_lost = false;  // a disk was lost while this connection was writing with W = 1
  };
  struct Client {
    std::optional<Connection> connection;
    uint64_t generation = 0;  // names the private keys; changes once their state is unknown
    RedisModel model;         // the expected state of the private keys
  };

  BucketConfig config_of(size_t database) const;
  // Whether the machine is in RedisPlan::site. Commands are ordered only within a site (S2).
  bool is_ordering(uint32_t machine) const {
    return machine % scenario_.workload.sites == scenario_.redis.site;
  }
  std::vector<uint32_t> ordering_machines(const FaultHost& host) const;
  void begin_connection(FaultHost& host, const ChoiceStream& choices, uint32_t client,
                        const Connection* drain);
  void continue_contention(FaultHost& host, Chooser& chooser, uint32_t client,
                           ContendedKeys::KeyId key);
  Connection plan_connection(const ChoiceStream& choices, uint32_t client,
                             const Configuration& configuration, bool is_ordering);
  Connection plan_contention(const ChoiceStream& choices, ContendedKeys::KeyId key);
  Connection plan_tally(const ChoiceStream& choices, size_t database, bool is_ordering);
  Connection plan_updates(const ChoiceStream& choices, size_t tally);
  void connect(SimNode& node, uint32_t client, const ChoiceStream& choices);
  void expect_publication(FaultHost& host, const Connection& connection);
  void run_session(SimNode& node, uint32_t client, SimRedisSession::Event event);
  void end_connection(Client& client, bool has_crashed, Findings& findings);

  const Scenario& scenario_;
  uint32_t first_connection_;  // Redis clients are numbered after all other clients
  std::vector<Client> clients_;
  std::array<bool, kCheckedDatabases> is_created_{};  // by database
  uint64_t max_transaction_members_ = UINT64_MAX;     // the lowest limit of any node so far
  bool has_only_planned_changes_;
  ContendedKeys contended_keys_;
  BroadcastOracle broadcasts_;
  uint64_t now_us_ = 0;  // at the last step()
  std::vector<Tally> tallies_;
  // The tally that currently receives updates, by database and kind.
  std::array<std::optional<size_t>, kCheckedDatabases * RedisTally::kKinds> open_tallies_;
  std::vector<size_t> unaudited_tallies_;
};

}  // namespace vordb::sim
