#include "io/node/node_view.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "core/base/host_port.h"
#include "core/cluster/moves.h"
#include "core/cluster/operations.h"
#include "io/net/steady_time.h"
#include "io/node/cluster_plan.h"
#include "io/node/shard_loop.h"
#include "io/peer/peer_links.h"
#include "io/rocks/rocks_store.h"

namespace vordb::io {
namespace {

// After this time, a change fails with outcome `unknown`, although it may still take effect. For a
// join, the time to connect to the seed is not included.
constexpr std::chrono::seconds kPatience{35};
// How long a user change waits for confirmation from the members: three default heartbeat
// intervals.
constexpr uint64_t kConfirmationUs = 3'000'000;
constexpr std::chrono::milliseconds kConfirmationPoll{50};

std::string name_of(const Configuration& configuration, NodeNumber node) {
  const Member* member = configuration.member(node);
  return member ? member->node_id : "node " + std::to_string(node);
}

std::vector<std::string> names_of(const Configuration& configuration,
                                  const std::vector<NodeNumber>& nodes) {
  std::vector<std::string> names;
  for (const NodeNumber node : nodes) names.push_back(name_of(configuration, node));
  return names;
}

bool holds(const std::vector<NodeNumber>& nodes, NodeNumber node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

uint32_t partitions_of(const Configuration& configuration, NodeNumber node) {
  return uint32_t(
      std::count_if(configuration.partitions.begin(), configuration.partitions.end(),
                    [node](const Partition& partition) { return holds(partition.owners, node); }));
}

ClientError late() {
  return {ErrorCode::kUnavailable, Outcome::kUnknown,
          "timed out waiting for the cluster to commit the change",
          "it may still take effect; check /admin/members"};
}

ClientError unreachable(const std::string& address, const std::string& why) {
  return {ErrorCode::kUnavailable, Outcome::kRejected, address + ": " + why,
          "check that a node is running at this address and that the port is its cluster port"};
}

}  // namespace

void NodeView::attach(std::vector<ShardLoop*> shards, const RocksStore& store) {
  shards_ = std::move(shards);
  store_ = &store;
  std::vector<MetricsCollector::Source> sources;
  // Shard 0 is last, because the collector calls stats() and its completion callback on the last
  // source's thread.
  for (auto shard = shards_.rbegin(); shard != shards_.rend(); ++shard) {
    sources.push_back({[loop = *shard](std::function<void()> task) { loop->post(std::move(task)); },
                       &(*shard)->metrics(), [loop = *shard] { return loop->figures(); },
                       &(*shard)->telemetry()});
  }
  collector_ = std::make_unique<MetricsCollector>(std::move(sources), [this] { return figures(); });
}

void NodeView::with_configuration(std::function<void(const Configuration&)> use) {
  shards_.front()->post([this, use = std::move(use)] { use(*shards_.front()->configuration()); });
}

// Returns null until this node has joined. Runs on shard 0's thread.
const Member* NodeView::self(const Configuration& configuration) const {
  return configuration.member(shards_.front()->node());
}

NodeFigures NodeView::figures() {
  const std::shared_ptr<const Configuration> configuration = shards_.front()->configuration();
  NodeFigures figures;
  figures.ring_version = configuration->epoch;
  const Member* own = self(*configuration);
  if (own) figures.partitions_owned = partitions_of(*configuration, own->node);
  for (const Member& member : configuration->members) {
    if (&member == own || member.status == MemberStatus::kRemoved) continue;
    const LinkFigures link = peers_.figures(member.address);
    figures.others.push_back(
        {member.node, member.node_id, link.connected, link.queued_bytes, link.shed});
  }
  const HandoffInfo handoff = handoff_of(*configuration);
  figures.moving_partitions = handoff.moves.size();
  figures.draining_partitions = handoff.draining;
  if (const auto& certificate = shards_.front()->certificate())
    figures.certificate_seconds_left = certificate->seconds_left();
  figures.insecure = !insecure_.empty();
  figures.peers = &peers_.shared().counters;
  figures.store = store_->stats();
  return figures;
}

NodeStatus NodeView::status_of(const Configuration& configuration) const {
  NodeStatus status;
  status.node_id = options_.node_id;
  status.insecure = insecure_;
  status.ring_version = configuration.epoch;
  const Member* own = self(configuration);
  status.serving = false;
  if (configuration.epoch == 0 || !own || own->status == MemberStatus::kJoining) {
    const bool founds = configuration.epoch == 0 && !options_.initial_members.empty();
    status.state = founds ? "founding" : "joining";
  } else if (own->status == MemberStatus::kRemoved) {
    status.state = "left";
  } else {
    status.state = own->status == MemberStatus::kLeaving ? "leaving" : "running";
    status.serving = true;
  }
  // Vnodes are created lazily with their first key, so count the owned partitions instead.
  if (own) status.num_vnodes = partitions_of(configuration, own->node);
  return status;
}

// Explains to the operator why the node is not serving requests.
std::string NodeView::why_not_serving(const std::string& state, const Configuration& configuration,
                                      const ShardFigures& figures) const {
  if (state == "disk_stalled") {
    return "a disk operation has been pending for " + std::to_string(figures.disk.age_us / 1000) +
           " ms; check the device of data_dir";
  }
  if (state == "starting") {
    const std::string names = absl::StrJoin(names_of(configuration, figures.awaited), ", ");
    return names.empty() ? "contacting the other members"
                         : "waiting for other members to acknowledge this node's startup: " + names;
  }
  if (state == "founding") return "waiting for the other nodes in initial_members";
  if (state == "quarantined")
    return "this node's logical clock (HLC) is too far ahead of the other members; see its log for "
           "the remedy";
  if (state == "copy")
    return "the data directory is a clone or an outdated copy of one that has been in use since; "
           "its data is kept";
  if (state == "left") {
    return cluster::member_by_id(configuration, options_.node_id)
               ? "this node was replaced by another with the same node_id; its data is kept"
               : "this node was removed from its cluster; its data is kept";
  }
  if (!figures.why_joining.empty()) return figures.why_joining;
  if (configuration.epoch != 0) return "waiting to be admitted to the cluster";
  return options_.seed_nodes.empty() ? "this node is not in a cluster"
                                     : "not yet admitted by any of the seed_nodes";
}

void NodeView::status(Answer<NodeStatus> done) {
  collector_->gather([this, done = std::move(done)](std::vector<ShardSample> samples) {
    const std::shared_ptr<const Configuration> configuration = shards_.front()->configuration();
    NodeStatus status = status_of(*configuration);
    uint32_t vnodes = 0;
    for (const ShardSample& sample : samples) {
      vnodes += sample.figures.vnodes;
      const Service service = sample.figures.service;
      if (is_held(service)) status.state = "starting";
      if (service == Service::kQuarantined) status.state = "quarantined";
      if (service == Service::kNothing) status.state = "joining";
      if (service == Service::kCopy) status.state = "copy";
      if (is_held(service) || is_without_vnodes(service)) status.serving = false;
    }
    const ShardFigures& first = samples.front().figures;
    if (first.disk.stalled()) {
      status.state = "disk_stalled";
      status.serving = false;
    }
    status.alone = status.serving && first.alone;
    if (!status.serving) status.reason = why_not_serving(status.state, *configuration, first);
    status.num_vnodes = std::max(status.num_vnodes, vnodes);
    done(std::move(status));
  });
}

void NodeView::members(Answer<MembersInfo> done) {
  collector_->gather([this, done = std::move(done)](const std::vector<ShardSample>& samples) {
    const Configuration& configuration = *shards_.front()->configuration();
    MembersInfo all;
    all.plain_links = peers_.shared().counters.plain_links;
    for (const ShardSample& sample : samples) {
      for (const Protocol protocol : {Protocol::kHttp, Protocol::kTcp})
        all.plain_clients += sample.metrics.connections(protocol).plain_open;
    }
    for (const Member& member : configuration.members) {
      if (member.status == MemberStatus::kRemoved) continue;
      MemberInfo info;
      info.node_id = member.node_id;
      info.address = member.address;
      info.zone = member.zone;
      info.status = to_string(member.status);
      info.node = member.node;
      info.incarnation = member.admitted;
      info.partitions = partitions_of(configuration, member.node);
      const bool is_self = member.node_id == options_.node_id;
      const LinkFigures link = peers_.figures(member.address);
      info.connected = is_self || link.connected;
      info.encrypted = is_self ? peers_.shared().security.is_on() : link.encrypted;
      info.features = member.features;
      all.members.push_back(std::move(info));
    }
    done(std::move(all));
  });
}

void NodeView::ring(Answer<RingInfo> done) {
  with_configuration([this, done = std::move(done)](const Configuration& configuration) {
    RingInfo ring;
    ring.version = configuration.epoch;
    ring.features = configuration.features_on;
    const Member* own = self(configuration);
    if (own) ring.partitions_owned = partitions_of(configuration, own->node);
    for (const Partition& partition : configuration.partitions) {
      ring.partitions.push_back({partition.pv, names_of(configuration, partition.owners),
                                 names_of(configuration, partition.next)});
    }
    done(std::move(ring));
  });
}

HandoffInfo NodeView::handoff_of(const Configuration& configuration) const {
  HandoffInfo info;
  info.version = configuration.epoch;
  const Member* own = self(configuration);
  for (size_t p = 0; p < configuration.partitions.size(); ++p) {
    const Partition& partition = configuration.partitions[p];
    info.draining += partition.draining.empty() ? 0 : 1;
    info.draining_here += own && holds(partition.draining, own->node) ? 1 : 0;
    if (partition.move == 0) continue;
    info.moves.push_back({uint32_t(p), partition.move, names_of(configuration, partition.owners),
                          names_of(configuration, partition.next)});
  }
  return info;
}

void NodeView::handoff(Answer<HandoffInfo> done) {
  collector_->gather([this, done = std::move(done)](std::vector<ShardSample> samples) {
    const std::shared_ptr<const Configuration> configuration = shards_.front()->configuration();
    HandoffInfo info = handoff_of(*configuration);
    info.waits_for = names_of(
        *configuration, cluster::holding_up(*configuration, samples.front().figures.suspected));
    for (const Member& member : configuration->members) {
      if (member.status == MemberStatus::kJoining) info.joining.push_back(member.node_id);
    }
    const Service service = samples.front().figures.service;
    if (configuration->epoch == 0 || service == Service::kReading || service == Service::kNothing)
      info.joining.push_back(options_.node_id);
    info.figures = handoff_figures(sum_of(samples));
    done(std::move(info));
  });
}

void NodeView::repair(Answer<RepairInfo> done) {
  collector_->gather([done = std::move(done)](std::vector<ShardSample> samples) {
    done({repair_figures(sum_of(samples))});
  });
}

void NodeView::plan(PlanQuestion question, Answer<PlanInfo> done) {
  with_configuration(
      [question = std::move(question), done = std::move(done)](const Configuration& configuration) {
        done(plan_change(configuration, question));
      });
}

// ---- admin commands

void NodeView::change(ClusterChange change, Answer<AdminOutcome> done) {
  if (change.kind == ClusterChange::Kind::kJoin)
    return join_through(std::move(change), std::move(done));
  if (change.kind == ClusterChange::Kind::kUser) {
    done = [this, tell = std::move(done)](AdminOutcome outcome) {
      if (outcome.error) return tell(std::move(outcome));
      with_configuration([this, tell](const Configuration& configuration) {
        await_members(configuration.epoch, steady_us() + kConfirmationUs,
                      [tell, users = configuration.users](AdminOutcome confirmed) {
                        confirmed.users = users;
                        tell(std::move(confirmed));
                      });
      });
    };
  }
  if (change.node.empty()) change.node = options_.node_id;
  shards_.front()->post([this, change = std::move(change), done = std::move(done)]() mutable {
    change_now(std::move(change), std::move(done));
  });
}

void NodeView::await_members(uint64_t epoch, uint64_t until_us, const Answer<AdminOutcome>& done) {
  ShardLoop& first = *shards_.front();
  std::map<NodeNumber, PeerFigures> peers = first.figures().peers;
  std::vector<std::string> unconfirmed;
  for (const Member& member : first.configuration()->members) {
    if (member.node == first.node() || member.status == MemberStatus::kRemoved) continue;
    if (peers[member.node].epoch < epoch) unconfirmed.push_back(member.node_id);
  }
  if (unconfirmed.empty() || steady_us() >= until_us) return done({.unconfirmed = unconfirmed});
  const auto pause = std::make_shared<boost::asio::steady_timer>(first.loop(), kConfirmationPoll);
  pause->async_wait([this, pause, epoch, until_us, done](boost::system::error_code) {
    await_members(epoch, until_us, done);
  });
}

void NodeView::join_through(ClusterChange change, Answer<AdminOutcome> done) {
  const std::optional<Seed> seed = parse_seed(change.node);
  if (!seed) return done({unreachable(change.node, "invalid address")});
  const std::string name = seed->name;
  const std::string address = seed->address;
  PeerLink* const link = peers_.link(address);
  if (!link) return done({unreachable(address, "this node is stopping")});
  link->meet([this, change = std::move(change), done = std::move(done), name, address](
                 const pb::PeerHello* peer, const std::string& why) mutable {
    if (!peer) return done({unreachable(address, why)});
    if (!name.empty() && peer->node_id() != name) {
      return done({ClientError{ErrorCode::kConflict, Outcome::kRejected,
                               "the node at " + address + " does not have node_id " + name, ""}});
    }
    shards_.front()->post([this, change = std::move(change), done = std::move(done)]() mutable {
      change_now(std::move(change), std::move(done));
    });
  });
}

void NodeView::change_now(ClusterChange change, Answer<AdminOutcome> done) {
  change.request = ++last_request_;
  Waiting waiting;
  waiting.done = std::move(done);
  if (change.kind != ClusterChange::Kind::kLeave) {
    waiting.deadline = std::make_unique<boost::asio::steady_timer>(shards_.front()->loop());
    waiting.deadline->expires_after(kPatience);
    waiting.deadline->async_wait([this, request = change.request](boost::system::error_code error) {
      if (!error) answer_operator({request, late()});
    });
  }
  waiting_.emplace(change.request, std::move(waiting));
  shards_.front()->change_cluster(change);
}

void NodeView::answer_operator(ClusterChangeReply reply) {
  const auto found = waiting_.find(reply.request);
  if (found == waiting_.end()) return;  // already timed out
  const Answer<AdminOutcome> done = std::move(found->second.done);
  waiting_.erase(found);
  done({std::move(reply.error)});
}

void NodeView::full_sync(Answer<AdminOutcome> done) {
  for (ShardLoop* shard : shards_) {
    shard->post([shard] { shard->full_sync(); });
  }
  done({});
}

void NodeView::metrics(Answer<std::string> done) { collector_->scrape(std::move(done)); }

}  // namespace vordb::io
