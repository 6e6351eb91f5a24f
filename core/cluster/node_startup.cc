#include "core/cluster/node_startup.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/node/clone_detector.h"
#include "core/cluster/node/records.h"
#include "core/env/membership_knobs.h"
#include "core/schema/constraint_checker.h"
#include "core/storage/codec.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/storage/migration.h"
#include "core/storage/record_keys.h"

namespace vordb {

namespace {

// Returns NotFound if the record does not exist.
absl::Status read_record(Env& env, const std::string& key, google::protobuf::Message* message) {
  ReadRequest request;
  request.begin = key;
  const ReadResult result = env.disk.read_at_start(request);
  if (!result.status.ok()) return result.status;
  if (result.records.empty()) return absl::NotFoundError("record not found");
  absl::Status status = decode_record(key, result.records[0].value, message);
  if (!status.ok() || !has_unknown_fields(*message)) return status;
  return absl::FailedPreconditionError(
      "data directory was written by a newer version; upgrade VorDB");
}

// Loads the start history of this disk and the accepted starts of the other members.
absl::Status read_starts(Env& env, const pb::NodeRecord& node, StartupState* state) {
  const uint64_t position = env.disk.position();
  pb::StartsRecord record;
  absl::Status status = read_record(env, vnode::start_history_key(), &record);
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  state->peer_processes = cluster::PeerProcessTracker(record);
  state->history.current = {record.start_id(), node.boot(), position};
  state->history.has_handed_over = record.handed_over();
  for (const pb::ProcessRecord& process : record.earlier_serving())
    state->history.earlier_serving.push_back(cluster::from_pb(process));
  if (record.boot() != node.boot()) {
    // The previous version did not write this record, so assume that its start served.
    state->history.last_serving = {0, node.boot(), position};
  } else if (record.serving()) {
    state->history.last_serving = {record.start_id(), record.boot(), position};
  } else {
    state->history.last_serving = cluster::from_pb(record.last_serving());
  }
  return absl::OkStatus();
}

absl::Status write_node(Env& env, const pb::NodeRecord& node, const StartupState& state,
                        const Configuration* initial) {
  Batch batch;
  cluster::put_node(node, &batch);
  cluster::put_process_history(state.history, state.peer_processes, &batch);
  if (initial) cluster::put_configuration(*initial, &batch);
  return env.disk.commit_at_start(batch);
}

Configuration single_node_configuration(const NodeOptions& options, uint64_t nonce, Env& env) {
  Member first;
  first.node = 1;
  first.node_id = options.node_id;
  first.address = options.address;
  first.zone = options.zone;
  first.site = options.site;
  first.nonce = nonce;
  first.features = options.features;
  return cluster::make_bootstrap_entry(options, {first}, env.random);
}

// Assigns a disk ID, which a node needs while it may still become an initial member.
void assign_disk_id(Env& env, pb::NodeRecord* node) {
  node->set_disk_id(cluster::random_disk_id(env.random));
  node->set_nonce(cluster::nonce_from_disk_id(node->disk_id()));
}

void begin_start(uint64_t boot, Env& env, StartupState* state) {
  state->history.current.id = env.random.next() | 1;
  state->history.current.boot = boot;
}

// Initializes an empty disk.
absl::Status initialize_disk(const NodeOptions& options, Env& env, pb::NodeRecord* node,
                             StartupState* state) {
  *node = cluster::node_record(options, 1, 0);
  begin_start(1, env, state);
  if (!options.initial_members.empty() || !options.seed_nodes.empty()) {
    assign_disk_id(env, node);
    return write_node(env, *node, *state, nullptr);
  }
  node->set_nonce(env.random.next() | 1);
  const Configuration initial = single_node_configuration(options, node->nonce(), env);
  node->set_node(initial.last_node);
  return write_node(env, *node, *state, &initial);
}

absl::Status check_identity(const NodeOptions& options, const pb::NodeRecord& node) {
  if (absl::Status format = check_data_format(node); !format.ok()) return format;
  if (node.node_id() != options.node_id) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the data directory belongs to node ", node.node_id(), ", not ", options.node_id,
        "; set node_id to ", node.node_id(), ", or use another data_dir"));
  }
  if (node.ring_size() != options.ring_size) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the cluster was created with ring_size ", node.ring_size(), ", not ", options.ring_size));
  }
  return absl::OkStatus();
}

