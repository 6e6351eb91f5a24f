#include "core/vnode/replication/snapshot_merges.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>

#include "core/storage/record_keys.h"

namespace vordb::vnode {

NameSet::Hash NameSet::hash_of(std::string_view name) {
  const XXH128_hash_t hash = XXH3_128bits(name.data(), name.size());
  return {hash.high64, hash.low64};
}

SnapshotMerges::ImplicitContext::ImplicitContext(const SnapshotMerges& merges,
                                                 const crdt::VersionVector& local_base)
    : merges_(merges), local_base_(local_base) {
  if (merges.session_id_ == 0) return;
  base_with_snapshot_ = local_base;
  base_with_snapshot_.join(merges.base_);
}

// An entry that the snapshot has not reached yet may still hold a write that the snapshot's base
// covers and has removed. It must not count as having seen that base.
const crdt::VersionVector& SnapshotMerges::ImplicitContext::for_entry(
    const KeyTask& key, std::string_view subkey) const {
  const bool is_merged =
      merges_.session_id_ != 0 && merges_.has_merged(entry_name(key.bucket, key.key, subkey));
  return is_merged ? base_with_snapshot_ : local_base_;
}

// Example: the snapshot's base is {a: 20}, and the local entry has stored the context {a: 7}. The
// merge yields {a: 20}, all of which ImplicitContext supplies from now on. {a: 7} is stored all the
// same, because its removals must outlast an aborted transfer.
void SnapshotMerges::shorten_context(const MergeTask& merge, const crdt::VersionVector& old_context,
                                     crdt::VersionVector* merged_context) const {
  if (!is_from_snapshot(merge) || !merge.dots.empty()) return;
  merged_context->remove_covered(base_);
  merged_context->join(old_context);
}

bool SnapshotMerges::has_full_contexts(const KeyTask& key, const LoggedDot& logged_dot) const {
  return std::all_of(logged_dot.subkeys.begin(), logged_dot.subkeys.end(),
                     [&](const std::string& subkey) {
                       return names_with_context_.contains(entry_name(key.bucket, key.key, subkey));
                     });
}

void SnapshotMerges::record_merge(const KeyTask& task) {
  const MergeTask& merge = std::get<MergeTask>(task.action);
  if (!is_from_snapshot(merge)) return;
  for (const KeyEntry& entry : merge.entries) {
    const std::string name = entry_name(task.bucket, task.key, entry.subkey);
    merged_names_.insert(name);
    if (!merge.dots.empty()) names_with_context_.insert(name);
  }
}

void SnapshotMerges::record_failure(const MergeTask& merge) {
  if (is_from_snapshot(merge)) has_failed_ = true;
}

}  // namespace vordb::vnode
