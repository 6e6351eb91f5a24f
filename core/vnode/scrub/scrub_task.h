// The disk read of a scrub: one range of entries, which the initiator or a responder hashes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/hlc.h"
#include "core/vnode/state/parked_tasks.h"

namespace vordb::vnode {

struct ScrubTask {
  static constexpr TaskKind kKind = TaskKind::kScrub;
  static bool is_background() { return true; }

  NodeNumber initiator = 0;      // 0: this vnode
  uint64_t session = 0;          // matches a response to its request
  uint64_t epoch = 0;            // configuration epoch, which determines the buckets
  std::string begin;             // the first entry name
  std::string end;               // empty: the end of the table
  Hlc hlc;                       // entries that may be garbage-collected by this time are excluded
  std::vector<uint64_t> wanted;  // sorted hashes of the names of the entries to return in full
  uint64_t initiator_hash = 0;
  VORDB_FIELDS(ScrubTask, initiator, session, epoch, begin, end, hlc, wanted, initiator_hash)
};

}  // namespace vordb::vnode
