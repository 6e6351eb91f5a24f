// Implements the admin API (io/net/node_admin.h). Queries are served from shard 0's configuration
// and the statistics of all shards. Commands are forwarded to the membership actor on shard 0.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/api/node_options.h"
#include "core/cluster/configuration.h"
#include "io/metrics/metrics.h"
#include "io/net/asio.h"
#include "io/net/node_admin.h"

namespace vordb::io {

class PeerLinks;
class RocksStore;
class ShardLoop;

class NodeView final : public NodeAdmin {
 public:
  NodeView(NodeOptions options, std::vector<std::string> insecure, PeerLinks& peers)
      : options_(std::move(options)), insecure_(std::move(insecure)), peers_(peers) {}

  // Must be called before any request. The shards and the store must outlive all requests.
  void attach(std::vector<ShardLoop*> shards, const RocksStore& store);

  // Drops pending commands without a response. Call it before the shards are destroyed.
  void detach() { waiting_.clear(); }

  // Completes a pending command with the reply from Network::reply_to_operator(). Runs on shard 0's
  // thread.
  void answer_operator(ClusterChangeReply reply);

  void status(Answer<NodeStatus> done) override;
  void members(Answer<MembersInfo> done) override;
  void ring(Answer<RingInfo> done) override;
  void handoff(Answer<HandoffInfo> done) override;
  void repair(Answer<RepairInfo> done) override;
  void plan(PlanQuestion question, Answer<PlanInfo> done) override;
  void change(ClusterChange change, Answer<AdminOutcome> done) override;
  void full_sync(Answer<AdminOutcome> done) override;
  void metrics(Answer<std::string> done) override;

 private:
  // A command that is waiting for the membership actor's reply.
  struct Waiting {
    Answer<AdminOutcome> done;
    std::unique_ptr<boost::asio::steady_timer> deadline;  // null if there is no timeout
  };
  using Figures = std::vector<std::pair<std::string, uint64_t>>;

  // On shard 0's thread.
  void change_now(ClusterChange change, Answer<AdminOutcome> done);
  // Calls `done` once every member is known to use `epoch` or a later one, or at `until_us` with
  // the members that have not confirmed it.
  void await_members(uint64_t epoch, uint64_t until_us, const Answer<AdminOutcome>& done);
  // Rejects the join early if the seed is unreachable or does not have the expected node ID.
  void join_through(ClusterChange change, Answer<AdminOutcome> done);

  // Calls `task` on shard 0's thread.
  void with_configuration(std::function<void(const Configuration&)> use);
  const Member* self(const Configuration& configuration) const;
  NodeFigures figures();
  NodeStatus status_of(const Configuration& configuration) const;
  std::string why_not_serving(const std::string& state, const Configuration& configuration,
                              const ShardFigures& figures) const;
  HandoffInfo handoff_of(const Configuration& configuration) const;

  NodeOptions options_;
  const std::vector<std::string> insecure_;
  PeerLinks& peers_;
  std::vector<ShardLoop*> shards_;
  const RocksStore* store_ = nullptr;
  std::unique_ptr<MetricsCollector> collector_;
  // On shard 0's thread.
  std::map<uint64_t, Waiting> waiting_;
  uint64_t last_request_ = 0;
};

}  // namespace vordb::io
