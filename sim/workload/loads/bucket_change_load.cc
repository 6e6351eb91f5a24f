#include "sim/workload/loads/bucket_change_load.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/config/configuration.h"

namespace vordb::sim {
namespace {

// The load moves on to new sets, which keeps them small.
constexpr uint32_t kRequestsPerSet = 200;
constexpr uint32_t kActiveSets = 4;
constexpr uint64_t kMaxCommandPauseUs = 1'000'000;

}  // namespace

bool changes_quorums(const Scenario& scenario) {
  return std::ranges::any_of(scenario.workload.buckets, &WorkloadBucket::change_quorums);
}

BucketChangeLoad::BucketChangeLoad(const Scenario& scenario) : sites_(scenario.workload.sites) {
  for (const WorkloadBucket& plan : scenario.workload.buckets) {
    if (!plan.change_quorums || bucket_) continue;
    bucket_ = plan.config;
    site_ = plan.site.value_or(0);
  }
}

void BucketChangeLoad::step(FaultHost& host, const ChoiceStream& choices, uint64_t now_us) {
  std::vector<uint32_t> machines = host.machines_in_service();
  std::erase_if(machines, [&](uint32_t machine) {
    return !host.machine(machine).is_up() || !host.accepts_clients(machine) ||
           machine % sites_ != site_;
  });
  if (machines.empty()) return;
  const uint32_t machine = machines[choices.below(Decision::kMachine, machines.size())];
  const Destination destination{machine, host.machine(machine).start_id()};
  continue_change(host, choices, destination, now_us);
  send_request(host, choices, destination);
}

void BucketChangeLoad::send_request(FaultHost& host, const ChoiceStream& choices,
                                    Destination destination) {
  // Each machine has its own clients, so that one that hangs does not stop the others.
  const size_t client = (destination.machine * 4 + ++last_tag_ % 4) % requests_.size();
  std::optional<Request>& pending = requests_[client];
  if (pending && !pending->destination.has_ended(host)) return;
  const uint32_t key =
      last_tag_ / kRequestsPerSet + uint32_t(choices.below(Decision::kKey, kActiveSets));
  // Read repair would hide an unreplicated write before the guarantee applies to it.
  const bool is_read = choices.chance(Decision::kOperation, strict_period_ != 0 ? 700'000 : 10'000);
  pending = {destination,        last_tag_,      key,         is_read,
             known_[key].size(), strict_period_, disk_losses_};
  ClientRequest request;
  request.operation = is_read ? Operation::kSetMembers : Operation::kSetAdd;
  request.bucket = bucket_->name;
  request.key = absl::StrCat("set", key);
  if (!is_read) request.elements = {absl::StrCat(last_tag_)};
  host.machine(destination.machine)
      .submit_direct_request(kFirstClient + uint32_t(client), last_tag_, std::move(request));
}

void BucketChangeLoad::record_reply(uint32_t client, uint32_t tag, const ClientReply& reply,
                                    Findings& findings) {
  std::optional<Request>& pending = requests_[client - kFirstClient];
  if (!pending || pending->tag != tag) return;
  const Request request = *std::exchange(pending, std::nullopt);
  if (reply.kind == ClientReply::Kind::kError || request.losses != disk_losses_) return;
  std::vector<std::string>& known = known_[request.key];
  if (!request.is_read) return known.push_back(absl::StrCat(tag));
  if (request.period == 0 || request.period != strict_period_) return;
  if (is_excused_) return findings.record_excuse(Property::kQuorumReadYourWrites);
  findings.record_check(Property::kQuorumReadYourWrites, request.required != 0);
  std::set<std::string> returned(reply.items.begin(), reply.items.end());
  for (size_t i = 0; i < request.required; ++i) {
    if (returned.contains(known[i])) continue;
    return findings.record_violation(
        Property::kQuorumReadYourWrites,
        absl::StrCat("after a change of the quorums of ", bucket_->name, ", request ", tag,
                     " read set", request.key, " without the earlier element ", known[i]));
  }
  for (const std::string& element : known) returned.erase(element);
  known.insert(known.end(), returned.begin(), returned.end());
}

void BucketChangeLoad::continue_change(FaultHost& host, const ChoiceStream& choices,
                                       Destination destination, uint64_t now_us) {
  if (command_ && command_->destination && command_->destination->has_ended(host))
    command_ = Command{command_->update};
  if (command_ && command_->has_returned) {
    if (is_strict(command_->update) && strict_period_ == 0) strict_period_ = ++periods_;
    command_.reset();
    next_command_us_ = now_us + choices.below(Decision::kDuration, kMaxCommandPauseUs);
  } else if (command_ && command_->destination) {
    // Sometimes the next command replaces a change that has been committed, but is still pending.
    const auto configuration =
        host.machine(command_->destination->machine).shards()[0].configuration();
    const Bucket* bucket = configuration->bucket(std::string_view(bucket_->name));
    const BucketUpdate& update = command_->update;
    if (bucket && bucket->change && bucket->change->to.write == update.write_quorum &&
        bucket->change->to.read == update.read_quorum &&
        choices.chance(Decision::kOperation, 2'000))
      command_.reset();
  }
  if (now_us < next_command_us_ || (command_ && command_->destination)) return;
  if (!command_) {
    const auto pick_quorum = [&] {
      return uint8_t(choices.between(Decision::kOperation, 1, bucket_->replication_n));
    };
    uint8_t w = pick_quorum(), r = pick_quorum();
    // Writes with W = 1 are the ones that the next change is most likely to leave behind.
    if (strict_period_ != 0 && choices.chance(Decision::kOperation, 700'000)) w = r = 1;
    command_ = Command{{bucket_->name, w, r}};
    if (!is_strict(command_->update)) strict_period_ = 0;
  }
  command_->destination = destination;
  next_command_us_ = now_us + 20 * kStepUs;  // for a retry
  ClusterChange change{ClusterChange::Kind::kBucket, ++last_request_id_, "", /*accept_loss=*/true};
  change.bucket = command_->update;
  host.machine(destination.machine).change_cluster(change);
}

void BucketChangeLoad::record_command_reply(const ClusterChangeReply& reply) {
  if (!command_ || reply.request != last_request_id_) return;
  command_->has_returned = !reply.error;
  if (reply.error) command_->destination.reset();
}

void BucketChangeLoad::record_disk_loss() {
  ++disk_losses_;
  known_.clear();
}

}  // namespace vordb::sim
