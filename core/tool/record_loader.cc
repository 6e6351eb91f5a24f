#include "core/tool/record_loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "absl/numeric/int128.h"
#include "core/tool/command_error.h"
#include "core/tool/dump_file.h"
#include "core/tool/redis_records.h"

namespace vordb {
namespace {

template <typename Body>
Body* address(Body* body, const std::string& bucket, const pb::DumpRecord& record) {
  body->set_bucket(bucket);
  body->set_key(record.key());
  body->set_expires_at(record.expires_at());
  return body;
}

void append_set_additions(const std::string& bucket, pb::DumpRecord& record,
                          std::vector<pb::Request>& requests) {
  pb::SetAddRequest* add = nullptr;
  size_t bytes = 0;
  for (std::string& element : *record.mutable_elements()) {
    if (!add || size_t(add->elements_size()) == members_per_request(record, kMaxFrameItems) ||
        bytes >= kMaxFrameDataBytes) {
      add = address(requests.emplace_back().mutable_set_add(), bucket, record);
      add->set_restores_long_key(has_long_key(record));
      bytes = 0;
    }
    bytes += element.size();
    add->add_elements(std::move(element));
  }
}

// Appends the updates that take a counter from `current`, which is nullopt if the counter does not
// exist, to the record's value.
void append_counter_updates(const std::string& bucket, const pb::DumpRecord& record,
                            std::optional<int64_t> current, std::vector<pb::Request>& requests) {
  const auto append = [&](int64_t amount) {
    pb::Request& request = requests.emplace_back();
    if (amount > 0)
      address(request.mutable_counter_increment(), bucket, record)->set_amount(amount);
    if (amount < 0)
      address(request.mutable_counter_decrement(), bucket, record)->set_amount(-amount);
  };
  // No single update creates a counter with the value 0.
  if (!current && record.counter() == 0) return append(1), append(-1);
  constexpr absl::int128 kMaxAmount = std::numeric_limits<int64_t>::max();
  for (absl::int128 rest = absl::int128(record.counter()) - current.value_or(0); rest != 0;) {
    const absl::int128 amount = std::clamp(rest, -kMaxAmount, kMaxAmount);
    append(int64_t(amount));
    rest -= amount;
  }
}

using CounterValues = std::vector<std::optional<int64_t>>;

// Returns the records whose outcome is unknown.
pb::DumpData update_counters(BulkClient& client, const pb::DumpData& data,
                             const CounterValues& current) {
  std::vector<pb::Request> requests;
  std::vector<int> record_of_request;
  for (int i = 0; i < data.records_size(); ++i) {
    append_counter_updates(data.bucket(), data.records(i), current[size_t(i)], requests);
    record_of_request.resize(requests.size(), i);
  }
  std::set<int> unknown;
  const auto handle = [&](size_t index, const pb::Response& response) {
    if (response.error().outcome() == pb::UNKNOWN) {
      unknown.insert(record_of_request[index]);
    } else if (response.has_error()) {
      require_success(response, "write to the bucket " + data.bucket());
    }
  };
  client.run(requests, handle, BulkClient::OnUnknown::kReport);
  pb::DumpData result;
  result.set_bucket(data.bucket());
  for (const int i : unknown) *result.add_records() = data.records(i);
  return result;
}

// Returns nullopt if a replica did not respond.
std::optional<CounterValues> read_counters(BulkClient& client, const pb::DumpData& data) {
  std::vector<pb::Request> requests;
  for (const pb::DumpRecord& record : data.records())
    requests.push_back(read_all_replicas(data.bucket(), record.key()));
  CounterValues values(requests.size());
  bool is_complete = true;
  client.run(requests, [&](size_t index, const pb::Response& response) {
    require_success(response, "read a counter in the bucket " + data.bucket());
    is_complete = is_complete && response.missing_replicas().empty();
    if (response.has_counter_value()) values[index] = response.counter_value().value();
  });
  return is_complete ? std::optional(values) : std::nullopt;
}

// Another load may have found the bucket empty at the same time. Whichever updates a counter second
// sees the sum, and reverts its own updates, so that the other load can still succeed.
void require_sole_writer(BulkClient& client, const pb::DumpData& data,
                         const pb::DumpData& unknown) {
  std::set<std::string> unknown_keys;
  for (const pb::DumpRecord& record : unknown.records()) unknown_keys.insert(record.key());
  pb::DumpData reverted;
  reverted.set_bucket(data.bucket());
  CounterValues written;
  std::vector<pb::Request> requests;
  for (const pb::DumpRecord& record : data.records()) {
    if (unknown_keys.contains(record.key())) continue;
    written.emplace_back(record.counter());
    reverted.mutable_records()->Add(pb::DumpRecord(record));
    reverted.mutable_records()->rbegin()->set_counter(0);
    requests.emplace_back(read_all_replicas(data.bucket(), record.key())).mutable_get()->set_r(1);
  }
  std::string conflict;
  client.run(requests, [&](size_t index, const pb::Response& response) {
    require_success(response, "read a counter in the bucket " + data.bucket());
    const int64_t value = response.counter_value().value(), expected = written[index].value_or(0);
    if (!response.has_counter_value() || value == expected) return;
    // The replica that did not respond may be the only one with this load's updates.
    if (!response.missing_replicas().empty() &&
        (expected == 0 || value != 2 * absl::int128(expected)))
      return;
    conflict = fmt::format("the counter {} in the bucket {} is {} instead of {}",
                           requests[index].get().key(), data.bucket(), value, expected);
  });
  if (conflict.empty()) return;
  update_counters(client, reverted, written);
  throw CommandError(kCliRejected, "CONFLICT", conflict + ", so another client is writing to it",
                     "Stop all other loads and clients that write to the bucket.");
}

void require_redis_write(const pb::Response& response, const std::string& bucket,
                         const std::string& key) {
  require_success(response, "write to the bucket " + bucket);
  const std::string& reply = response.value().value();
  if (!reply.starts_with('-')) return;
  throw CommandError(kCliRejected, "CONFLICT",
                     fmt::format("cannot write the key {} to the bucket {}: {}", key, bucket,
                                 reply.substr(1, reply.find('\r') - 1)),
                     "Stop all clients that write to the bucket.");
}

// A record of a list that has yet to be written completely.
struct ListPart {
  const pb::DumpRecord* record;
  bool is_uncertain;  // the list may have another length than length()
  size_t written = 0;
  bool is_short = false;  // the list had less than length() elements when it was last read

