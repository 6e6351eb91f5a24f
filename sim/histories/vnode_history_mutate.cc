// The client operations of a random history, and their recording for the final checks.
#include <algorithm>

#include "sim/histories/vnode_history.h"

namespace vordb::sim {

namespace {

constexpr size_t kSavedContextsMax = 6;
constexpr uint32_t kBitsMax = 62;  // the counter total is signed

}  // namespace

void VnodeHistory::mutate(NodeNumber at) {
  switch (HistoryProfile::pick(profile_.targets, chooser_)) {
    case HistoryTarget::kRegister:
      put(at, "q", kDefaultLww);
      break;
    case HistoryTarget::kErasedRegister: {
      const std::optional<std::string> observed = harness_.value(at, "r");
      if (chooser_.below(2) == 0) {
        put(at, "r", kDefaultLww);
      } else {
        const OpId op = harness_.erase(at, "r", kDefaultLww);
        record_.erase_value({kDefaultLww, "r"}, op);
        if (observed) record_.record_overwrite({kDefaultLww, "r"}, op, *observed);
      }
      break;
    }
    case HistoryTarget::kSet:
      if (chooser_.below(3) < 2) {
        add_new(at, "s", kDefaultSet);
      } else {
        remove_observed(at, "s", kDefaultSet);
      }
      break;
    case HistoryTarget::kBusySet:
      change_busy_set(at, "w", kDefaultSet);
      break;
    case HistoryTarget::kCounter: {
      const int64_t by = int64_t(chooser_.below(9)) - 4;
      if (by != 0) record_.increment({kDefaultCounter, "c"}, by, harness_.increment(at, "c", by));
      break;
    }
    case HistoryTarget::kResetCounter: {
      const HistoryChecker::Key key{kDefaultCounter, "d"};
      if (chooser_.below(3) == 0) {
        const int64_t observed = harness_.counter_value(at, "d");
        record_.reset(key, harness_.erase(at, "d", kDefaultCounter), observed);
      } else if (bits_ < kBitsMax) {
        const int64_t bit = int64_t{1} << bits_++;
        record_.increment(key, bit, harness_.increment(at, "d", bit));
      }
      break;
    }
    case HistoryTarget::kTtlRegister:
      if (chooser_.below(4) == 0) {
        harness_.erase(at, "k", VnodeHarness::kTtlRegister);
      } else {
        harness_.put(at, "k", "v" + std::to_string(++serial_), VnodeHarness::kTtlRegister);
      }
      break;
    case HistoryTarget::kTtlSet:
      change_busy_set(at, "t", VnodeHarness::kTtlSet);
      break;
    case HistoryTarget::kRenewedSet:
      renew(at);
      break;
    case HistoryTarget::kTtlCounter:
      if (chooser_.below(5) == 0) {
        harness_.erase(at, "m", VnodeHarness::kTtlCounter);
      } else {
        harness_.increment(at, "m", 1 + int64_t(chooser_.below(3)), VnodeHarness::kTtlCounter);
      }
      break;
    case HistoryTarget::kTransientBucket: {
      // Also write to dropped buckets, since an owner may have a stale configuration.
      const auto& from = dropped_.empty() || chooser_.below(3) > 0 ? buckets_ : dropped_;
      if (from.empty()) break;
      const BucketId bucket = from[chooser_.below(from.size())];
      if (chooser_.below(4) > 0) {
        add_new(at, "b", bucket);
      } else {
        change_busy_set(at, "b", bucket);
      }
    }
  }
}

void VnodeHistory::put(NodeNumber at, const std::string& key, BucketId bucket) {
  std::set<std::string> known;
  if (key == "q") known = known_puts(at);
  const std::optional<std::string> observed = harness_.value(at, key, bucket);
  if (observed) known.insert(*observed);
  const std::string value = "v" + std::to_string(++serial_);
  const OpId op = harness_.put(at, key, value, bucket);
  record_.put({bucket, key}, value, op);
  for (const std::string& earlier : known) record_.record_overwrite({bucket, key}, op, earlier);
}

// Returns the puts that causally precede this client's next one, even if this owner has not
// received them: the client observes elements that were added after those puts.
std::set<std::string> VnodeHistory::known_puts(NodeNumber at) {
  std::set<std::string> known;
  for (const std::string& element : harness_.members(at, "s", kDefaultSet)) {
    if (const auto put = put_before_.find(element); put != put_before_.end())
      known.insert(put->second);
  }
  return known;
}

void VnodeHistory::add_new(NodeNumber at, const std::string& key, BucketId bucket) {
  std::vector<std::string> elements;
  for (uint64_t left = 1 + chooser_.below(3); left > 0; --left) {
    elements.push_back("e" + std::to_string(++serial_));
  }
  stats_.additions += elements.size();
  const std::optional<std::string> value = harness_.value(at, "q");
  const OpId op = harness_.add(at, key, elements, bucket);
  for (const std::string& element : elements) {
    record_.add({bucket, key}, element, op);
    if (value) put_before_[element] = *value;
  }
}

void VnodeHistory::change_busy_set(NodeNumber at, const std::string& key, BucketId bucket) {
  const uint64_t roll = chooser_.below(10);
  if (roll < 6) {
    std::vector<std::string> elements{"w" + std::to_string(chooser_.below(4))};
    if (chooser_.below(2) == 0) elements.push_back("w4");
    stats_.additions += elements.size();
    const OpId op = harness_.add(at, key, elements, bucket);
    for (const std::string& element : elements) record_.add({bucket, key}, element, op);
  } else if (roll < 9) {
    remove_observed(at, key, bucket);
  } else {
    erase_collection(at, key, bucket);
  }
}

void VnodeHistory::save_context(NodeNumber at, const std::string& key, BucketId bucket) {
  VnodeHarness::TokenPtr seen = harness_.causal_token(at, key, bucket);
  if (!seen) return;
  if (contexts_.size() == kSavedContextsMax) contexts_.erase(contexts_.begin());
  contexts_.push_back({key, bucket, std::move(seen), record_.now()});
}

// Sometimes uses the causal context of an earlier read, at this or another owner.
void VnodeHistory::remove_observed(NodeNumber at, const std::string& key, BucketId bucket) {
  const std::vector<std::string> observed = harness_.members(at, key, bucket);
  if (chooser_.below(3) == 0) save_context(at, key, bucket);
  if (observed.empty()) return;
  std::vector<std::string> victims{observed[chooser_.below(observed.size())]};
  if (chooser_.below(3) == 0) victims.push_back(observed[chooser_.below(observed.size())]);
  VnodeHarness::TokenPtr seen;
  uint64_t time = record_.now();
  const auto by = std::find_if(contexts_.begin(), contexts_.end(), [&](const SavedContext& l) {
    return l.key == key && l.bucket == bucket;
  });
  if (by != contexts_.end() && chooser_.below(2) == 0) {
    seen = by->seen;
    time = by->time;
  }
  const bool uses_current_state = seen == nullptr;
  const OpId op = harness_.remove(at, key, victims, bucket, std::move(seen));
  for (const std::string& victim : victims) {
    record_.remove({bucket, key}, victim, time);
    if (uses_current_state) record_.record_observed_removal({bucket, key}, op, victim);
  }
}

void VnodeHistory::erase_collection(NodeNumber at, const std::string& key, BucketId bucket) {
  const std::vector<std::string> observed = harness_.members(at, key, bucket);
  const bool with_context = chooser_.below(3) == 0;
  VnodeHarness::TokenPtr seen = with_context ? harness_.causal_token(at, key, bucket) : nullptr;
  record_.erase({bucket, key}, record_.now());
  const OpId op = harness_.erase(at, key, bucket, std::move(seen));
  for (const std::string& member : observed)
    record_.record_observed_removal({bucket, key}, op, member);
}

// Adds to a set whose elements are each added once. On any owner that has the renewing addition,
// the elements that the set held when it expired must be gone permanently.
void VnodeHistory::renew(NodeNumber at) {
  harness_.disk(at).fail_reads = 0;
  harness_.settle(at);
  const BucketId bucket = VnodeHarness::kTtlSet;
  const std::string element = "e" + std::to_string(++serial_);
  std::set<std::string> purged = purged_[at];
  if (harness_.is_expired(at, "u", bucket)) {
    for (const std::string& gone : harness_.live_elements(at, "u", bucket)) purged.insert(gone);
  }
  if (chooser_.below(2) == 0) harness_.drop_packets_from(at, 0);
  const OpId op = harness_.add(at, "u", {element}, bucket);
  harness_.settle(at);
  if (purged.empty() || !harness_.acknowledged(op)) return;
  purged_[at] = purged;
  ++stats_.renewals;
  record_.record_renewal(element, {purged.begin(), purged.end()});
}

// Elements that were live before the sweep and are not afterwards were purged by this owner.
void VnodeHistory::purge(NodeNumber at) {
  harness_.settle(at);
  const BucketId bucket = VnodeHarness::kTtlSet;
  const bool expired = harness_.is_expired(at, "u", bucket);
  const std::vector<std::string> before = harness_.live_elements(at, "u", bucket);
  harness_.sweep(at);
  harness_.settle(at);
  if (!expired) return;
  const std::vector<std::string> after = harness_.live_elements(at, "u", bucket);
  const std::set<std::string> left(after.begin(), after.end());
  for (const std::string& element : before) {
    if (!left.contains(element)) purged_[at].insert(element);
  }
}

}  // namespace vordb::sim
