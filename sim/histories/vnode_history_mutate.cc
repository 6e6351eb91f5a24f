// The client operations of a random history, and their recording for the final checks.
#include <algorithm>

#include "sim/histories/vnode_history.h"

namespace vordb::sim {

namespace {

constexpr size_t kLooksMax = 6;
constexpr uint32_t kBitsMax = 62;  // the counter total is signed

}  // namespace

void VnodeHistory::mutate(NodeNumber at) {
  switch (HistoryProfile::pick(profile_.subjects, choose_)) {
    case HistorySubject::kRegister:
      put(at, "q", kDefaultLww);
      break;
    case HistorySubject::kErasedRegister: {
      const std::optional<std::string> shown = lab_.value(at, "r");
      if (choose_.below(2) == 0) {
        put(at, "r", kDefaultLww);
      } else {
        const OpId op = lab_.erase(at, "r", kDefaultLww);
        record_.erase_value({kDefaultLww, "r"}, op);
        if (shown) record_.overwrites({kDefaultLww, "r"}, op, *shown);
      }
      break;
    }
    case HistorySubject::kSet:
      if (choose_.below(3) < 2) {
        add_new(at, "s", kDefaultSet);
      } else {
        remove_shown(at, "s", kDefaultSet);
      }
      break;
    case HistorySubject::kBusySet:
      change_busy_set(at, "w", kDefaultSet);
      break;
    case HistorySubject::kCounter: {
      const int64_t by = int64_t(choose_.below(9)) - 4;
      if (by != 0) record_.count({kDefaultCounter, "c"}, by, lab_.count(at, "c", by));
      break;
    }
    case HistorySubject::kResetCounter: {
      const HistoryRecord::Key key{kDefaultCounter, "d"};
      if (choose_.below(3) == 0) {
        const int64_t shown = lab_.total(at, "d");
        record_.reset(key, lab_.erase(at, "d", kDefaultCounter), shown);
      } else if (bits_ < kBitsMax) {
        const int64_t bit = int64_t{1} << bits_++;
        record_.count(key, bit, lab_.count(at, "d", bit));
      }
      break;
    }
    case HistorySubject::kTtlRegister:
      if (choose_.below(4) == 0) {
        lab_.erase(at, "k", VnodeLab::kTtlRegister);
      } else {
        lab_.put(at, "k", "v" + std::to_string(++serial_), VnodeLab::kTtlRegister);
      }
      break;
    case HistorySubject::kTtlSet:
      change_busy_set(at, "t", VnodeLab::kTtlSet);
      break;
    case HistorySubject::kRenewedSet:
      renew(at);
      break;
    case HistorySubject::kTtlCounter:
      if (choose_.below(5) == 0) {
        lab_.erase(at, "m", VnodeLab::kTtlCounter);
      } else {
        lab_.count(at, "m", 1 + int64_t(choose_.below(3)), VnodeLab::kTtlCounter);
      }
      break;
    case HistorySubject::kOwnBucket: {
      // Also write to dropped buckets, since an owner may have a stale configuration.
      const auto& from = dropped_.empty() || choose_.below(3) > 0 ? buckets_ : dropped_;
      if (from.empty()) break;
      const BucketId bucket = from[choose_.below(from.size())];
      if (choose_.below(4) > 0) {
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
  const std::optional<std::string> shown = lab_.value(at, key, bucket);
  if (shown) known.insert(*shown);
  const std::string value = "v" + std::to_string(++serial_);
  const OpId op = lab_.put(at, key, value, bucket);
  record_.put({bucket, key}, value, op);
  for (const std::string& earlier : known) record_.overwrites({bucket, key}, op, earlier);
}

// Returns the puts that causally precede this client's next one, even if this owner has not
// received them: the client observes elements that were added after those puts.
std::set<std::string> VnodeHistory::known_puts(NodeNumber at) {
  std::set<std::string> known;
  for (const std::string& element : lab_.members(at, "s", kDefaultSet)) {
    if (const auto put = put_before_.find(element); put != put_before_.end())
      known.insert(put->second);
  }
  return known;
}

void VnodeHistory::add_new(NodeNumber at, const std::string& key, BucketId bucket) {
  std::vector<std::string> elements;
  for (uint64_t left = 1 + choose_.below(3); left > 0; --left) {
    elements.push_back("e" + std::to_string(++serial_));
  }
  figures_.additions += elements.size();
  const std::optional<std::string> value = lab_.value(at, "q");
  const OpId op = lab_.add(at, key, elements, bucket);
  for (const std::string& element : elements) {
    record_.add({bucket, key}, element, op);
    if (value) put_before_[element] = *value;
  }
}

void VnodeHistory::change_busy_set(NodeNumber at, const std::string& key, BucketId bucket) {
  const uint64_t what = choose_.below(10);
  if (what < 6) {
    std::vector<std::string> elements{"w" + std::to_string(choose_.below(4))};
    if (choose_.below(2) == 0) elements.push_back("w4");
    figures_.additions += elements.size();
    const OpId op = lab_.add(at, key, elements, bucket);
    for (const std::string& element : elements) record_.add({bucket, key}, element, op);
  } else if (what < 9) {
    remove_shown(at, key, bucket);
  } else {
    erase_collection(at, key, bucket);
  }
}

void VnodeHistory::look(NodeNumber at, const std::string& key, BucketId bucket) {
  VnodeLab::Seen seen = lab_.seen(at, key, bucket);
  if (!seen) return;
  if (looks_.size() == kLooksMax) looks_.erase(looks_.begin());
  looks_.push_back({key, bucket, std::move(seen), record_.now()});
}

// Sometimes uses the causal context of an earlier read, at this or another owner.
void VnodeHistory::remove_shown(NodeNumber at, const std::string& key, BucketId bucket) {
  const std::vector<std::string> shown = lab_.members(at, key, bucket);
  if (choose_.below(3) == 0) look(at, key, bucket);
  if (shown.empty()) return;
  std::vector<std::string> victims{shown[choose_.below(shown.size())]};
  if (choose_.below(3) == 0) victims.push_back(shown[choose_.below(shown.size())]);
  VnodeLab::Seen seen;
  uint64_t time = record_.now();
  const auto by = std::find_if(looks_.begin(), looks_.end(),
                               [&](const Look& l) { return l.key == key && l.bucket == bucket; });
  if (by != looks_.end() && choose_.below(2) == 0) {
    seen = by->seen;
    time = by->time;
  }
  const bool by_now = seen == nullptr;
  const OpId op = lab_.remove(at, key, victims, bucket, std::move(seen));
  for (const std::string& victim : victims) {
    record_.remove({bucket, key}, victim, time);
    if (by_now) record_.takes_away({bucket, key}, op, victim);
  }
}

void VnodeHistory::erase_collection(NodeNumber at, const std::string& key, BucketId bucket) {
  const std::vector<std::string> shown = lab_.members(at, key, bucket);
  const bool looks = choose_.below(3) == 0;
  VnodeLab::Seen seen = looks ? lab_.seen(at, key, bucket) : nullptr;
  record_.erase({bucket, key}, record_.now());
  const OpId op = lab_.erase(at, key, bucket, std::move(seen));
  for (const std::string& member : shown) record_.takes_away({bucket, key}, op, member);
}

// Adds to a set whose elements are each added once. On any owner that has the renewing addition,
// the elements that the set held when it expired must be gone permanently.
void VnodeHistory::renew(NodeNumber at) {
  lab_.disk(at).fail_reads = 0;
  lab_.settle(at);
  const BucketId bucket = VnodeLab::kTtlSet;
  const std::string element = "e" + std::to_string(++serial_);
  std::set<std::string> purged = purged_[at];
  if (lab_.expired(at, "u", bucket)) {
    for (const std::string& gone : lab_.live_elements(at, "u", bucket)) purged.insert(gone);
  }
  if (choose_.below(2) == 0) lab_.lose_from(at, 0);
  const OpId op = lab_.add(at, "u", {element}, bucket);
  lab_.settle(at);
  if (purged.empty() || !lab_.acknowledged(op)) return;
  purged_[at] = purged;
  ++figures_.renewals;
  record_.renewed(element, {purged.begin(), purged.end()});
}

// Elements that were live before the sweep and are not afterwards were purged by this owner.
void VnodeHistory::purge(NodeNumber at) {
  lab_.settle(at);
  const BucketId bucket = VnodeLab::kTtlSet;
  const bool expired = lab_.expired(at, "u", bucket);
  const std::vector<std::string> before = lab_.live_elements(at, "u", bucket);
  lab_.sweep(at);
  lab_.settle(at);
  if (!expired) return;
  const std::vector<std::string> after = lab_.live_elements(at, "u", bucket);
  const std::set<std::string> left(after.begin(), after.end());
  for (const std::string& element : before) {
    if (!left.contains(element)) purged_[at].insert(element);
  }
}

}  // namespace vordb::sim
