// The input that a served run (`vordb-sim serve`) receives from outside the simulator. Together
// with the scenario and the seed, it determines the run.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/fields.h"

namespace vordb::sim {

struct ExternalInput {
  enum class Kind : uint8_t {
    kConnect,  // `bytes` is the number of the Protocol, as one byte
    kData,
    kClose,
    kPauseReading,  // the real client has left too many responses unread
    kResumeReading,
    kStep,  // `bytes` is a line of a timeline (step_text.h)
    kStop,  // ends the load phase
  };

  Kind kind = Kind::kStop;
  uint64_t time_us = 0;  // it follows all events up to and including this time
  uint32_t machine = 0;
  uint64_t connection = 0;
  std::string bytes = {};
  VORDB_FIELDS(ExternalInput, kind, time_us, machine, connection, bytes)
};

}  // namespace vordb::sim