absl::Status read_configuration(Env& env, StartupState* state) {
  pb::Configuration record;
  absl::Status status = read_record(env, vnode::configuration_record_key(), &record);
  if (absl::IsNotFound(status) && state->node == 0) {
    state->configuration = std::make_shared<const Configuration>();
    return absl::OkStatus();
  }
  if (absl::IsNotFound(status)) return absl::DataLossError("the configuration record is missing");
  if (!status.ok()) return status;
  absl::StatusOr<Configuration> configuration = from_pb(record);
  if (!configuration.ok()) return configuration.status();
  const Member* self = configuration->member(state->node);
  if (!self) return absl::DataLossError("the stored configuration does not contain this node");
  state->incarnation = self->admission_epoch;
  state->configuration = std::make_shared<const Configuration>(*std::move(configuration));
  return absl::OkStatus();
}

// A leaving or removed member need not support newly enabled features.
absl::Status check_features(const NodeOptions& options, const StartupState& state) {
  const Member* own = state.configuration->member(state.node);
  if (!own || own->status == MemberStatus::kLeaving || own->status == MemberStatus::kRemoved) {
    return absl::OkStatus();
  }
  const Features missing =
      missing_features(state.configuration->enabled_features, options.features);
  if (missing.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(missing_features_message(missing));
}

absl::Status check_site(const NodeOptions& options, const StartupState& state) {
  const Member* own = state.configuration->member(state.node);
  if (!own || own->site == options.site) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "this node belongs to site ", own->site, ", not ", options.site, "; set site to ", own->site,
      ". To change its site, let the node leave the cluster and join with an empty data_dir"));
}

// initial_members takes effect only at the first start.
void warn_if_initial_members_differ(const std::vector<Seed>& listed, const pb::NodeRecord& node,
                                    Env& env) {
  if (node.node() == 0 || listed.empty()) return;
  if (node.initial_members() == cluster::format_members(listed)) return;
  env.telemetry.log(LogLevel::kWarning,
                    "initial_members is ignored: this node is already a member, and was not "
                    "bootstrapped with this list");
}

absl::Status read_bootstrap_record(const pb::NodeRecord& node, StartupState* state) {
  state->bootstrap.disk_id = node.disk_id();
  state->bootstrap.leader_disk_id = node.leader_disk_id();
  if (!node.has_bootstrap_entry()) return absl::OkStatus();
  absl::StatusOr<Configuration> entry = from_pb(node.bootstrap_entry());
  if (!entry.ok()) return entry.status();
  state->bootstrap.entry = std::make_shared<const Configuration>(*std::move(entry));
  return absl::OkStatus();
}

absl::Status read_votes(Env& env, StartupState* state) {
  pb::AcceptorRecord record;
  absl::Status status = read_record(env, vnode::acceptor_record_key(), &record);
  if (absl::IsNotFound(status)) return absl::OkStatus();
  if (!status.ok()) return status;
  absl::StatusOr<cluster::AcceptorState> votes = cluster::from_pb(record);
  if (!votes.ok()) return votes.status();
  const Configuration& current = *state->configuration;
  if (votes->epoch == current.epoch + 1 && votes->value && !is_successor(current, *votes->value))
    return absl::DataLossError("the stored vote does not match the stored configuration");
  state->votes = *std::move(votes);
  return absl::OkStatus();
}