  uint64_t length() const { return record->list_offset() + written; }
};

[[noreturn]] void fail_list(const ListPart& part, const std::string& bucket, const char* problem) {
  throw CommandError(
      kCliIncomplete, "INCOMPLETE",
      fmt::format("the list {} in the bucket {} {}", part.record->key(), bucket, problem),
      "Stop all clients that write to the bucket.");
}

pb::Request read_list(const ListPart& part, const std::string& bucket,
                      std::initializer_list<std::string_view> command) {
  pb::Request request = redis_request(bucket, part.record->key(), command);
  request.mutable_redis()->set_all_replicas(true);
  return request;
}

// Takes parts whose list is longer than expected, each with the number of its elements that the
// list seems to have. These count as written only if the last one is equal to the record's.
void skip_written_elements(BulkClient& client, const std::string& bucket,
                           const std::vector<std::pair<ListPart*, size_t>>& grown) {
  std::vector<pb::Request> requests;
  requests.reserve(grown.size());
  for (const auto& [part, count] : grown) {
    const std::string index = std::to_string(part->record->list_offset() + count - 1);
    requests.push_back(read_list(*part, bucket, {"LINDEX", "", index}));
  }
  client.run(requests, [&](size_t index, const pb::Response& response) {
    const auto [part, count] = grown[index];
    require_redis_write(response, bucket, part->record->key());
    const std::string &reply = response.value().value(), &last = part->record->list(int(count - 1));
    // The list may have expired.
    if (!response.missing_replicas().empty() || reply == "$-1\r\n") return;
    if (reply != fmt::format("${}\r\n{}\r\n", last.size(), last))
      fail_list(*part, bucket, "has been changed by another client");
    part->written = count;
    part->is_uncertain = false;
  });
}

// Continues each uncertain part from the length of its list. The second read follows the first
// after a timeout, as in verify_counters(). Returns false if a replica did not respond.
bool read_list_lengths(BulkClient& client, const std::string& bucket,
                       std::vector<ListPart>& parts) {
  std::vector<pb::Request> requests;
  std::vector<ListPart*> read;
  for (ListPart& part : parts) {
    if (!part.is_uncertain) continue;
    read.push_back(&part);
    requests.push_back(read_list(part, bucket, {"LLEN", ""}));
  }
  if (read.empty()) return true;
  std::vector<uint64_t> lengths(read.size());
  bool is_complete = true;
  const auto take = [&](size_t index, const pb::Response& response) {
    require_redis_write(response, bucket, read[index]->record->key());
    is_complete = is_complete && response.missing_replicas().empty();
    lengths[index] = std::stoull(response.value().value().substr(1));
  };
  client.run(requests, take);
  if (!is_complete) return false;
  client.wait_for_requests_in_flight();
  client.run(requests, take);
  if (!is_complete) return false;
  std::vector<std::pair<ListPart*, size_t>> grown;
  for (size_t i = 0; i < read.size(); ++i) {
    ListPart& part = *read[i];
    part.is_short = lengths[i] < part.length();
    part.is_uncertain = lengths[i] > part.length();
    if (part.is_uncertain)
      grown.emplace_back(&part, std::min<uint64_t>(lengths[i] - part.record->list_offset(),
                                                   item_count(*part.record)));
  }
  skip_written_elements(client, bucket, grown);
  return std::ranges::none_of(read, [](const ListPart* part) { return part->is_uncertain; });
}

// Sends the next request of each list. Returns true if any has succeeded.
bool append_to_lists(BulkClient& client, const std::string& bucket, std::vector<ListPart>& parts) {
  std::vector<pb::Request> requests;
  std::vector<std::pair<ListPart*, size_t>> sent;  // each part, and `written` after its request
  for (ListPart& part : parts) {
    if (!sent.empty() && sent.back().first->record->key() == part.record->key()) continue;
    requests.push_back(
        next_redis_write(bucket, *part.record, sent.emplace_back(&part, part.written).second));
  }
  bool has_progress = false;
  const auto take = [&](size_t index, const pb::Response& response) {
    const auto [part, written] = sent[index];
    if (response.error().outcome() != pb::UNKNOWN)
      require_redis_write(response, bucket, part->record->key());
    part->is_uncertain =
        !response.value().value().starts_with(fmt::format(":{}\r", part->length()));
    if (!part->is_uncertain) part->written = written;
    has_progress |= !part->is_uncertain;
  };
  client.run(requests, take, BulkClient::OnUnknown::kReport);
  return has_progress;
}

void load_lists(BulkClient& client, const std::string& bucket, std::vector<ListPart> parts) {
  ToolEnv& env = client.env();
  for (uint64_t progress_ms = env.steady_ms(); !parts.empty();) {
    const auto remove_finished = [&] {
      const uint64_t now_ms = env.wall_ms();
      return std::erase_if(parts, [&](const ListPart& part) {
               return part.written >= item_count(*part.record) || has_expired(*part.record, now_ms);
             }) != 0;
    };
    const bool is_read = read_list_lengths(client, bucket, parts);
    bool has_progress = remove_finished();
    if (is_read) has_progress |= append_to_lists(client, bucket, parts);
    remove_finished();
    if (has_progress) {
      progress_ms = env.steady_ms();
    } else if (env.steady_ms() - progress_ms >= 1000 * client.retry_seconds()) {
      if (is_read && parts[0].is_short)
        fail_list(parts[0], bucket, "has lost elements, or has reached the TTL of the bucket");
      throw CommandError(
          kCliUnknown, "UNVERIFIED",
          fmt::format("cannot continue the list {} in the bucket {}, because a replica does not "
                      "respond",
                      parts[0].record->key(), bucket),
          "Restart any node that `vordb-cli cluster members` shows as not connected.");
    } else {
      env.sleep_ms(500);
    }
  }
}

}  // namespace

bool has_expired(const pb::DumpRecord& record, uint64_t now_ms) {
  return record.expires_at() != 0 && record.expires_at() <= now_ms;
}

size_t erase_expired(pb::DumpData& data, uint64_t now_ms) {
  auto& records = *data.mutable_records();
  const auto end =
      std::remove_if(records.begin(), records.end(),
                     [&](const pb::DumpRecord& record) { return has_expired(record, now_ms); });
  const auto count = size_t(records.end() - end);
  records.erase(end, records.end());
  return count;
}

size_t counter_count(const UnverifiedCounters& unverified) {
  size_t count = 0;
  for (const pb::DumpData& data : unverified) count += size_t(data.records_size());
  return count;
}

void load_records(BulkClient& client, BucketType type, pb::DumpData&& data,
                  UnverifiedCounters& unverified, bool may_have_lists) {
  if (data.records().empty()) return;
  if (data.records(0).has_counter()) {
    pb::DumpData unknown =
        update_counters(client, data, CounterValues(size_t(data.records_size())));
    require_sole_writer(client, data, unknown);
    if (!unknown.records().empty()) unverified.Add(std::move(unknown));
    return;
  }
  std::vector<pb::Request> requests;
  std::vector<ListPart> lists;
  for (pb::DumpRecord& record : *data.mutable_records()) {
    if (!record.list().empty()) {
      lists.push_back({&record, may_have_lists});
      continue;
    }
    if (type == BucketType::kRedis) {
      for (size_t next = 0; next < item_count(record);)
        requests.push_back(next_redis_write(data.bucket(), record, next));
      continue;
    }
    append_set_additions(data.bucket(), record, requests);
    if (record.has_value())
      address(requests.emplace_back().mutable_put(), data.bucket(), record)
          ->set_value(std::move(*record.mutable_value()));
  }
  client.run(requests, [&](size_t index, const pb::Response& response) {
    require_redis_write(response, data.bucket(), requests[index].redis().key());
  });
  load_lists(client, data.bucket(), std::move(lists));
}

// A replica that was paused or cut off may apply an update as soon as it returns. The values are
// therefore used only if all replicas already responded one timeout earlier.
void verify_counters(BulkClient& client, UnverifiedCounters& unverified, int retry_seconds) {
  if (unverified.empty()) return;
  ToolEnv& env = client.env();
  env.inform(fmt::format("verifying {} counters whose updates had an unknown outcome",
                         counter_count(unverified)));
  const uint64_t deadline_ms = env.steady_ms() + 1000 * uint64_t(retry_seconds);
  do {
    const bool all_respond = std::all_of(
        unverified.begin(), unverified.end(),
        [&](const pb::DumpData& data) { return read_counters(client, data).has_value(); });
    if (!all_respond) {
      env.sleep_ms(500);
      continue;
    }
    client.wait_for_requests_in_flight();
    UnverifiedCounters remaining;
    for (pb::DumpData data : unverified) {
      erase_expired(data, env.wall_ms());
      if (const std::optional<CounterValues> values = read_counters(client, data))
        data = update_counters(client, data, *values);
      if (!data.records().empty()) remaining.Add(std::move(data));
    }
    unverified = std::move(remaining);
  } while (!unverified.empty() && env.steady_ms() < deadline_ms);
}

}  // namespace vordb
