#include "sim/random/knob_randomization.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "core/env/knobs.h"

namespace knob_randomization_test {

using namespace vordb;
using namespace vordb::sim;

TEST_CASE("knobs: each has a unique name and two non-default values") {
  // The rows cover every field of the struct.
  CHECK(knob_specs().size() == sizeof(Knobs) / sizeof(uint64_t));
  std::set<std::string> names;
  Knobs numbered;
  uint64_t number = 0;
  for (const KnobSpec& row : knob_specs()) {
    CHECK(names.insert(row.name).second);
    CHECK(find_knob(row.name) == &row);
    for (const uint64_t non_default : row.extremes)
      CHECK_MESSAGE(non_default != kDefaultKnobs.*row.value, row.name);
    CHECK(row.extremes[0] != row.extremes[1]);
    numbered.*row.value = 1'000'000'000'000 + number++;
  }
  std::set<uint64_t> values;
  for (const KnobSpec& row : knob_specs()) values.insert(numbered.*row.value);
  CHECK(values.size() == knob_specs().size());  // no two rows refer to one knob
  CHECK(find_knob("part_record") == nullptr);
}

TEST_CASE("knobs: no more than the limit are randomized, and a limit of 0 draws nothing") {
  Chooser chooser(7);
  const ChoiceStream choices = chooser.stream(StreamKind::kKnobs);
  CHECK(draw_knobs(choices, 0) == kDefaultKnobs);
  CHECK(chooser.draws() == 0);
  std::set<std::string> seen;
  for (int i = 0; i < 2000; ++i) {
    const Knobs knobs = draw_knobs(choices, 3);
    size_t non_default = 0;
    for (const KnobSpec& row : knob_specs()) {
      if (knobs.*row.value == kDefaultKnobs.*row.value) continue;
      ++non_default;
      seen.insert(std::string(row.name) + "=" + std::to_string(knobs.*row.value));
    }
    CHECK(non_default <= 3);
    CHECK((non_default == 0) == text_of(knobs).empty());
  }
  CHECK(seen.size() == 2 * knob_specs().size());  // every value of every knob
}

}  // namespace knob_randomization_test