absl::Status read_hlc_upper_bound(Env& env, StartupState* state) {
  if (has_no_vnodes(state->service)) return absl::OkStatus();
  const ReadResult rows = env.disk.read_at_start(vnode::read_hlc_upper_bounds());
  if (!rows.status.ok()) return rows.status;
  return vnode::decode_hlc_upper_bounds(rows.records, &state->hlc_upper_bound);
}

// Ignores a record that this disk wrote under a previous member number.
absl::Status read_corruption_flag(Env& env, StartupState* state) {
  pb::CorruptionRecord record;
  absl::Status status = read_record(env, vnode::corruption_record_key(), &record);
  if (absl::IsNotFound(status)) return absl::OkStatus();
  state->has_corruption = status.ok() && record.node() == state->node;
  return status;
}

}  // namespace

absl::StatusOr<StartupState> start_node(uint16_t shard, const NodeOptions& options, Env& env) {
  std::vector<Seed> listed;
  if (!options.initial_members.empty()) {
    absl::StatusOr<std::vector<Seed>> members = cluster::parse_initial_members(options);
    if (!members.ok()) {
      return absl::FailedPreconditionError(
          absl::StrCat("initial_members ", members.status().message()));
    }
    listed = *std::move(members);
  }
  StartupState state;
  pb::NodeRecord node;
  absl::Status status = read_record(env, vnode::node_record_key(), &node);
  if (absl::IsNotFound(status) && shard == 0) {
    status = initialize_disk(options, env, &node, &state);
  } else if (status.ok()) {
    status = check_identity(options, node);
    if (status.ok()) status = read_starts(env, node, &state);
    if (status.ok() && shard == 0) status = migrate_records(env.disk, node);
    if (status.ok() && shard == 0) {
      node.set_boot(node.boot() + 1);
      begin_start(node.boot(), env, &state);
      if (node.node() == 0 && node.disk_id().empty()) assign_disk_id(env, &node);
      warn_if_initial_members_differ(listed, node, env);
      status = write_node(env, node, state, nullptr);
    }
  }
  if (!status.ok()) return status;
  state.node = node.node();
  state.nonce = node.nonce();
  state.column_families = uint16_t(node.column_families());
  if (status = read_configuration(env, &state); !status.ok()) return status;
  if (status = check_site(options, state); !status.ok()) return status;
  if (state.node != 0 && node.superseded_cluster() == state.configuration->cluster_hash())
    state.superseded_cluster = node.superseded_cluster();
  if (cluster::can_be_displaced(*state.configuration) || state.superseded_cluster != 0)
    state.displaced_by = node.displaced_by();
  if (node.outdated()) {
    state.service = ServiceLevel::kNoData;
  } else if ((env.knobs.membership.start_wait_intervals != 0 &&
              state.configuration->has_other_members(state.node)) ||
             (options.first_start_wait_ms != 0 &&
              cluster::may_replace_member(*state.configuration, state.history))) {
    state.service = ServiceLevel::kStarting;
  }
  if (status = read_hlc_upper_bound(env, &state); !status.ok()) return status;
  // The previous process ended at about this bound. The next commit raises the bound, so the time
  // must be stored before, or a second crash would hide the lag from the first (S10).
  if (state.configuration->has_several_sites())
    state.peer_processes.default_synced_ms(state.hlc_upper_bound.ms());
  if (status = check_features(options, state); !status.ok()) return status;
  if (status = read_bootstrap_record(node, &state); !status.ok()) return status;
  if (status = read_corruption_flag(env, &state); !status.ok()) return status;
  if (status = read_votes(env, &state); !status.ok()) return status;
  if (shard != 0 || state.node == 0 || state.service != ServiceLevel::kNormal) return state;
  state.history.mark_serving();
  Batch batch;
  cluster::put_process_history(state.history, state.peer_processes, &batch);
  if (status = env.disk.commit_at_start(batch); !status.ok()) return status;
  return state;
}

}  // namespace vordb
