// Property tests of the positions of list elements (O2 in docs/internals/redis.md).
#include "core/types/redis/list/list_position.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "properties/property.h"

namespace vordb::properties::list_position_test {
namespace {

struct List {
  // Checks that the new position sorts at `index`, and has never been used. Only the elements of
  // one push share a timestamp.
  void insert(size_t index, uint16_t ordinal = 0) {
    if (ordinal == 0) {
      id.hlc.word += between(1, 300);
      id.dot = {{NodeNumber(between(1, 3)), 1, 1}, id.dot.counter + 1};
    }
    id.ordinal = ordinal;
    const bool is_first = index == 0 && (!positions.empty() || boolean());
    const std::string position =
        index == 0 || index == positions.size()
            ? redis::position_at_end(is_first, id)
            : redis::position_between(positions[index - 1], positions[index], id).value();
    RC_ASSERT(used.insert(position).second);
    positions.insert(positions.begin() + ptrdiff_t(index), position);
    RC_ASSERT(std::ranges::is_sorted(positions));
  }

  // Applies random pushes, insertions and removals to a list of two elements.
  List() {
    insert(0);
    insert(1);
    for (uint64_t steps = below(60); steps > 0; --steps) {
      const uint64_t choice = below(8), index = below(positions.size());
      if (choice < 2) {
        for (uint16_t i = 0; i < 3; ++i) insert(choice == 0 ? 0 : positions.size(), i);
      } else if (choice < 4 && positions.size() > 2) {
        positions.erase(positions.begin() + ptrdiff_t(index));
      } else {
        insert(index);
      }
    }
  }

  redis::ElementId id;
  std::vector<std::string> positions;  // in the order of a reference list
  std::set<std::string> used;
};

TEST_CASE("list positions: they keep the order, and stay short next to one element") {
  check_property("list positions", [] {
    List list;
    const size_t level_bytes = redis::position_at_end(/*is_left=*/true, {}).size();
    const size_t left = below(list.positions.size() - 1);
    const size_t limit =
        std::max(list.positions[left].size(), list.positions[left + 1].size()) + 2 * level_bytes;
    // Always directly after the left element, or always directly before the right one.
    const bool is_after = boolean();
    for (size_t i = 0; i < 20; ++i) {
      const size_t index = left + 1 + (is_after ? 0 : i);
      list.insert(index);
      RC_ASSERT(list.positions[index].size() <= limit);
    }
  });
}

}  // namespace
}  // namespace vordb::properties::list_position_test
