// Builds mutants (the source with one injected defect), one at a time, in a private copy of the
// source tree under build/mutants. The original tree is never modified and may be edited during a
// run. The copy and its object files are kept between runs, so builds are incremental.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "sim/cli/mutants/mutant.h"

namespace vordb::sim::cli {

// Methods return Internal, with the path of a log, if a tool or a file operation fails.
class MutantBuilder {
 public:
  // `source` is an absolute path. `jobs` is the number of parallel compiler processes.
  MutantBuilder(std::string source, uint32_t jobs);
  ~MutantBuilder();
  MutantBuilder(const MutantBuilder&) = delete;
  MutantBuilder& operator=(const MutantBuilder&) = delete;

  // Locks the work directory, waiting for another run if necessary, and updates the copy. This also
  // removes a mutant left by an interrupted run. Must be called first.
  absl::Status open();

  // Hash of the code, build files and scenarios. Documentation and mutants are excluded.
  uint64_t source_hash() const { return source_hash_; }

  // Checks that the patch applies to the unmodified source.
  absl::Status check_patch(const Mutant& mutant);
  // Builds baseline_program(target) without any mutant. Does nothing on later calls.
  absl::Status build_baseline(const std::string& target);
  // Builds mutant_program(target) with `mutant` in place of the previous one.
  absl::Status build_mutant(const Mutant& mutant, const std::string& target);

  const std::string& work_directory() const { return work_directory_; }
  const std::string& source_copy() const { return source_copy_; }
  std::string baseline_program(const std::string& target) const;
  std::string mutant_program(const std::string& target) const;

 private:
  absl::Status update_copy();
  absl::Status run_patch(const Mutant& mutant, bool dry_run) const;
  absl::Status revert();
  absl::Status build(const std::string& target);

  std::string source_;
  std::string work_directory_;
  std::string source_copy_;
  uint32_t jobs_;
  int lock_fd_ = -1;
  uint64_t source_hash_ = 0;
  bool is_configured_ = false;
  std::set<std::string> baselines_;                    // targets that have a baseline program
  std::string applied_mutant_;                         // name of the mutant in the copy, if any
  std::map<std::string, std::string> original_files_;  // path -> contents before the last patch
};

}  // namespace vordb::sim::cli
