// Implements assign_owners() in three steps, each of which changes as little as possible: fill the
// vacant positions, move replicas from overloaded to underloaded members, and reorder the owner
// lists to balance each position.
#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "core/base/assert.h"
#include "core/cluster/config/fair_shares.h"
#include "core/cluster/config/ring.h"

namespace vordb::cluster {

namespace {

constexpr size_t kVacant = SIZE_MAX;

// Members are identified by index. Every owner list has the full length, with kVacant in unfilled
// positions.
class Assignment {
 public:
  Assignment(const OwnerLists& previous, const std::vector<RingMember>& members,
             size_t replication);

  void fill();
  void balance_loads();
  void balance_positions();
  OwnerLists lists() const;

 private:
  using List = std::vector<size_t>;

  List keep_previous(const std::vector<NodeNumber>& before) const;
  // Whether the members are distinct, and the first `zone_width_` are in distinct zones.
  bool is_legal(const List& list) const;
  bool may_replace(const List& list, size_t position, size_t member) const;
  void put(size_t partition, size_t position, size_t member);
  void fill(size_t partition, size_t position);
  bool transfer(size_t from, size_t to);
  bool transfer_indirectly(size_t from);
  bool balance_position(size_t position);
  int64_t excess(size_t member) const {
    return int64_t(load_[member]) * int64_t(kShareUnit) - int64_t(shares_[member]);
  }
  int64_t position_excess(size_t member, size_t position) const {
    return int64_t(position_load_[member][position] * width_) - int64_t(load_[member]);
  }
  bool is_overloaded(size_t member) const { return excess(member) >= int64_t(kShareUnit); }
  bool is_underloaded(size_t member) const { return -excess(member) >= int64_t(kShareUnit); }
  bool is_out_of_bounds(size_t member) const {
    return !within_share(load_[member], shares_[member], kShareUnit);
  }

