#include "core/cluster/founding.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/big_endian.h"
#include "core/cluster/founder_settings.h"
#include "core/cluster/operations.h"
#include "core/cluster/quorum.h"

namespace vordb::cluster {

namespace {

constexpr size_t kAddressBytesMax = 1024;
constexpr uint64_t kAgainUs = 300'000;
constexpr size_t kWarningsMax = 64;

pb::ClusterMessage entry_message(const Configuration& configuration, const std::string& founder,
                                 const std::string& reply_address) {
  pb::ClusterMessage body;
  pb::FoundingEntry* entry = body.mutable_founding_entry();
  entry->set_founder(founder);
  to_pb(configuration, entry->mutable_configuration());
  entry->set_reply_address(reply_address);
  return body;
}

}  // namespace

absl::StatusOr<std::vector<Seed>> listed_members(const NodeOptions& options) {
  std::vector<Seed> members;
  bool named = false;
  for (const std::string& text : options.initial_members) {
    const std::optional<Seed> member = parse_initial_member(text);
    if (!member || member->address.size() > kAddressBytesMax) {
      return absl::InvalidArgumentError(
          absl::StrCat("contains the invalid entry \"", text,
                       "\": expected node_id=host:port, with a cluster port from 1 to 65535 and "
                       "IPv6 addresses in brackets"));
    }
    for (const Seed& other : members) {
      if (other.name == member->name || other.address == member->address) {
        return absl::InvalidArgumentError(
            absl::StrCat("contains both ", member->name, "=", member->address, " and ", other.name,
                         "=", other.address, ": names and addresses must be unique"));
      }
    }
    named |= member->name == options.node_id;
    members.push_back(*member);
  }
  if (members.size() > kFoundersMax) {
    return absl::InvalidArgumentError(absl::StrCat("must list at most ", kFoundersMax, " members"));
  }
  if (!named) {
    return absl::InvalidArgumentError(absl::StrCat("must include this node, ", options.node_id));
  }
  if (!options.seed_nodes.empty()) {
    return absl::InvalidArgumentError(
        "and seed_nodes are mutually exclusive; set only one of them");
  }
  std::sort(members.begin(), members.end(),
            [](const Seed& a, const Seed& b) { return a.name < b.name; });
  return members;
}

std::string members_text(const std::vector<Seed>& members) {
  return absl::StrJoin(members, ",", [](std::string* out, const Seed& member) {
    absl::StrAppend(out, member.name, "=", member.address);
  });
}

Configuration founding_entry(const NodeOptions& options, std::vector<Member> members,
                             Random& random) {
  std::string cluster_id;
  append_big_endian(cluster_id, random.next());
  append_big_endian(cluster_id, random.next());
  BucketConfig defaults;
  defaults.ttl_seconds = options.default_ttl_seconds;
  defaults.replication_n = options.replication_n;
  defaults.write_quorum = options.default_write_quorum;
  defaults.read_quorum = options.default_read_quorum;
  return found_cluster(std::move(cluster_id), options.ring_size, std::move(members), defaults);
}

std::string draw_disk_id(Random& random) {
  std::string disk_id;
  append_big_endian(disk_id, random.next());
  append_big_endian(disk_id, random.next());
  return disk_id;
}

uint64_t nonce_of(std::string_view disk_id) {
  return read_big_endian<uint64_t>(disk_id.substr(0, sizeof(uint64_t))) | 1;
}

Founding::Founding(const NodeOptions& options, FoundingRecord record)
    : options_(options), settings_(founder_settings(options)), record_(std::move(record)) {
  if (options_.initial_members.empty()) {
    survey_.emplace(options_, record_.disk_id, settings_);
  } else {
    // Validated at startup.
    members_ = *listed_members(options_);
  }
}

// The first member by node ID leads, unless it is already bound to an earlier leader.
bool Founding::decides() const {
  if (record_.entry) return true;
  if (members_.empty() || members_.front().name != options_.node_id) return false;
  return record_.founder.empty() || record_.founder == record_.disk_id;
}

// A binding from a member's previous disk is not valid for its current disk.
void Founding::found_with(const std::vector<Founder>& founders) {
  members_.clear();
  for (const Founder& founder : founders) {
    members_.push_back({founder.node_id, founder.address});
    const auto answer = answers_.find(founder.node_id);
    if (answer != answers_.end() && answer->second.disk_id != founder.disk_id)
      answers_.erase(answer);
  }
}

void Founding::tick(uint64_t now_us, Random& random, FoundingEffects& effects) {
  if (survey_) {
    survey_->tick(now_us, random, &effects.letters);
    found_with(survey_->founders(now_us));
  }
  if (decides() && !record_.entry) decide(random, effects);
  choose(effects);
  if (now_us < again_us_) return;
  again_us_ = now_us + kAgainUs + random.next() % kAgainUs;
  refused_.clear();
  if (record_.entry && !writing_) send_entries(effects);
  for (const Seed& member : members_) {
    if (member.name != options_.node_id) send_hello(member.address, effects);
  }
}

void Founding::step(const pb::ClusterMessage& message, uint64_t now_us, FoundingEffects& effects) {
  if (message.has_seed_call()) receive_seed_call(message.seed_call(), now_us, effects);
  if (message.has_founding_hello()) receive_hello(message.founding_hello(), effects);
  if (message.has_founding_entry()) receive_entry(message.founding_entry(), effects);
  if (message.has_founding_stored()) receive_stored(message.founding_stored());
  if (message.has_founding_refusal() && message.founding_refusal().disk_id() == record_.disk_id) {
    warn_once(message.founding_refusal().message(), effects);
  }
  choose(effects);
}

void Founding::receive_seed_call(const pb::SeedCall& call, uint64_t now_us,
                                 FoundingEffects& effects) {
  if (!call.answers().empty() || call.disk_id() == record_.disk_id) {
    if (survey_) survey_->hear(call, now_us);
    return;
  }
  const Founder self{options_.node_id, options_.address, record_.disk_id};
  effects.letters.emplace_back(call.address(), answer_to(call, self, settings_));
}

void Founding::durable(FoundingEffects& effects) {
  writing_ = false;
  if (!decides()) {
    if (!members_.empty()) send_hello(members_.front().address, effects);
    return;
  }
  send_entries(effects);
  choose(effects);
}

// The entry is chosen once a majority of the initial members have stored it.
void Founding::choose(FoundingEffects& effects) const {
  if (!record_.entry || writing_) return;
  if (is_majority(1 + stored_.size(), record_.entry->members.size()))
    effects.chosen = record_.entry;
}

void Founding::receive_hello(const pb::FoundingHello& hello, FoundingEffects& effects) {
  const auto refuse = [&](std::string why) {
    warn_once(why, effects);
    if (!refused_.insert(hello.node_id()).second) return;
    effects.letters.emplace_back(hello.reply_address(), founding_refusal(hello, std::move(why)));
  };
  if (hello.text() != settings_) {
    return refuse("bootstrap: settings differ: " +
                  settings_difference(options_.node_id, settings_, hello.node_id(), hello.text()));
  }
  if (hello.node_id() == options_.node_id || members_.empty()) return;
  if (hello.node_id() != members_.front().name) {
    if (!decides() || writing_) return;
    if (record_.entry) {
      const Member* member = member_by_id(*record_.entry, hello.node_id());
      if (member && member->disk_id == hello.disk_id()) return;
      return refuse(
          absl::StrCat("bootstrap: ", hello.node_id(),
                       " is in the initial configuration with a disk that has been lost; replace "
                       "the member once the cluster is serving. If it never serves, empty the data "
                       "directories of all initial members and restart them"));
    }
    answers_.erase(hello.node_id());
    if (hello.founder() == record_.disk_id) {
      answers_[hello.node_id()] =
          Answer{hello.disk_id(), hello.zone(),
                 Features(hello.features().begin(), hello.features().end())};
    }
    return;
  }
  if (record_.founder.empty()) {
    record_.founder = hello.disk_id();
    writing_ = effects.record_changed = true;
  } else if (record_.founder != hello.disk_id()) {
    refuse(absl::StrCat("bootstrap: ", options_.node_id, " is bound to a lost disk of ",
                        hello.node_id(),
                        ". If no initial member is serving, no write was acknowledged: empty the "
                        "data directories of all initial members and restart them"));
  } else if (!writing_) {
    send_hello(hello.reply_address(), effects);
  }
}

// Every member must be bound to this disk. One that is not may be bound to another disk of the
// leader, or may have stored that disk's entry.
void Founding::decide(Random& random, FoundingEffects& effects) {
  std::vector<Member> members;
  for (const Seed& listed : members_) {
    const bool own = listed.name == options_.node_id;
    const auto answer = answers_.find(listed.name);
    if (!own && answer == answers_.end()) return;
    Member member;
    member.node = NodeNumber(members.size() + 1);
    member.node_id = listed.name;
    member.address = listed.address;
    member.zone = own ? options_.zone : answer->second.zone;
    member.features = own ? options_.features : answer->second.features;
    member.disk_id = own ? record_.disk_id : answer->second.disk_id;
    member.nonce = nonce_of(member.disk_id);
    members.push_back(std::move(member));
  }
  record_.entry =
      std::make_shared<const Configuration>(founding_entry(options_, std::move(members), random));
  record_.founder = record_.disk_id;
  writing_ = effects.record_changed = true;
}

void Founding::receive_entry(const pb::FoundingEntry& entry, FoundingEffects& effects) {
  // The leader only waits for confirmations of its own entry.
  if (decides() || writing_) return;
  absl::StatusOr<Configuration> told = vordb::from_pb(entry.configuration());
  if (!told.ok() || told->ring_size != options_.ring_size) {
    return warn_once("bootstrap: rejected a malformed initial configuration", effects);
  }
  const Member* self = member_by_id(*told, options_.node_id);
  if (entry.founder() != record_.founder || !self || self->disk_id != record_.disk_id) {
    return warn_once("bootstrap: rejected an initial configuration that is not for this disk",
                     effects);
  }
  effects.chosen = std::make_shared<const Configuration>(*std::move(told));
}

void Founding::receive_stored(const pb::FoundingStored& stored) {
  if (!record_.entry || stored.founder() != record_.disk_id) return;
  for (const Member& m : record_.entry->members) {
    if (m.disk_id == stored.disk_id() && m.disk_id != record_.disk_id) stored_.insert(m.disk_id);
  }
}

// A hello reports the binding only once it is durable.
void Founding::send_hello(const std::string& address, FoundingEffects& effects) const {
  pb::ClusterMessage body;
  pb::FoundingHello* hello = body.mutable_founding_hello();
  hello->set_node_id(options_.node_id);
  hello->set_disk_id(record_.disk_id);
  hello->set_zone(options_.zone);
  if (!writing_) hello->set_founder(founder());
  hello->set_text(settings_);
  hello->set_reply_address(options_.address);
  hello->mutable_features()->Assign(options_.features.begin(), options_.features.end());
  effects.letters.emplace_back(address, std::move(body));
}

void Founding::send_entries(FoundingEffects& effects) const {
  // The members may have swapped addresses.
  if (survey_) {
    for (const std::string& seed : survey_->seeds()) {
      effects.letters.emplace_back(
          seed, entry_message(*record_.entry, record_.disk_id, options_.address));
    }
    return;
  }
  for (const Member& m : record_.entry->members) {
    if (m.disk_id == record_.disk_id || stored_.contains(m.disk_id)) continue;
    effects.letters.emplace_back(m.address,
                                 entry_message(*record_.entry, record_.disk_id, options_.address));
  }
}

void Founding::warn_once(const std::string& text, FoundingEffects& effects) {
  if (warned_.size() < kWarningsMax && warned_.insert(text).second) {
    effects.warnings.push_back(text);
  }
}

pb::ClusterMessage answer_hello(const pb::FoundingHello& hello, const Configuration& current,
                                const std::string& founder, const std::string& reply_address) {
  for (const Member& m : current.members) {
    if (m.disk_id.empty() || m.disk_id != hello.disk_id()) continue;
    if (m.status == MemberStatus::kRemoved) {
      return founding_refusal(
          hello, absl::StrCat("bootstrap: the cluster has removed this disk of ", m.node_id,
                              "; empty the data directory and join through seed_nodes"));
    }
    return entry_message(current, founder, reply_address);
  }
  if (member_by_id(current, hello.node_id())) {
    return founding_refusal(hello,
                            absl::StrCat("bootstrap: ", hello.node_id(),
                                         " is a member with a disk that has been lost; replace the "
                                         "member, or join this node through seed_nodes"));
  }
  return founding_refusal(
      hello, absl::StrCat("bootstrap: the cluster already exists, and ", hello.node_id(),
                          " is not a member; join it through seed_nodes"));
}

pb::ClusterMessage founding_refusal(const pb::FoundingHello& hello, std::string why) {
  pb::ClusterMessage body;
  body.mutable_founding_refusal()->set_disk_id(hello.disk_id());
  body.mutable_founding_refusal()->set_message(std::move(why));
  return body;
}

}  // namespace vordb::cluster
