#include "core/vnode/task_runner.h"

#include <type_traits>
#include <utility>
#include <variant>

#include "core/base/assert.h"
#include "core/vnode/causal_delta_reader.h"
#include "core/vnode/deltas.h"
#include "core/vnode/garbage_collector.h"
#include "core/vnode/gossip.h"
#include "core/vnode/loads.h"
#include "core/vnode/merges.h"
#include "core/vnode/mutations.h"
#include "core/vnode/reads.h"
#include "core/vnode/scrubbing.h"
#include "core/vnode/snapshot_receiver.h"
#include "core/vnode/snapshot_sender.h"

namespace vordb::vnode {

void TaskRunner::run_started() {
  while (vnode.tasks.any_started()) {
    while (Box<KeyTask> task = vnode.tasks.next_key_task()) run(*task, nullptr);
    while (Box<CollectTask> task = vnode.tasks.next_collection()) run(*task, nullptr);
  }
}

void TaskRunner::resume(Task task, ReadResult result) {
  const auto go_on = [&](auto&& one) {
    using Kind = std::decay_t<decltype(one)>;
    if constexpr (std::is_same_v<Kind, KeyTask> || std::is_same_v<Kind, CollectTask>) {
      run(one, &result);
    } else if constexpr (std::is_same_v<Kind, ReadTask>) {
      Reads(*this).go_on(std::move(one), &result);
    } else if constexpr (std::is_same_v<Kind, ListTask>) {
      Reads(*this).go_on_listing(std::move(one), &result);
    } else if constexpr (std::is_same_v<Kind, ScanTask>) {
      GarbageCollector(*this).take_page(one, std::move(result));
    } else if constexpr (std::is_same_v<Kind, ServeTask>) {
      SnapshotSender(*this).go_on(std::move(one), &result);
    } else if constexpr (std::is_same_v<Kind, FetchScanTask>) {
      SnapshotReceiver(*this).go_on(std::move(one), &result);
    } else {
      static_assert(std::is_same_v<Kind, ScrubTask>);
      Scrubbing(*this).go_on(std::move(one), &result);
    }
  };
  std::visit(go_on, std::move(task));
}

// When the task ends, the tasks queued for its key run until one has to wait.
void TaskRunner::run(KeyTask& task, ReadResult* arrived) {
  if (!arrived) plan(task);
  while (run_steps(task, arrived)) {
    std::optional<KeyTask> next = vnode.tasks.end(task);
    if (!next) return;
    // Sweeps and strips do not keep their loaded state up to date.
    const bool current = std::holds_alternative<MutateTask>(task.what) ||
                         std::holds_alternative<MergeTask>(task.what);
    Load previous = current ? std::move(task.load) : Load{};
    task = *std::move(next);
    plan(task);
    Loads(*this).inherit(task, std::move(previous));
    arrived = nullptr;
  }
}

// A multi-step task processes one page of entries per turn and batch. This bounds the work of a
// turn and the size of a batch, however large the key is.
bool TaskRunner::run_steps(KeyTask& task, ReadResult* arrived) {
  for (;; arrived = nullptr) {
    if (Loads(*this).load(task, arrived) == Progress::kWaiting) return false;
    if (apply(task)) return true;
    if (!task.load.more) {
      plan(task);
      continue;
    }
    vnode.tasks.latch(task);
    open().resting.push_back(std::move(task));
    return false;
  }
}

void TaskRunner::plan(KeyTask& task) {
  task.load = Load{};
  if (std::holds_alternative<MutateTask>(task.what)) {
    Mutations(*this).plan(task);
  } else if (const auto* merge = std::get_if<MergeTask>(&task.what)) {
    for (const KeyEntry& entry : merge->entries) task.load.points.push_back(entry.subkey);
  } else if (std::holds_alternative<SweepTask>(task.what)) {
    GarbageCollector(*this).plan(task);
  } else {
    task.load.points.push_back(std::get<StripTask>(task.what).subkey);
  }
}

bool TaskRunner::apply(KeyTask& task) {
  if (std::holds_alternative<MutateTask>(task.what)) return Mutations(*this).apply(task);
  if (std::holds_alternative<SweepTask>(task.what)) return GarbageCollector(*this).sweep(task);
  if (std::holds_alternative<MergeTask>(task.what)) {
    Merges(*this).apply(task);
  } else {
    GarbageCollector(*this).strip(task);
  }
  return true;
}

void TaskRunner::run(CollectTask& task, ReadResult* arrived) {
  const std::optional<absl::Status> status = CausalDeltaReader(*this).read(task, arrived);
  if (!status) return;
  if (const auto* round = std::get_if<GossipRound>(&task.why)) {
    Gossip(*this).end(*round, task.causal_delta, status->ok());
  } else if (const auto* delta = std::get_if<ClosedDelta>(&task.why)) {
    if (status->ok()) Deltas(*this).end_closed(*delta, task.causal_delta);
  } else {
    Deltas(*this).end_push(std::get<KeyPush>(task.why), task.causal_delta, status->ok());
  }
}

}  // namespace vordb::vnode
