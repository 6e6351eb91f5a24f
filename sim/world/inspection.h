// Ends a run with conversations whose every reply is known, because the cluster has recovered and
// has no other clients: reports, plans, a drain, pub/sub, logins, the binary port's framing and
// CLIENT KILL.
#pragma once

#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "sim/checkers/redis_model.h"
#include "sim/machine/sim_tool.h"
#include "sim/workload/user_workload.h"

namespace vordb::sim {

class Inspection {
 public:
  Inspection(const UserWorkload& users, Chooser& chooser, Findings& findings, Trace& trace,
             const uint64_t& now_us)
      : users_(users), chooser_(chooser), findings_(findings), tool_(trace, now_us) {}

  // `nodes` are all members. Has no effect after the first call.
  void start(std::vector<SimNode*> nodes);
  void poll() { tool_.poll(); }
  bool is_running() const { return tool_.is_running(); }
  void stop() { tool_.stop(); }

 private:
  using Connection = std::unique_ptr<SimTool::Connection>;
  struct Listener {
    SimNode* node = nullptr;
    Connection connection = {};
    bool is_resp3 = false;
    std::set<std::string> channels = {};
    std::set<std::string> patterns = {};
    size_t count() const { return channels.size() + patterns.size(); }
  };

  uint64_t draw(uint64_t bound);
  SimNode& pick_node() { return *nodes_[draw(nodes_.size())]; }
  // Ends the inspection with a violation of `property_` unless `holds`.
  void require(bool holds, const std::string& problem);
  nlohmann::json call(SimNode& node, const std::string& target, int status,
                      const std::string& body = "");
  Connection connect(SimNode& node, Protocol protocol, bool logs_in = true);
  // Returns the description of the next reply, or "closed".
  std::string receive(SimTool::Connection& connection);
  void expect(SimTool::Connection& connection, const RedisCommand& command,
              const std::string& reply);

  void check_reports();
  void check_plans();
  void check_drain();
  void check_pubsub();
  void change_subscriptions(Listener& listener);
  void publish(std::vector<Listener>& listeners);
  void check_logins();
  void check_grants(const User& user);
  void check_frames();
  void check_killed_clients();

  const UserWorkload& users_;
  Chooser& chooser_;
  Findings& findings_;
  std::vector<SimNode*> nodes_;
  Property property_ = Property::kHealthAccurate;
  SimTool tool_;
};

}  // namespace vordb::sim
