#include "core/cluster/shard_start.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/env/membership_knobs.h"
#include "core/schema/constraints.h"
#include "core/storage/codec.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/storage/record_keys.h"

namespace vordb {

namespace {

constexpr uint32_t kFormat = 2;

// Returns NotFound if the record does not exist.
absl::Status read_record(Env& env, const std::string& key, google::protobuf::Message* message) {
  ReadRequest request;
  request.begin = key;
  const ReadResult result = env.disk.read_at_start(request);
  if (!result.status.ok()) return result.status;
  if (result.records.empty()) return absl::NotFoundError("record not found");
  const absl::Status status = open_record(key, result.records[0].value, message);
  if (!status.ok() || !has_unknown_fields(*message)) return status;
  return absl::FailedPreconditionError(
      "data directory was written by a newer version; upgrade VorDB");
}

// Loads the start history of this disk and the accepted starts of the other members.
absl::Status read_lives(Env& env, const pb::NodeRecord& node, StartState* state) {
  const uint64_t position = env.disk.position();
  pb::LivesRecord record;
  const absl::Status status = read_record(env, vnode::lives_record_key(), &record);
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  state->lives = cluster::Lives(record);
  state->life.now = {record.life(), node.boot(), position};
  if (record.boot() != node.boot()) {
    // The previous version did not write this record, so assume that its start served.
    state->life.served = {0, node.boot(), position};
  } else if (record.serves()) {
    state->life.served = {record.life(), record.boot(), position};
  } else {
    state->life.served = cluster::from_pb(record.served());
  }
  return absl::OkStatus();
}

absl::Status write_node(Env& env, const pb::NodeRecord& node, const StartState& state,
                        const Configuration* founding) {
  Batch batch;
  put_node(node, &batch);
  put_lives(state.life, state.lives, &batch);
  if (founding) put_configuration(*founding, &batch);
  return env.disk.commit_at_start(batch);
}

Configuration founding_alone(const NodeOptions& options, uint64_t nonce, Env& env) {
  Member first;
  first.node = 1;
  first.node_id = options.node_id;
  first.address = options.address;
  first.zone = options.zone;
  first.nonce = nonce;
  first.features = options.features;
  return cluster::founding_entry(options, {first}, env.random);
}

// Assigns a disk ID, which a node needs while it may still become an initial member.
void name_disk(Env& env, pb::NodeRecord* node) {
  node->set_disk_id(cluster::draw_disk_id(env.random));
  node->set_nonce(cluster::nonce_of(node->disk_id()));
}

void begin_life(uint64_t boot, Env& env, StartState* state) {
  state->life.now.id = env.random.next() | 1;
  state->life.now.boot = boot;
}

// Initializes an empty disk.
absl::Status begin(const NodeOptions& options, Env& env, pb::NodeRecord* node, StartState* state) {
  *node = node_record(options, 1, 0);
  begin_life(1, env, state);
  if (!options.initial_members.empty() || !options.seed_nodes.empty()) {
    name_disk(env, node);
    return write_node(env, *node, *state, nullptr);
  }
  node->set_nonce(env.random.next() | 1);
  const Configuration founding = founding_alone(options, node->nonce(), env);
  node->set_node(founding.last_node);
  return write_node(env, *node, *state, &founding);
}

absl::Status check_identity(const NodeOptions& options, const pb::NodeRecord& node) {
  if (node.format() != kFormat) {
    return absl::FailedPreconditionError(
        absl::StrCat("the data directory has format version ", node.format(),
                     ", but this binary supports only version ", kFormat));
  }
  if (node.node_id() != options.node_id) {
    return absl::FailedPreconditionError(absl::StrCat("the data directory belongs to node ",
                                                      node.node_id(), ", not ", options.node_id));
  }
  if (node.ring_size() != options.ring_size) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the cluster was created with ring_size ", node.ring_size(), ", not ", options.ring_size));
  }
  return absl::OkStatus();
}

absl::Status read_configuration(Env& env, StartState* state) {
  pb::Configuration record;
  const absl::Status status = read_record(env, vnode::configuration_record_key(), &record);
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
  state->incarnation = self->admitted;
  state->configuration = std::make_shared<const Configuration>(*std::move(configuration));
  return absl::OkStatus();
}

// A leaving or removed member need not support newly enabled features.
absl::Status check_features(const NodeOptions& options, const StartState& state) {
  const Member* own = state.configuration->member(state.node);
  if (!own || own->status == MemberStatus::kLeaving || own->status == MemberStatus::kRemoved) {
    return absl::OkStatus();
  }
  const Features lacks = lacking(state.configuration->features_on, options.features);
  if (lacks.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(switched_on_text(lacks));
}

// initial_members takes effect only at the first start.
void warn_of_other_members(const std::vector<Seed>& listed, const pb::NodeRecord& node, Env& env) {
  if (node.node() == 0 || listed.empty()) return;
  if (node.founded_with() == cluster::members_text(listed)) return;
  env.telemetry.log(LogLevel::kWarning,
                    "initial_members is ignored: this node is already a member, and was not "
                    "bootstrapped with this list");
}

absl::Status read_founding(const pb::NodeRecord& node, StartState* state) {
  state->founding.disk_id = node.disk_id();
  state->founding.founder = node.founder();
  if (!node.has_founding_entry()) return absl::OkStatus();
  absl::StatusOr<Configuration> entry = from_pb(node.founding_entry());
  if (!entry.ok()) return entry.status();
  state->founding.entry = std::make_shared<const Configuration>(*std::move(entry));
  return absl::OkStatus();
}

absl::Status read_votes(Env& env, StartState* state) {
  pb::AcceptorRecord record;
  const absl::Status status = read_record(env, vnode::acceptor_record_key(), &record);
  if (absl::IsNotFound(status)) return absl::OkStatus();
  if (!status.ok()) return status;
  absl::StatusOr<cluster::Votes> votes = cluster::from_pb(record);
  if (!votes.ok()) return votes.status();
  state->votes = *std::move(votes);
  return absl::OkStatus();
}

absl::Status read_hlc_upper_bound(Env& env, StartState* state) {
  if (is_without_vnodes(state->service)) return absl::OkStatus();
  const ReadResult rows = env.disk.read_at_start(vnode::read_hlc_upper_bounds());
  if (!rows.status.ok()) return rows.status;
  return vnode::decode_hlc_upper_bounds(rows.records, &state->hlc_upper_bound);
}

// Ignores a record that this disk wrote under a previous member number.
absl::Status read_damage(Env& env, StartState* state) {
  pb::DamageRecord record;
  const absl::Status status = read_record(env, vnode::damage_record_key(), &record);
  if (absl::IsNotFound(status)) return absl::OkStatus();
  state->damaged = status.ok() && record.node() == state->node;
  return status;
}

}  // namespace

void put_node(const pb::NodeRecord& node, Batch* batch) {
  const std::string key = vnode::node_record_key();
  batch->put(kMetaFamily, key, seal_record(key, node));
}

void put_lives(const cluster::DiskLife& life, const cluster::Lives& others, Batch* batch) {
  const std::string key = vnode::lives_record_key();
  pb::LivesRecord record;
  record.set_boot(life.now.boot);
  record.set_life(life.now.id);
  cluster::to_pb(life.served, record.mutable_served());
  record.set_serves(life.served.id == life.now.id);
  others.add_to(record);
  batch->put(kMetaFamily, key, seal_record(key, record));
}

void put_configuration(const Configuration& configuration, Batch* batch) {
  const std::string key = vnode::configuration_record_key();
  pb::Configuration record;
  to_pb(configuration, &record);
  batch->put(kMetaFamily, key, seal_record(key, record));
}

pb::NodeRecord node_record(const NodeOptions& options, uint64_t boot, uint64_t nonce) {
  pb::NodeRecord node;
  node.set_node_id(options.node_id);
  node.set_boot(boot);
  node.set_column_families(options.column_families);
  node.set_ring_size(options.ring_size);
  node.set_format(kFormat);
  node.set_nonce(nonce);
  return node;
}

absl::StatusOr<StartState> start_node(uint16_t shard, const NodeOptions& options, Env& env) {
  std::vector<Seed> listed;
  if (!options.initial_members.empty()) {
    absl::StatusOr<std::vector<Seed>> members = cluster::listed_members(options);
    if (!members.ok()) {
      return absl::FailedPreconditionError(
          absl::StrCat("initial_members ", members.status().message()));
    }
    listed = *std::move(members);
  }
  StartState state;
  pb::NodeRecord node;
  absl::Status status = read_record(env, vnode::node_record_key(), &node);
  if (absl::IsNotFound(status) && shard == 0) {
    status = begin(options, env, &node, &state);
  } else if (status.ok()) {
    status = check_identity(options, node);
    if (status.ok()) status = read_lives(env, node, &state);
    if (status.ok() && shard == 0) {
      node.set_boot(node.boot() + 1);
      begin_life(node.boot(), env, &state);
      if (node.node() == 0 && node.disk_id().empty()) name_disk(env, &node);
      warn_of_other_members(listed, node, env);
      status = write_node(env, node, state, nullptr);
    }
  }
  if (!status.ok()) return status;
  state.node = node.node();
  state.nonce = node.nonce();
  state.column_families = uint16_t(node.column_families());
  if (status = read_configuration(env, &state); !status.ok()) return status;
  if (node.outdated()) {
    state.service = Service::kNothing;
  } else if (env.knobs.membership.hold_intervals != 0 &&
             state.configuration->has_others(state.node)) {
    state.service = Service::kHeld;
  }
  if (status = read_hlc_upper_bound(env, &state); !status.ok()) return status;
  if (status = check_features(options, state); !status.ok()) return status;
  if (status = read_founding(node, &state); !status.ok()) return status;
  if (status = read_damage(env, &state); !status.ok()) return status;
  if (status = read_votes(env, &state); !status.ok()) return status;
  if (shard != 0 || state.node == 0 || state.service != Service::kFull) return state;
  state.life.served = state.life.now;
  Batch batch;
  put_lives(state.life, state.lives, &batch);
  if (status = env.disk.commit_at_start(batch); !status.ok()) return status;
  return state;
}

}  // namespace vordb
