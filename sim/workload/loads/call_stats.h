// The latency, errors and outages that Redis clients have observed, by client and by site.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace vordb::sim {

// Durations, rounded down to three significant digits.
class DurationSamples {
 public:
  void add(uint64_t duration_us) {
    uint64_t unit = 1;
    while (duration_us / unit >= 1000) unit *= 10;
    ++counts_[duration_us / unit * unit];
    ++count_;
  }

  // Returns 0 if there are no samples.
  uint64_t percentile_us(uint64_t percent) const {
    uint64_t seen = 0;
    for (const auto& [duration_us, count] : counts_) {
      seen += count;
      if (seen * 100 >= count_ * percent) return duration_us;
    }
    return 0;
  }

  uint64_t count() const { return count_; }

 private:
  std::map<uint64_t, uint64_t> counts_;
  uint64_t count_ = 0;
};

struct CallStats {
  uint64_t calls = 0;
  std::map<std::string, uint64_t> errors;  // by code
  DurationSamples latency;                 // of the calls that were served
  // An outage lasts from a lost connection, or from the start of a call that fails or waits, until
  // a call is served.
  uint64_t longest_outage_us = 0;

  void record_served(uint64_t sent_us, uint64_t now_us) {
    latency.add(now_us - sent_us);
    record_outage(sent_us, now_us);
    outage_since_us_.reset();
    last_served_us_ = now_us;
  }
  void record_outage(uint64_t since_us, uint64_t now_us) {
    outage_since_us_ =
        std::max(last_served_us_, std::min(since_us, outage_since_us_.value_or(since_us)));
    longest_outage_us = std::max(longest_outage_us, now_us - *outage_since_us_);
  }

 private:
  std::optional<uint64_t> outage_since_us_;
  uint64_t last_served_us_ = 0;
};

struct RedisCallStats {
  std::map<std::string, CallStats> clients;
  std::map<std::string, CallStats> sites;

  // `error` is a code such as "UNCERTAIN", or empty. The call was served unless `is_unavailable`.
  void record(const std::string& client, const std::string& site, uint64_t sent_us, uint64_t now_us,
              const std::string& error, bool is_unavailable) {
    for (CallStats* stats : {&clients[client], &sites[site]}) {
      ++stats->calls;
      if (!error.empty()) ++stats->errors[error];
      is_unavailable ? stats->record_outage(sent_us, now_us)
                     : stats->record_served(sent_us, now_us);
    }
  }
};

}  // namespace vordb::sim
