// Simulates Redis clients. An idle client connects to a random node and sends a pipeline of RESP
// commands to its Redis port. It may disconnect at any byte of its input, or at any point of
// the execution. There is one database per consistency level, with four kinds of keys:
// - *Contended* keys, whose commands must be linearizable (contended_keys.h).
// - *Private* and *tally* keys, whose replies are checked (sim/checkers/redis_oracle.h).
// - *Shared* keys, which receive commands of all types from all clients in all sites. Once the
//   conflicts are merged, such a key must be the same through all nodes, and follow the model.
// If the consistent database is fenced, it also has the keys of sim/checkers/fenced_oracle.h. If a
// bucket of the scenario changes its quorums, so does the database that begins as `session`.
// An additional database has shared and tally keys. Its first write creates it, and it is
// occasionally flushed.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/fenced_oracle.h"
#include "sim/checkers/findings.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/redis_oracle.h"
#include "sim/machine/fault_host.h"
#include "sim/scenario/fault_budget.h"
#include "sim/scenario/scenario.h"
#include "sim/workload/loads/application.h"
#include "sim/workload/loads/contended_keys.h"
#include "sim/workload/loads/subscribers.h"
#include "sim/workload/redis_commands.h"

namespace vordb::sim {

class RedisLoad {
 public:
  // The interval between calls to step().
  static constexpr uint64_t kStepUs = 5'000;

  // The arguments must outlive the object.
  RedisLoad(const Scenario& scenario, FaultHost& host, Chooser& chooser, Findings& findings,
            RedisCallStats& stats, const uint64_t& now_us);

  // The number after that of its last client.
  uint32_t end_of_clients() const { return first_connection_ + scenario_.redis.clients; }
  // Sends the client's pipeline, in an event of its own so that diagrams show it as the sender.
  void on_wakeup(uint32_t client);
  // Ends the connections whose node has crashed. If `is_loading`, idle clients may connect.
  void step(FaultHost& host, Chooser& chooser, uint64_t now_us, bool is_loading,
            Findings& findings);
  // Takes the reply to the request that creates a database.
  void record_creation(uint32_t connection, const ClientReply& reply);
  // Records that a node has counted a fallback. `key_hash` is 0 for a listing.
  void record_fallback(FaultHost& host, uint32_t machine, uint64_t key_hash, uint64_t now_us,
                       uint64_t last_down_us, Findings& findings);
  void record_key_loss(const StoredKey& key, KeyLoss loss, Findings& findings);
  // Ends the checks that rely on intersecting quorums.
  void excuse_order(Findings& findings);
  // A restart overlaps a move, or precedes the first database. A new home then cannot know that the
  // stopped node has no writes.
  void excuse_disruption() { has_only_planned_changes_ = false; }
  // Ends the checks that rely on the flushes and homes that the configuration has recorded.
  void excuse_configuration();
  // Starts to read the tally and shared keys. Called once the cluster has converged.
  // `is_corrupt`: a single node has corrupt data, which it cannot replace.
  void begin_audit(FaultHost& host, bool is_corrupt, Findings& findings);
  bool is_idle() const;
  bool changes_quorums_of(const std::string& bucket) const;
  // The placement of a key that a client has used; nullopt for other hashes.
  std::optional<PlacementId> placement_of(uint64_t key_hash) const;

 private:
  // A connection creates a database, uses one of the four kinds of keys, reads a whole contended
  // key, reads and deletes a tally key in a transaction, makes the final read of a tally key,
  // publishes a message, flushes a database, makes a step in the final check of a shared key, or
  // uses a key of `fenced_keys_`.
  enum class Action : uint8_t {
    kCreate,
    kShared,
    kPrivate,
    kTally,
    kContended,
    kSnapshot,
    kDrain,
    kAudit,
    kPublish,
    kFlush,
    kSharedAudit,
    kFenced
  };
  static constexpr size_t kCheckedDatabases = 3;

  using SharedKey = std::pair<size_t, std::string>;  // its database and name

