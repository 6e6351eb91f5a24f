#include "core/vnode/task_runner.h"

#include <type_traits>
#include <utility>
#include <variant>

#include "core/base/assert.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/replication/causal_delta_reader.h"
#include "core/vnode/replication/delta_sender.h"
#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/replication/gossip.h"
#include "core/vnode/common/key_loader.h"
#include "core/vnode/write/writer.h"
#include "core/vnode/read/reader.h"
#include "core/vnode/redis_handler.h"
#include "core/vnode/scrub/scrubber.h"
#include "core/vnode/snapshot/snapshot_receiver.h"
#include "core/vnode/snapshot/snapshot_sender.h"
#include "core/vnode/replication/merger.h"

namespace vordb::vnode {

void TaskRunner::run_queued_tasks() {
  while (vnode.tasks.has_runnable_tasks()) {
    while (Box<KeyTask> task = vnode.tasks.next_key_task()) run(*task, nullptr);
    while (Box<CollectTask> task = vnode.tasks.next_collect_task()) run(*task, nullptr);
  }
}

void TaskRunner::resume(Task task, ReadResult result) {
  const auto dispatch = [&](auto& parked) {
    using Kind = std::decay_t<decltype(parked)>;
    if constexpr (std::is_same_v<Kind, KeyTask> || std::is_same_v<Kind, CollectTask>) {
      run(parked, &result);
    } else if constexpr (std::is_same_v<Kind, ReadTask>) {
      ReadHandler(*this).resume(std::move(parked), &result);
    } else if constexpr (std::is_same_v<Kind, ListTask>) {
      ReadHandler(*this).resume_listing(std::move(parked), &result);
    } else if constexpr (std::is_same_v<Kind, ScanTask>) {
      GarbageCollector(*this).process_page(parked, result);
    } else if constexpr (std::is_same_v<Kind, SnapshotSendTask>) {
      SnapshotSender(*this).resume(std::move(parked), &result);
    } else if constexpr (std::is_same_v<Kind, SnapshotScanTask>) {
      SnapshotReceiver(*this).resume(std::move(parked), &result);
    } else {
      static_assert(std::is_same_v<Kind, ScrubTask>);
      Scrubber(*this).resume(std::move(parked), &result);
    }
  };
  std::visit(dispatch, task);
}

// When the task ends, the tasks queued for its key run until one has to wait.
void TaskRunner::run(KeyTask& task, ReadResult* read_result) {
  if (!read_result) plan(task);
  while (run_steps(task, read_result)) {
    std::optional<KeyTask> next = vnode.tasks.end(task);
    if (!next) return;
    // Sweeps and strips do not keep their loaded state up to date.
    const bool current = std::holds_alternative<MutateTask>(task.action) ||
                         std::holds_alternative<MergeTask>(task.action);
    KeyLoadState previous = current ? std::move(task.load) : KeyLoadState{};
    task = *std::move(next);
    plan(task);
    KeyLoader(*this).reuse_previous_load(task, std::move(previous));
    read_result = nullptr;
  }
}

// A multi-step task processes one page of entries per turn and batch. This bounds the work of a
// turn and the size of a batch, however large the key is.
bool TaskRunner::run_steps(KeyTask& task, ReadResult* read_result) {
  for (;; read_result = nullptr) {
    if (KeyLoader(*this).load(task, read_result) == LoadProgress::kWaiting) return false;
    if (apply(task)) return true;
    if (!task.load.has_more) {
      plan(task);
      continue;
    }
    if (auto* mutate = std::get_if<MutateTask>(&task.action))
      AckSender(*this).report_progress(*mutate);
    vnode.tasks.latch(task);
    open_group().suspended_tasks.push_back(std::move(task));
    return false;
  }
}

void TaskRunner::plan(KeyTask& task) {
  task.load = KeyLoadState{};
  if (std::holds_alternative<MutateTask>(task.action)) {
    MutationHandler(*this).plan(task);
  } else if (const Bucket* bucket = turn.configuration.bucket(task.bucket);
             bucket && bucket->is_redis()) {
    RedisHandler(*this).plan(task);
  } else if (const auto* merge = std::get_if<MergeTask>(&task.action)) {
    for (const KeyEntry& entry : merge->entries) task.load.point_subkeys.push_back(entry.subkey);
  } else if (std::holds_alternative<SweepTask>(task.action)) {
    GarbageCollector(*this).plan(task);
  } else {
    task.load.point_subkeys.push_back(std::get<StripTask>(task.action).subkey);
  }
}

bool TaskRunner::apply(KeyTask& task) {
  if (std::holds_alternative<MutateTask>(task.action)) return MutationHandler(*this).apply(task);
  if (RedisHandler::is_key_sweep(task)) return RedisHandler(*this).sweep(task);
  if (std::holds_alternative<SweepTask>(task.action)) return GarbageCollector(*this).sweep(task);
  if (std::holds_alternative<MergeTask>(task.action)) {
    UpdateMerger(*this).apply(task);
  } else {
    GarbageCollector(*this).strip(task);
  }
  return true;
}

void TaskRunner::run(CollectTask& task, ReadResult* read_result) {
  const std::optional<absl::Status> status = CausalDeltaReader(*this).read(task, read_result);
  if (!status) return;
  if (const auto* round = std::get_if<GossipRound>(&task.purpose)) {
    Gossip(*this).finish(*round, task.causal_delta, status->ok());
  } else if (const auto* delta = std::get_if<DeltaWithDependencies>(&task.purpose)) {
    if (status->ok()) DeltaSender(*this).finish_delta_with_dependencies(*delta, task.causal_delta);
  } else {
    DeltaSender(*this).finish_push(std::get<KeyPush>(task.purpose), task.causal_delta,
                                   status->ok());
  }
}

}  // namespace vordb::vnode