  const std::vector<RingMember>& members_;
  std::vector<size_t> zones_;  // by member
  size_t width_;               // owners per partition
  size_t zone_width_;          // leading positions that must be in distinct zones
  std::vector<List> owners_;
  std::vector<uint64_t> shares_;
  std::vector<size_t> load_;
  std::vector<std::vector<size_t>> position_load_;
};

Assignment::Assignment(const OwnerLists& previous, const std::vector<RingMember>& members,
                       size_t replication)
    : members_(members), width_(std::min(replication, members.size())) {
  std::map<std::string, size_t> zone_index;
  for (const RingMember& m : members) {
    zones_.push_back(zone_index.try_emplace(m.zone, zone_index.size()).first->second);
  }
  zone_width_ = std::min(width_, zone_index.size());
  shares_ = fair_shares(zones_, zone_index.size(), width_, previous.size());
  load_.resize(members.size());
  position_load_.assign(members.size(), std::vector<size_t>(width_));
  owners_.assign(previous.size(), List(width_, kVacant));
  for (size_t p = 0; p < previous.size(); ++p) {
    const List list = keep_previous(previous[p]);
    for (size_t position = 0; position < width_; ++position) put(p, position, list[position]);
  }
}

// Previous owners keep their positions. If two share a zone, the later one moves behind the
// positions that require distinct zones, if there is room.
Assignment::List Assignment::keep_previous(const std::vector<NodeNumber>& before) const {
  List list(width_, kVacant);
  List displaced;
  for (size_t position = 0; position < before.size(); ++position) {
    const auto at =
        std::lower_bound(members_.begin(), members_.end(), before[position],
                         [](const RingMember& m, NodeNumber node) { return m.node < node; });
    if (at == members_.end() || at->node != before[position]) continue;
    const size_t member = size_t(at - members_.begin());
    if (position < width_ && may_replace(list, position, member)) {
      list[position] = member;
    } else {
      displaced.push_back(member);
    }
  }
  for (const size_t member : displaced) {
    for (size_t position = 0; position < width_; ++position) {
      if (list[position] != kVacant || !may_replace(list, position, member)) continue;
      list[position] = member;
      break;
    }
  }
  return list;
}

bool Assignment::may_replace(const List& list, size_t position, size_t member) const {
  for (size_t other = 0; other < width_; ++other) {
    if (other == position || list[other] == kVacant) continue;
    if (list[other] == member) return false;
    const bool need_distinct_zones = position < zone_width_ && other < zone_width_;
    if (need_distinct_zones && zones_[list[other]] == zones_[member]) return false;
  }
  return true;
}

bool Assignment::is_legal(const List& list) const {
  for (size_t position = 0; position < width_; ++position) {
    if (list[position] != kVacant && !may_replace(list, position, list[position])) return false;
  }
  return true;
}

void Assignment::put(size_t partition, size_t position, size_t member) {
  size_t& owner = owners_[partition][position];
  if (owner != kVacant) {
    --load_[owner];
    --position_load_[owner][position];
  }
  owner = member;
  if (owner == kVacant) return;
  ++load_[owner];
  ++position_load_[owner][position];
}

void Assignment::fill() {
  for (size_t position = 0; position < width_; ++position) {
    for (size_t p = 0; p < owners_.size(); ++p) {
      if (owners_[p][position] == kVacant) fill(p, position);
    }
  }
}

// A position that requires a distinct zone takes a suitable owner from later in the list, which
// moves no data. Otherwise it takes the member that is furthest below its share.
void Assignment::fill(size_t partition, size_t position) {
  const List& list = owners_[partition];
  for (size_t later = zone_width_; position < zone_width_ && later < width_; ++later) {
    const size_t member = list[later];
    if (member == kVacant) continue;
    put(partition, later, kVacant);
    if (may_replace(list, position, member)) return put(partition, position, member);
    put(partition, later, member);
  }
  size_t best = kVacant;
  for (size_t member = 0; member < members_.size(); ++member) {
    if (!may_replace(list, position, member)) continue;
    if (best == kVacant || excess(member) < excess(best) ||
        (excess(member) == excess(best) &&
         position_load_[member][position] < position_load_[best][position])) {
      best = member;
    }
  }
  VORDB_ASSERT(best != kVacant, "no member can fill the position");
  put(partition, position, best);
}

// Moves one replica between two members, at the position that best improves the per-position
// balance. Returns false if no replica can move.
bool Assignment::transfer(size_t from, size_t to) {
  std::optional<std::pair<size_t, size_t>> best;
  int64_t best_gain = 0;
  for (size_t p = 0; p < owners_.size(); ++p) {
    for (size_t position = 0; position < width_; ++position) {
      if (owners_[p][position] != from || !may_replace(owners_[p], position, to)) continue;
      const int64_t gain =
          int64_t(position_load_[from][position]) - int64_t(position_load_[to][position]);
      if (best && gain <= best_gain) continue;
      best = {p, position};
      best_gain = gain;
    }
  }
  if (!best) return false;
  put(best->first, best->second, to);
  return true;
}

// If zone constraints prevent a direct transfer from an overloaded to an underloaded member, passes
// replicas along the shortest path of other members. That moves several replicas per excess one, so
// it is done only if the load bounds require it.
bool Assignment::transfer_indirectly(size_t from) {
  std::vector<size_t> predecessor(members_.size(), kVacant);
  std::vector<size_t> reached{from};
  predecessor[from] = from;
  for (size_t i = 0; i < reached.size(); ++i) {
    const size_t at = reached[i];
    if (at != from && excess(at) < 0 && (is_out_of_bounds(at) || is_out_of_bounds(from))) {
      size_t to = at;
      while (to != from) {
        if (!transfer(predecessor[to], to)) return false;
        to = predecessor[to];
      }
      return true;
    }
    for (const List& list : owners_) {
      const auto held = std::find(list.begin(), list.end(), at);
      if (held == list.end()) continue;
      for (size_t to = 0; to < members_.size(); ++to) {
        if (predecessor[to] != kVacant || !may_replace(list, size_t(held - list.begin()), to))
          continue;
        predecessor[to] = at;
        reached.push_back(to);
      }
    }
  }
  return false;
}

void Assignment::balance_loads() {
  std::vector<size_t> by_excess(members_.size());
  for (size_t i = 0; i < by_excess.size(); ++i) by_excess[i] = i;
  const size_t max_moves = owners_.size() * width_ * 2;
  for (size_t moves = 0; moves < max_moves; ++moves) {
    std::stable_sort(by_excess.begin(), by_excess.end(),
                     [&](size_t a, size_t b) { return excess(a) > excess(b); });
    bool moved = false;
    for (size_t i = 0; i < by_excess.size() && !moved; ++i) {
      for (size_t j = by_excess.size(); j-- > i + 1 && !moved;) {
        const size_t from = by_excess[i];
        const size_t to = by_excess[j];
        const bool needed =
            (is_overloaded(from) && excess(to) < 0) || (is_underloaded(to) && excess(from) > 0);
        if (!needed) break;
        moved = transfer(from, to);
      }
    }
    for (size_t i = 0; i < by_excess.size() && !moved; ++i) {
      const size_t from = by_excess[i];
      if (excess(from) > 0) moved = transfer_indirectly(from);
    }
    if (!moved) return;
  }
}

// Swaps two owners within one list if one holds this position too often and the other too rarely.
// Returns false if no swap helps.
bool Assignment::balance_position(size_t position) {
  size_t partition = 0;
  size_t other_position = 0;
  int64_t best_gain = 0;
  for (size_t p = 0; p < owners_.size(); ++p) {
    const size_t here = owners_[p][position];
    for (size_t later = position + 1; later < width_; ++later) {
      const size_t there = owners_[p][later];
      const bool is_unbalanced =
          !within_share(position_load_[here][position], load_[here], width_) ||
          !within_share(position_load_[there][position], load_[there], width_);
      const int64_t gain = position_excess(here, position) - position_excess(there, position);
      if (!is_unbalanced || gain <= best_gain || gain < int64_t(2 * width_)) continue;
      List swapped = owners_[p];
      std::swap(swapped[position], swapped[later]);
      if (!is_legal(swapped)) continue;
      partition = p;
      other_position = later;
      best_gain = gain;
    }
  }
  if (best_gain == 0) return false;
  const size_t here = owners_[partition][position];
  const size_t there = owners_[partition][other_position];
  put(partition, position, there);
  put(partition, other_position, here);
  return true;
}

void Assignment::balance_positions() {
  for (size_t position = 0; position + 1 < width_; ++position) {
    while (balance_position(position)) {
    }
  }
}

OwnerLists Assignment::lists() const {
  OwnerLists out;
  for (const List& list : owners_) {
    std::vector<NodeNumber>& nodes = out.emplace_back();
    for (const size_t member : list) nodes.push_back(members_[member].node);
  }
  return out;
}

}  // namespace

OwnerLists assign_owners(OwnerLists previous, const std::vector<RingMember>& members,
                         size_t replication) {
  if (members.empty() || replication == 0) return previous;
  Assignment assignment(previous, members, replication);
  assignment.fill();
  assignment.balance_loads();
  assignment.balance_positions();
  return assignment.lists();
}

}  // namespace vordb::cluster
