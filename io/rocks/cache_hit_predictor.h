// Decides whether a read should first try RocksDB's caches on the calling thread. A hit saves the
// round trip to a read thread, but after a miss that thread repeats the whole lookup.
#pragma once

#include <algorithm>

namespace vordb::io {

class CacheHitPredictor {
 public:
  // While fewer than a third of the recent attempts were hits, only one read in kProbeInterval
  // makes an attempt.
  bool should_try() { return score_ >= 0 || ++skipped_reads_ % kProbeInterval == 0; }
  void record(bool is_hit) {
    score_ = std::clamp(score_ + (is_hit ? 2 : -1), -kMaxScore, kMaxScore);
  }

 private:
  static constexpr int kMaxScore = 32;
  static constexpr unsigned kProbeInterval = 16;

  int score_ = kMaxScore;
  unsigned skipped_reads_ = 0;
};

}  // namespace vordb::io
