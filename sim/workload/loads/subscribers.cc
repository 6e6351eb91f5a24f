#include "sim/workload/loads/subscribers.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace vordb::sim {

namespace {
constexpr uint32_t kFirstSubscriber = 1 << 21;
// Each matches the channel "news". The others must neither add messages nor hide these.
constexpr const char* kMatchingPatterns[] = {"ne*", "n[a-f]ws", "n?ws", "\\news", "*s", "ne[^x]*"};
constexpr const char* kOtherPatterns[] = {"na*", "n[f-z]ws", "new", "news?", "nf*", "m*", "\\*"};
// A receiver does not know the transit time, so a lost message seems up to this much more recent.
constexpr uint64_t kMaxTransitMs = 300;
// A node gives a member that has left this long to end its stream of publications.
constexpr uint64_t kRemovalNoticeMs = 2'500;

bool is_known_to_all(FaultHost& host, const SimNode& node) {
  return !node.is_up() || std::ranges::all_of(host.machines_in_service(), [&](uint32_t machine) {
    const SimNode& other = host.machine(machine);
    if (!other.is_up() || !other.shards()[0].is_ready()) return true;
    // Until a join command has taken effect, the node has a number in a cluster of its own.
    const Configuration& configuration = *other.shards()[0].configuration();
    return configuration.is_member(node.shards()[0].node()) &&
           (configuration.cluster_id == node.shards()[0].configuration()->cluster_id ||
            !host.accepts_clients(machine));
  });
}
}  // namespace

std::vector<RedisCommand> redis_login(const SimNode& node) {
  if (node.admin_secret().empty()) return {};
  return {{"AUTH", std::string(kAdminName), node.admin_secret()}};
}

