#include "core/node/activity/hot_keys.h"

#include <algorithm>

#include "core/base/split_mix.h"

namespace vordb {
namespace {

constexpr uint64_t kSamplingPeriodUs = 100'000;
constexpr uint64_t kSamplesPerPeriod = 100;
constexpr uint64_t kHotKeyWindowUs = 5'000'000;
constexpr size_t kMaxCountedKeys = 1024;

}  // namespace

uint64_t RequestSampler::take_weight(uint64_t now_us) {
  const uint64_t weight = interval_;
  const uint64_t elapsed_us = std::max<uint64_t>(now_us - period_start_us_, 1);
  if (++period_samples_ >= 2 * kSamplesPerPeriod || elapsed_us >= kSamplingPeriodUs) {
    const uint64_t requests = period_samples_ * interval_ * kSamplingPeriodUs / elapsed_us;
    interval_ = std::clamp<uint64_t>(requests / kSamplesPerPeriod, 1, 256);
    period_start_us_ = now_us;
    period_samples_ = 0;
  }
  // A fixed interval could always miss a key in a periodic sequence of requests.
  countdown_ = 1 + split_mix(random_state_) % (2 * interval_ - 1);
  return weight;
}

void HotKeys::rotate(uint64_t now_us) {
  if (now_us < current_start_us_ + kHotKeyWindowUs) return;
  const bool is_idle = now_us >= current_start_us_ + 2 * kHotKeyWindowUs;
  previous_ = is_idle ? Table() : std::move(current_);
  current_.clear();
  previous_start_us_ = is_idle ? now_us : current_start_us_;
  current_start_us_ = now_us;
}

void HotKeys::add(std::string bucket, std::string key, bool is_write, uint64_t weight,
                  uint64_t now_us) {
  rotate(now_us);
  if (current_.size() >= kMaxCountedKeys) {
    std::vector<uint64_t> totals;
    totals.reserve(current_.size());
    for (const auto& [name, counts] : current_) totals.push_back(counts.total());
    const auto median = totals.begin() + std::ssize(totals) / 2;
    std::nth_element(totals.begin(), median, totals.end());
    std::erase_if(current_, [&](const auto& row) { return row.second.total() <= *median; });
  }
  Counts& counts = current_[{std::move(bucket), std::move(key)}];
  (is_write ? counts.writes : counts.reads) += weight;
  ++counts.samples;
}

std::vector<pb::HotKeyReport> HotKeys::top(size_t limit, uint64_t now_us) {
  rotate(now_us);
  Table both = previous_;
  for (const auto& [name, counts] : current_) {
    both[name].reads += counts.reads;
    both[name].writes += counts.writes;
    both[name].samples += counts.samples;
  }
  std::vector<const Table::value_type*> rows;
  // A single sample that stands for many requests says nothing about its key.
  for (const auto& row : both) {
    if (row.second.samples > 1 || row.second.total() == 1) rows.push_back(&row);
  }
  std::stable_sort(rows.begin(), rows.end(),
                   [](auto* a, auto* b) { return a->second.total() > b->second.total(); });
  rows.resize(std::min(rows.size(), limit));
  const uint64_t elapsed_ms =
      std::max<uint64_t>(1000, (now_us - std::min(now_us, previous_start_us_)) / 1000);
  std::vector<pb::HotKeyReport> reports;
  for (const Table::value_type* row : rows) {
    pb::HotKeyReport& report = reports.emplace_back();
    report.set_bucket(row->first.first);
    report.set_key(row->first.second);
    report.set_reads_per_1000_s(row->second.reads * 1'000'000 / elapsed_ms);
    report.set_writes_per_1000_s(row->second.writes * 1'000'000 / elapsed_ms);
  }
  return reports;
}

}  // namespace vordb
