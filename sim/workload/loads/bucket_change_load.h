// Changes the quorums of one bucket again and again, while clients add unique elements to its sets
// and read them. From the moment that a command for W + R > N has returned, and until one for lower
// quorums is sent, a read must return every element that was acknowledged or returned before it
// began, under whichever settings (C39, C40 in docs/internals/membership.md).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "sim/checkers/findings.h"
#include "sim/machine/fault_host.h"
#include "sim/random/chooser.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Whether a bucket of the scenario has `change_quorums`.
bool changes_quorums(const Scenario& scenario);

class BucketChangeLoad {
 public:
  static constexpr uint64_t kStepUs = 5'000;
  static constexpr uint32_t kFirstClient = 1 << 20;
  static constexpr uint64_t kFirstRequestId = uint64_t{1} << 48;  // of its admin commands

  explicit BucketChangeLoad(const Scenario& scenario);

  bool is_enabled() const { return bucket_.has_value(); }
  // Sends the next request, and continues the changes. `host` provides the machines.
  void step(FaultHost& host, const ChoiceStream& choices, uint64_t now_us);
  void record_reply(uint32_t client, uint32_t tag, const ClientReply& reply, Findings& findings);
  void record_command_reply(const ClusterChangeReply& reply);
  // Excuses all earlier writes, which may have had W = 1.
  void record_disk_loss();
  // Ends the checks, because the stored data or the quorums have become unreliable.
  void excuse() { is_excused_ = true; }

 private:
  // A request or command is abandoned when the process that has received it ends.
  struct Destination {
    uint32_t machine = 0;
    uint32_t start_id = 0;
    bool has_ended(FaultHost& host) const { return host.machine(machine).start_id() != start_id; }
  };
  struct Request {
    Destination destination;
    uint32_t tag = 0;
    uint32_t key = 0;
    bool is_read = false;
    size_t required = 0;  // for a read: the length of the prefix of `known_` that it must return
    uint64_t period = 0;  // the value of `strict_period_` when it began
    uint64_t losses = 0;  // likewise for `disk_losses_`
  };
  struct Command {
    BucketUpdate update;
    std::optional<Destination> destination;  // set once it is sent
    bool has_returned = false;
  };

  void send_request(FaultHost& host, const ChoiceStream& choices, Destination destination);
  void continue_change(FaultHost& host, const ChoiceStream& choices, Destination destination,
                       uint64_t now_us);
  bool is_strict(const BucketUpdate& update) const {
    return update.write_quorum + update.read_quorum > bucket_->replication_n;
  }

  std::optional<BucketConfig> bucket_;
  uint32_t sites_;
  uint32_t site_ = 0;  // serves all requests
  bool is_excused_ = false;
  std::array<std::optional<Request>, 16> requests_;  // by client
  uint32_t last_tag_ = 0;
  std::map<uint32_t, std::vector<std::string>> known_;  // by key: acknowledged or returned elements
  std::optional<Command> command_;
  uint64_t last_request_id_ = kFirstRequestId;
  uint64_t next_command_us_ = 0;
  uint64_t strict_period_ = 0;  // identifies the period in which the guarantee holds; 0: none
  uint64_t periods_ = 0;
  uint64_t disk_losses_ = 0;
};

}  // namespace vordb::sim