void Subscribers::step(FaultHost& host, Chooser& chooser, bool is_loading, Findings& findings) {
  std::erase_if(subscribers_, [&](const auto& row) {
    return host.machine(row.first).start_id() != row.second.start_id;
  });
  if (is_loading) {
    for (const uint32_t machine : host.machines_in_service()) {
      if (!is_known_to_all(host, host.machine(machine)))
        known_since_ms_[machine] = host.machine(machine).time().true_ms();
      const ChoiceStream choices = chooser.stream(StreamKind::kSubscribers, machine);
      if (!subscribers_.contains(machine) && host.accepts_clients(machine) &&
          choices.chance(Decision::kSubscribe, 50'000))
        subscribe(host.machine(machine), choices, findings);
    }
  }
  for (const uint32_t machine : host.machines_in_service()) {
    const SimNode& node = host.machine(machine);
    if (!node.is_up()) continue;
    const auto removed = std::ranges::count(node.shards()[0].configuration()->members,
                                            MemberStatus::kRemoved, &Member::status);
    Removals& removals = removals_[machine];
    if (std::exchange(removals.count, removed) != removed) removals.last_ms = node.time().true_ms();
  }
  for (auto& [machine, subscriber] : subscribers_) {
    subscriber.may_miss |= host.links().is_wan_congested();
    const bool toggles =
        is_loading ? chooser.stream(StreamKind::kSubscribers, machine)
                         .chance(Decision::kStallReader, subscriber.is_reading ? 500 : 10'000)
                   : !subscriber.is_reading;
    if (toggles) subscriber.socket->set_reading(subscriber.is_reading = !subscriber.is_reading);
  }
}

void Subscribers::subscribe(SimNode& node, const ChoiceStream& choices, Findings& findings) {
  const uint32_t machine = node.number();
  std::unique_ptr<ClientSocket> socket = node.connect(
      kFirstSubscriber + machine, Protocol::kRedis,
      {[this, machine, &findings](std::string_view bytes) { on_data(machine, bytes, findings); },
       [this, &node, &findings](bool) { on_end(node, findings); }},
      /*has_lane=*/false);
  if (!socket) return;
  for (const RedisCommand& command : redis_login(node)) socket->send(to_resp(command));
  RedisCommand command = {"SUBSCRIBE", "news"};
  if (choices.chance(Decision::kOperation, 500'000)) {
    command = {"PSUBSCRIBE",
               kMatchingPatterns[choices.below(Decision::kElement, std::size(kMatchingPatterns))]};
    for (const char* pattern : kOtherPatterns) {
      if (choices.chance(Decision::kElement, 500'000)) command.emplace_back(pattern);
    }
  }
  socket->send(to_resp(command));
  // Publishers skip a new member until they learn of it. Its first handshake with a member that has
  // ever restarted also counts as a loss, and takes three round trips to a distant node.
  const uint64_t new_for_ms = has_wan_ ? 3 * kMaxTransitMs : kMaxTransitMs;
  const auto known = known_since_ms_.find(machine);
  const bool is_new =
      known != known_since_ms_.end() && node.time().true_ms() <= known->second + new_for_ms;
  subscribers_[machine] = {node.start_id(), std::move(socket), /*may_miss=*/is_new};
}

void Subscribers::on_end(const SimNode& node, Findings& findings) {
  const Subscriber subscriber = std::move(subscribers_.extract(node.number()).mapped());
  if (has_failures_ || subscriber.may_miss || node.start_id() != subscriber.start_id ||
      node.is_stopping() || !node.shards()[0].configuration()->is_member(node.shards()[0].node()))
    return;
  findings.record_violation(Property::kRedisNoDisruption,
                            absl::StrCat("n", node.number(), " has disconnected its subscriber"));
}

std::pair<uint64_t, RedisCommand> Subscribers::begin_publication(const SimNode& node,
                                                                 uint32_t client) {
  const uint64_t number = publications_.size();
  publications_.emplace_back(node.number(), node.start_id(), client);
  return {number, {"PUBLISH", "news", std::to_string(number)}};
}

// The message can arrive before the acknowledgement.
void Subscribers::on_acknowledged(FaultHost& host, uint64_t number) {
  const Publisher& publisher = publications_[number];
  const SimNode& sender = host.machine(std::get<0>(publisher));
  if (sender.start_id() != std::get<1>(publisher)) return;
  for (auto& [machine, subscriber] : subscribers_) {
    const SimNode& node = host.machine(machine);
    const auto knows_receiver = [&](const Shard& shard) {
      return shard.configuration()->cluster_id == node.shards()[0].configuration()->cluster_id &&
             shard.configuration()->is_member(node.shards()[0].node());
    };
    if (node.start_id() == subscriber.start_id && number >= subscriber.first_message &&
        subscriber.last_received[publisher] < number &&
        std::ranges::all_of(sender.shards(), knows_receiver))
      subscriber.missing.insert(number);
  }
}

void Subscribers::on_data(uint32_t machine, std::string_view bytes, Findings& findings) {
  Subscriber& subscriber = subscribers_.at(machine);
  subscriber.input += bytes;
  while (const std::optional<RedisValue> reply = RedisValue::take(&subscriber.input)) {
    uint64_t number = 0;
    if (reply->type == '-') return void(subscribers_.erase(machine));
    if (reply->items.empty()) continue;
    if (reply->items[0].text.ends_with("subscribe")) {
      subscriber.first_message = publications_.size();
    } else if (absl::SimpleAtoi(reply->items.back().text, &number) &&
               number < publications_.size()) {
      on_message(machine, number, findings);
    } else {
      findings.record_violation(Property::kRedisPublishOrder,
                                "a subscriber received " + reply->describe());
    }
  }
}

void Subscribers::on_message(uint32_t machine, uint64_t number, Findings& findings) {
  Subscriber& subscriber = subscribers_.at(machine);
  uint64_t& last = subscriber.last_received[publications_[number]];
  findings.record_check(Property::kRedisPublishOrder, last != 0);
  const auto report = [&](const char* relation, uint64_t other) {
    findings.record_violation(Property::kRedisPublishOrder,
                              absl::StrCat("the subscriber on n", machine, " received message ",
                                           number, relation, other));
  };
  if (number <= last) report(" after message ", last);
  last = number;
  subscriber.missing.erase(number);
  for (const uint64_t skipped : subscriber.missing) {
    if (skipped < number && publications_[skipped] == publications_[number])
      report(" without the earlier message ", skipped);
  }
}

void Subscribers::check_at_end(FaultHost& host, Findings& findings) {
  for (const auto& [machine, subscriber] : std::exchange(subscribers_, {})) {
    // Messages may still wait in the queue of a link.
    if (subscriber.missing.empty() || host.links().is_wan_congested() ||
        host.machine(machine).start_id() != subscriber.start_id ||
        host.machine(machine).time().true_ms() < removals_[machine].last_ms + kRemovalNoticeMs)
      continue;
    const uint64_t number = *subscriber.missing.begin();
    findings.record_violation(Property::kRedisPublishOrder,
                              absl::StrCat("the subscriber on n", machine,
                                           " is still connected, but has not received message ",
                                           number, " from n", std::get<0>(publications_[number])));
  }
}

}  // namespace vordb::sim