  struct Tally {
    size_t database = 0;
    RedisTally oracle;
    bool is_damaged = false;
  };
  struct Connection {
    Action action = Action::kCreate;
    size_t database = 0;
    size_t tally = 0;  // index into `tallies_`
    std::vector<RedisCommand> commands = {};
    ContendedKeys::KeyId contended_key = 0;
    uint64_t operation = 0;  // its ID in the history of `contended_key`, or the message's number
    FencedOracle::Call fenced_call = {};
    uint32_t node = 0;
    uint32_t start_id = 0;  // identifies the node's process, to detect a restart
    std::unique_ptr<ClientSocket> socket = {};
    std::string output = {};  // until the client's wakeup
    uint64_t call = 0;
    uint64_t sent_us = 0;
    std::string input = {};
    size_t setup_replies = 0;  // those to the login and to SELECT that have yet to arrive
    std::vector<RedisValue> replies = {};
    // The client disconnects once the node's shard has sent this many more replies to its session.
    std::optional<uint64_t> replies_until_disconnect = {};
    bool is_released = false;  // the node has finished all that it runs of the input
    bool has_failed_request = false;
    bool may_be_lost = false;  // a write of its key was lost while it was open
    RedisTime time = {};       // bounds the clocks since it was opened
  };
  struct Client {
    std::optional<Connection> connection;
    uint64_t generation = 0;  // names the private keys; changes once their state is unknown
    RedisModel model;         // the expected state of the private keys, or of `audited_key`
    std::optional<SharedKey> audited_key;
    uint32_t audit_steps = 0;
  };

  BucketConfig config_of(size_t database) const;
  // Whether the quorums of the database can be reached while one node restarts.
  bool tolerates_restart(const BucketConfig& config) const;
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
  Connection plan_fenced(const ChoiceStream& choices);
  Connection plan_flush();
  Connection plan_shared_audit(const ChoiceStream& choices, const Client& client) const;
  Connection plan_updates(const ChoiceStream& choices, size_t tally);
  void connect(SimNode& node, uint32_t client, const ChoiceStream& choices);
  ClientObserver observer_for(uint32_t client);
  void check_shard_reply(Connection& connection, const ClientReply& reply);
  void on_data(uint32_t client, std::string_view bytes);
  void on_end(uint32_t client);
  void end_connection(Client& client, bool has_crashed, Findings& findings);
  void record_calls(const Client& client);
  void end_flush(const std::optional<RedisValue>& reply);
  void end_shared_audit(Client& client, const RedisExchange& exchange, Findings& findings);
  std::optional<RedisModel> state_of(const RedisExchange& snapshot) const;
  void change_quorums(const ChoiceStream& choices);
  void read_clocks(const FaultHost& host);
  // The keys are named `prefix` and a letter. One of them is the main key.
  RedisCommandGenerator generator_for(const ChoiceStream& choices, const std::string& prefix) const;

  const Scenario& scenario_;
  FaultHost& host_;
  Chooser& chooser_;
  Findings& findings_;
  RedisCallStats& stats_;
  const uint64_t& clock_us_;
  uint64_t last_call_ = 0;
  uint32_t first_connection_;  // Redis clients are numbered after all other clients
  std::vector<Client> clients_;
  std::array<bool, kCheckedDatabases> is_created_{};  // by database
  uint64_t max_transaction_members_ = UINT64_MAX;     // the lowest limit of any node so far
  bool has_only_planned_changes_;
  bool is_order_excused_ = false;
  uint64_t last_flush_us_ = 0;
  bool is_flush_uncertain_ = false;  // a flush is running, or may still take effect
  bool is_configuration_lost_ = false;
  std::map<uint64_t, std::pair<BucketId, PlacementId>> placements_;  // by key hash
  RedisTime clocks_;
  bool have_clocks_differed_ = false;
  std::set<SharedKey> unaudited_shared_keys_;
  std::set<SharedKey> damaged_shared_keys_;
  bool is_auditing_ = false;
  bool is_corrupt_ = false;  // see begin_audit()
  std::vector<std::string> command_names_;
  ContendedKeys contended_keys_;
  FencedOracle fenced_keys_;
  Subscribers subscribers_{!has_only_planned_changes(scenario_), round_trip_us(scenario_) != 0};
  uint64_t now_us_ = 0;  // at the last step()
  std::vector<Tally> tallies_;
  // The tally that currently receives updates, by database and kind.
  std::array<std::optional<size_t>, (kCheckedDatabases + 1) * RedisTally::kKinds> open_tallies_;
  std::vector<size_t> renewed_tallies_;
  std::vector<size_t> unaudited_tallies_;
};

}  // namespace vordb::sim
