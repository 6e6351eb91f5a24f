// Job queues in one of the checked Redis databases. Producers store the data of a job and push its
// ID, workers block until they can pop one and then read its data, and two clients compete to
// increment a counter with WATCH. All use the site that orders the commands.
//
// This class checks that no worker stays blocked beside a job. JobQueueOracle checks the rest.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/checkers/job_queue_oracle.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/redis_model.h"
#include "sim/machine/fault_host.h"
#include "sim/scenario/fault_budget.h"

namespace vordb::sim {

class JobQueueLoad {
 public:
  // The arguments must outlive the object.
  JobQueueLoad(const Scenario& scenario, FaultHost& host, Chooser& chooser, Findings& findings,
               const uint64_t& now_us);

  void start();
  // `is_quiet`: the cluster has had the time to recover from all faults and changes.
  void step(bool is_loading, bool is_quiet);
  // Records a fault or a planned change, after which a wake-up may be late.
  void record_disturbance() { calm_until_us_ = 0; }
  void record_fault() { calm_until_us_ = 0, is_prompt_ = false; }
  void record_fallback(uint64_t key_hash) { unordered_keys_.insert(key_hash); }
  void record_key_loss(const StoredKey& key, KeyLoss loss);
  // Ends the load and its checks, because the contents of the queues have become unpredictable.
  void excuse() { is_excused_ = true; }
  // Starts to read the remaining jobs. Called once the cluster has converged.
  void begin_audit() { audit_attempts_ = oracle_.jobs().empty() ? 0 : 10; }
  bool is_idle() const;

 private:
  using Replies = std::vector<RedisValue>;
  using Continuation = std::function<void(const Replies&)>;
  struct Pop {
    std::vector<size_t> queues = {};  // empty if no pop is running
    uint64_t count = 1;
    uint64_t sent_us = 0;
  };
  struct Client {
    std::unique_ptr<ClientSocket> socket = {};
    uint32_t machine = 0;
    uint32_t start_id = 0;
    std::string input = {};
    size_t expected_replies = 0;
    Replies replies = {};
    Continuation then = {};  // set while a pipeline is running
    Pop pop = {};
    bool may_have_run = false;  // the node may have executed some of the pipeline
  };

  void act(uint32_t index, bool is_loading);
  void connect(uint32_t index, const ChoiceStream& choices);
  void disconnect(Client& client);
  void on_end(Client& client);
  void send(Client& client, const std::vector<RedisCommand>& commands, Continuation then);
  void on_data(Client& client, std::string_view bytes);
  void produce(Client& client, size_t queue, const ChoiceStream& choices);
  void pop(Client& client, const ChoiceStream& choices);
  void on_pop(Client& client, const RedisValue& reply);
  void check_blocked_workers(size_t id, uint64_t since_us, uint64_t limit_us);
  void increment(Client& client);
  void audit(Client& client);
  uint64_t hash_of(const std::string& key) const;
  bool is_ordered(const std::string& key) const { return !unordered_keys_.contains(hash_of(key)); }

  const Scenario& scenario_;
  FaultHost& host_;
  Chooser& chooser_;
  Findings& findings_;
  const uint64_t& now_us_;
  JobQueueOracle oracle_{findings_};
  std::vector<Client> clients_;  // producers, counters, and then workers
  int database_ = 0;
  BucketId bucket_id_ = 0;
  std::set<uint64_t> unordered_keys_;          // by ring hash
  std::map<uint32_t, uint64_t> last_jobs_us_;  // by machine
  uint64_t steps_ = 0;
  bool is_prompt_ = false;      // no fault or setting delays a reply
  uint64_t calm_until_us_ = 0;  // nothing may delay a wake-up before this time
  uint64_t last_loading_us_ = 0;
  uint64_t last_unquiet_us_ = 0;
  uint32_t audit_attempts_ = 0;  // that remain
  bool is_excused_ = false;
};

}  // namespace vordb::sim
