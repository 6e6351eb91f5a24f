// Runs scrubs, which detect silent divergence by comparing hashes of this vnode's entries with
// those of the other owners, range by range (state/scrub.h).
#pragma once

#include "core/vnode/part.h"
#include "core/vnode/state/scrub.h"
#include "core/vnode/state/tasks.h"

namespace vordb::pb {
class ScrubAsk;
class ScrubAnswer;
}  // namespace vordb::pb

namespace vordb::vnode {

class Scrubbing : Part {
 public:
  explicit Scrubbing(const Part& part) : Part(part) {}

  // Called every sync interval. Begins a scrub if one is due, and sends pending requests.
  void tick();
  // Begins a scrub now: with all other owners if `urgent`, otherwise only with those that have
  // higher node numbers, so that each pair is compared once.
  void begin(bool urgent);
  void take_in(const pb::ScrubAsk& ask, NodeNumber from, uint64_t epoch);
  void take_in(const pb::ScrubAnswer& answer, NodeNumber from);
  void go_on(ScrubTask task, ReadResult* arrived);

 private:
  enum Verdict : uint32_t { kSame, kDifferent, kIncomparable };

  bool able() const;
  uint64_t interval_us() const { return turn.options.scrub_interval_ms * 1000; }
  void ask();
  void judge_doubt();
  void advance();
  void give_up();
  std::optional<ReadRequest> next_read(const ScrubTask& task) const;
  absl::Status take(const ReadResult& result, ScrubTask& task);
  absl::Status add(const Record& record, ScrubTask& task) const;
  void end(ScrubTask task);
  void answer(NodeNumber to, uint64_t session, Verdict verdict, uint64_t entries);
};

}  // namespace vordb::vnode
