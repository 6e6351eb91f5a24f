#include "io/rocks/rocks_damage.h"

#include "rocksdb/status.h"

namespace vordb::io {

namespace {

// Set if this thread's last compaction failed with corruption in a tolerated family. The next
// background error that RocksDB raises on this thread belongs to that compaction.
thread_local bool spared = false;

}  // namespace

void DamageWatch::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  spared = job.status.IsCorruption() && job.cf_name.starts_with(spared_prefix_);
  if (spared) met_.store(true, std::memory_order_relaxed);
}

void DamageWatch::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                    rocksdb::Status* status) {
  if (reason != rocksdb::BackgroundErrorReason::kCompaction || !status->IsCorruption()) return;
  if (std::exchange(spared, false)) *status = rocksdb::Status::OK();
}

}  // namespace vordb::io
