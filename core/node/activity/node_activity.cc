#include "core/node/activity/node_activity.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/fingerprint.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb {
namespace {

constexpr size_t kReportedHotKeys = 32;
// Clients choose the names, so further ones are counted together.
constexpr size_t kMaxUnsupportedFeatures = 128;
constexpr uint64_t kUnsupportedLogIntervalUs = 60'000'000;
constexpr size_t kReportedSlowClients = 32;
// The kernel's buffers are full long before this much remains in the node.
constexpr uint64_t kSlowReaderBytes = 64 << 10;
// Kubernetes probes every 10 s by default. A script that waits for the node stops at its first
// success, and a burst of probes counts as one.
constexpr size_t kRegularProbes = 3;
constexpr uint64_t kProbeHorizonUs = 35'000'000;
constexpr uint64_t kMinProbeIntervalUs = 500'000;

void add_totals(const ClientRecord& client, ProtocolTotals& totals) {
  ++totals.connections;
  totals.requests += client.requests.get();
  totals.received_bytes += client.received_bytes.get();
  totals.sent_bytes += client.sent_bytes.get();
  totals.hits += client.hits.get();
  totals.misses += client.misses.get();
}

pb::ClientReport report_of(const ClientRecord& client, uint64_t now_us) {
  pb::ClientReport report;
  report.set_id(client.id);
  report.set_address(client.address);
  report.set_protocol(kProtocolNames[int(client.protocol)]);
  report.set_user_id(client.user.get());
  report.set_name(client.name);
  report.set_age_ms((now_us - std::min(now_us, client.connected_us)) / 1000);
  report.set_idle_ms((now_us - std::min(now_us, client.last_active_us.get())) / 1000);
  report.set_requests(client.requests.get());
  report.set_slow_requests(client.slow_requests.get());
  report.set_unsent_bytes(client.unsent_bytes.get());
  report.set_received_bytes(client.received_bytes.get());
  report.set_sent_bytes(client.sent_bytes.get());
  return report;
}

}  // namespace

void NodeActivity::add_client(ClientRecord& client) {
  const std::lock_guard lock(mutex_);
  clients_[client.id] = &client;
}

void NodeActivity::remove_client(const ClientRecord& client) {
  const std::lock_guard lock(mutex_);
  if (clients_.erase(client.id) != 0) add_totals(client, closed_totals_[size_t(client.protocol)]);
}

void NodeActivity::set_client_name(ClientRecord& client, const std::string& name) {
  const std::lock_guard lock(mutex_);
  client.name = name;
}

std::vector<pb::ClientReport> NodeActivity::clients() const {
  const std::lock_guard lock(mutex_);
  const uint64_t now_us = system_.steady_us();
  std::vector<pb::ClientReport> reports;
  reports.reserve(clients_.size());
  for (const auto& [id, client] : clients_) reports.push_back(report_of(*client, now_us));
  return reports;
}

bool NodeActivity::close_client(uint64_t id) const {
  const std::lock_guard lock(mutex_);
  const auto found = clients_.find(id);
  if (found != clients_.end()) found->second->close();
  return found != clients_.end();
}

ProtocolTotals NodeActivity::totals(Protocol protocol) const {
  const std::lock_guard lock(mutex_);
  ProtocolTotals totals = closed_totals_[size_t(protocol)];
  for (const auto& [id, client] : clients_) {
    if (client->protocol == protocol) add_totals(*client, totals);
  }
  return totals;
}

void NodeActivity::record_slow_request(const ClientRecord& client, pb::SlowRequestReport request) {
  request.set_time_ms(system_.unix_us() / 1000);
  request.set_client_id(client.id);
  request.set_address(client.address);
  request.set_protocol(kProtocolNames[int(client.protocol)]);
  const std::lock_guard lock(mutex_);
  request.set_client_name(client.name);
  request.set_id(slow_request_count_++);
  if (slow_log_.size() == kSlowLogEntries) slow_log_.pop_back();
  slow_log_.push_front(std::move(request));
}

std::vector<pb::SlowRequestReport> NodeActivity::slow_requests() const {
  const std::lock_guard lock(mutex_);
  return {slow_log_.begin(), slow_log_.end()};
}

uint64_t NodeActivity::slow_request_count() const {
  const std::lock_guard lock(mutex_);
  return slow_request_count_;
}

void NodeActivity::reset_slow_log() {
  const std::lock_guard lock(mutex_);
  slow_log_.clear();
}

