// The history of the processes that ran on a disk, used to tell a disk from a stale clone of it
// (C24). Every process gets a random start ID. A clone lacks the promises and writes that the
// original made after it was copied, which other members detect by comparing its history with the
// last process that they saw serving.
//
// Only processes that served requests are compared. A process that never served has promised
// nothing, and counting its boot number would misidentify a healthy disk as a clone.
// Rule numbers refer to docs/internals/membership.md.
#pragma once

#include <cstdint>

#include "core/base/fields.h"

namespace vordb::cluster {

// Identifies a process and the write position of its disk.
struct StartPoint {
  uint64_t id = 0;        // random start ID; 0: none, or a version without start IDs
  uint64_t boot = 0;      // incremented durably whenever a process starts
  uint64_t position = 0;  // highest known Disk::position()
  bool operator==(const StartPoint&) const = default;
  VORDB_FIELDS(StartPoint, id, boot, position)
};

struct StartHistory {
  StartPoint current;
  StartPoint last_serving;  // last process that served, with its final position
  VORDB_FIELDS(StartHistory, current, last_serving)
};

// Whether the disk with this history contains everything that `last_serving` has reported.
inline bool descends_from(const StartHistory& history, const StartPoint& last_serving) {
  if (last_serving.id == 0 || history.current.id == last_serving.id) return true;
  if (history.last_serving.id == last_serving.id)
    return history.last_serving.position >= last_serving.position;
  return history.last_serving.boot > last_serving.boot;
}

}  // namespace vordb::cluster
