// Knob randomization: the extreme values that each tuning constant (core/env/knobs.h) may take in a
// simulation, and the choice of knobs for a starting process.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "core/env/knob_refs.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

struct KnobSpec {
  const char* name;
  uint64_t Knobs::* value;
  std::array<uint64_t, 2> extremes;  // far from the default, but still valid
};

// Returns one entry per knob.
const std::vector<KnobSpec>& knob_specs();
const KnobSpec* find_knob(std::string_view name);

// Returns knobs of which up to `max_count` have non-default values.
Knobs draw_knobs(const ChoiceStream& choices, uint32_t max_count);

// Lists the non-default knobs, such as "part_records=1"; empty if there are none.
std::string text_of(const Knobs& knobs);

}  // namespace vordb::sim