void NodeActivity::record_key_request(const ClientRequest& request, uint64_t weight,
                                      uint64_t now_us) {
  const OperationRow& row = row_of(request.operation);
  if (!row.is_key_op) return;
  std::string_view key = request.key;
  if (is_redis(request.operation)) {
    key = redis::client_key(key);
    // A transaction or a batch of pipelined writes has several commands.
    uint64_t commands = 0;
    redis::ArgumentList arguments;
    for (std::string_view rest = request.value; redis::take_command(rest, &arguments);
         arguments.clear())
      ++commands;
    weight *= std::max<uint64_t>(commands, 1);
  }
  // The hash keeps long keys with a common prefix apart.
  std::string name(key.substr(0, kMaxReportedKeyBytes));
  if (key.size() > kMaxReportedKeyBytes) {
    const std::string suffix =
        absl::StrCat("...", absl::Hex(digest_of_fields(std::string(key)).first));
    name.replace(name.size() - suffix.size(), suffix.size(), suffix);
  }
  const std::lock_guard lock(hot_keys_mutex_);
  hot_keys_.add(request.bucket.empty() ? row_of(row.type).default_bucket : request.bucket,
                std::move(name), row.is_mutation, weight, now_us);
}

bool NodeActivity::record_unsupported(const std::string& feature, const std::string& client,
                                      uint64_t now_us) {
  const std::lock_guard lock(mutex_);
  const bool has_room =
      unsupported_.size() < kMaxUnsupportedFeatures || unsupported_.contains(feature);
  Unsupported& uses = unsupported_[has_room ? feature : "other"];
  ++uses.count;
  uses.client = client.substr(0, kMaxReportedKeyBytes);
  uses.used_us = now_us;
  if (now_us < uses.next_log_us) return false;
  uses.next_log_us = now_us + kUnsupportedLogIntervalUs;
  return true;
}

std::vector<pb::UnsupportedReport> NodeActivity::unsupported_features() const {
  const std::lock_guard lock(mutex_);
  std::vector<pb::UnsupportedReport> reports;
  for (const auto& [feature, uses] : unsupported_) {
    pb::UnsupportedReport& report = reports.emplace_back();
    report.set_feature(feature);
    report.set_count(uses.count);
    report.set_client(uses.client);
    report.set_age_ms((system_.steady_us() - uses.used_us) / 1000);
  }
  return reports;
}

void NodeActivity::add_to(pb::NodeReport& report) {
  for (pb::UnsupportedReport& each : unsupported_features())
    *report.add_unsupported() = std::move(each);
  const uint64_t now_us = system_.steady_us();
  report.set_is_draining(draining_since_us() != 0);
  report.set_slow_threshold_us(slow_threshold_us());
  {
    const std::lock_guard lock(hot_keys_mutex_);
    for (pb::HotKeyReport& key : hot_keys_.top(kReportedHotKeys, now_us))
      *report.add_hot_keys() = std::move(key);
  }
  const std::lock_guard lock(mutex_);
  report.mutable_slow_requests()->Assign(slow_log_.begin(), slow_log_.end());
  std::vector<std::tuple<bool, uint64_t, uint64_t>> slow;  // a slow reader ranks first
  for (const auto& [id, client] : clients_) {
    const bool is_slow_reader = client->unsent_bytes.get() >= kSlowReaderBytes;
    if (is_slow_reader || client->slow_requests.get() != 0)
      slow.emplace_back(is_slow_reader, client->slow_requests.get(), id);
  }
  std::sort(slow.rbegin(), slow.rend());
  slow.resize(std::min(slow.size(), kReportedSlowClients));
  for (const auto& row : slow)
    *report.add_slow_clients() = report_of(*clients_.at(std::get<2>(row)), now_us);
}

void NodeActivity::set_draining(bool is_draining) {
  const std::lock_guard lock(mutex_);
  if (is_draining != (draining_since_us_ != 0))
    draining_since_us_ = is_draining ? system_.steady_us() : 0;
}

void NodeActivity::record_probe(Protocol protocol, uint64_t now_us) {
  const std::lock_guard lock(mutex_);
  std::deque<uint64_t>& probes = probes_us_[size_t(protocol)];
  if (!probes.empty() && now_us < probes.back() + kMinProbeIntervalUs) return;
  if (probes.size() == kRegularProbes) probes.pop_front();
  probes.push_back(now_us);
}

bool NodeActivity::is_probed(Protocol protocol, uint64_t now_us) const {
  const std::lock_guard lock(mutex_);
  const std::deque<uint64_t>& probes = probes_us_[size_t(protocol)];
  return probes.size() == kRegularProbes && now_us < probes.front() + kProbeHorizonUs;
}

}  // namespace vordb
