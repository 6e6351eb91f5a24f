// Clients that send Redis commands, and the checks of their replies. Each client has one request in
// flight, which it sends to a random node. There is a database per consistency level, with three
// kinds of keys:
// - Tally keys receive only INCR and DECR, only SADD, or only HINCRBY. Once the cluster has
//   converged, they must reflect every acknowledged command.
// - A private key belongs to one client. If quorums overlap, every reply must equal that of a
//   sequential model.
// - Shared keys receive commands of all types, with short TTLs. They cause conflicts for the checks
//   of convergence and of the stored summaries. One more database with such keys is also flushed.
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
  // The interval between two calls of step().
  static constexpr uint64_t kStepUs = 5'000;

  // `scenario` must outlive the object.
  explicit RedisLoad(const Scenario& scenario);

  // Ends the requests whose node has crashed. If `is_loading`, idle clients send further ones.
  void step(FaultHost& host, Chooser& chooser, bool is_loading, Findings& findings);
  void record_reply(uint32_t connection, const ClientReply& reply, Findings& findings);
  // Called when a disk is lost, and with it possibly the writes that only one replica had.
  void record_disk_loss();
  // Starts to read the tally keys. Called once the cluster has converged.
  void begin_audit();
  bool is_idle() const;

 private:
  enum class Action : uint8_t { kCreate, kShared, kPrivate, kTally, kAudit };
  enum class TallyKind : uint8_t { kCounter, kField, kSet };
  static constexpr size_t kTallyKinds = 3;
  static constexpr size_t kCheckedDatabases = 3;

  struct Tally {
    // The acknowledged total, and the commands that may or may not have taken effect.
    int64_t certain = 0;
    int64_t certain_decrements = 0;
    int64_t possible = 0;
    int64_t possible_decrements = 0;
    std::set<uint64_t> members;  // that are certainly present
    uint64_t sent = 0;
  };
  struct Request {
    Action action = Action::kCreate;
    uint32_t node = 0;
    uint32_t start_id = 0;  // of the node's process
    size_t database = 0;
    size_t tally = 0;
    int64_t amount = 0;  // or the member
    bool may_be_lost = false;
    std::string commands = {};
  };
  struct Client {
    std::optional<Request> request;
    uint64_t private_keys = 0;  // it takes a new one after an unknown outcome
    LocalKey model;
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
  uint32_t first_connection_;  // after those of the other clients
  std::vector<Client> clients_;
  std::array<bool, kCheckedDatabases + 1> is_created_{};
  std::array<Tally, kCheckedDatabases * kTallyKinds> tallies_;
  std::vector<size_t> unaudited_tallies_;
};

}  // namespace vordb::sim
