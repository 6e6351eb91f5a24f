// Simulates Redis clients and checks their replies. Each client has one request in flight, which it
// sends to a random node. There is one database per consistency level, with three kinds of keys:
// - A *tally* key only accumulates: it receives only INCRBY, only HINCRBY or only SADD. Once the
//   cluster has converged, the key must reflect every acknowledged command.
// - A *private* key is used by one client, and only if read and write quorums overlap. Every reply
//   must equal the reply of a sequential model.
// - A *shared* key receives commands of all types from all clients, with short TTLs. Replies are
//   not checked; the conflicts exercise the convergence and storage checks.
// An additional database has only shared keys and is occasionally flushed.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/redis/testing/local_key.h"
#include "sim/checkers/findings.h"
#include "sim/scenario/scenario.h"
#include "sim/world/fault_injector.h"

namespace vordb::sim {

class RedisLoad {
 public:
  // The interval between calls to step().
  static constexpr uint64_t kStepUs = 5'000;

  // `scenario` must outlive the object.
  explicit RedisLoad(const Scenario& scenario);

  // Fails the requests whose node has crashed. If `is_loading`, idle clients may send new requests.
  void step(FaultHost& host, Chooser& chooser, bool is_loading, Findings& findings);
  void record_reply(uint32_t connection, const ClientReply& reply, Findings& findings);
  // Records that a disk was lost, so that writes acknowledged with W = 1 may be lost too.
  void record_disk_loss();
  // Starts to read the tally keys. Called once the cluster has converged.
  void begin_audit();
  bool is_idle() const;

 private:
  // A request creates a database, uses one of the three kinds of keys, or makes the final read of a
  // tally key.
  enum class Action : uint8_t { kCreate, kShared, kPrivate, kTally, kAudit };
  enum class TallyKind : uint8_t { kCounter, kField, kSet };
  static constexpr size_t kTallyKinds = 3;
  static constexpr size_t kCheckedDatabases = 3;

  // The expected value of a tally key. "Certain" commands were acknowledged, and "possible"
  // commands may or may not have taken effect. Each added set element counts as an increment of 1.
  struct Tally {
    int64_t certain_increments = 0;
    int64_t certain_decrements = 0;
    int64_t possible_increments = 0;
    int64_t possible_decrements = 0;
    std::set<uint64_t> members;  // the set elements that must be present
    uint64_t sent = 0;           // the number of commands sent
  };
  struct Request {
    Action action = Action::kCreate;
    uint32_t node = 0;
    uint32_t start_id = 0;  // identifies the node's process, to detect a restart
    size_t database = 0;
    size_t tally = 0;           // index into `tallies_`
    int64_t amount = 0;         // the increment, the set element, or the number of the shared key
    bool may_be_lost = false;   // a disk was lost while this W = 1 request was in flight
    std::string commands = {};  // separated by semicolons
  };
  struct Client {
    std::optional<Request> request;
    uint64_t private_key_number = 0;  // changes after an unknown outcome, to start with a fresh key
    LocalKey model;                   // the expected state of the private key
  };

  BucketConfig config_of(size_t database) const;
  Request next_request(const ChoiceStream& choices);
  Request tally_request(const ChoiceStream& choices, size_t database);
  Request audit_request(size_t tally) const;
  ClientRequest to_client_request(const Request& request, uint32_t client, bool flushes) const;
  void end_request(Client& client, const ClientReply& reply, Findings& findings);
  void record_tally(const Request& request, bool is_certain);
  void check_tally(const Request& request, std::string_view reply, Findings& findings) const;

  const Scenario& scenario_;
  uint32_t first_connection_;  // Redis clients are numbered after all other clients
  std::vector<Client> clients_;
  std::array<bool, kCheckedDatabases + 1> is_created_{};  // by database
  std::array<Tally, kCheckedDatabases * kTallyKinds> tallies_;
  std::vector<size_t> unaudited_tallies_;
};

}  // namespace vordb::sim
