#include "sim/cli/mutants/mutant_builder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <sstream>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/base/fingerprint.h"
#include "server/common/read_bytes.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/write_file.h"

namespace vordb::sim::cli {

namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxSourceFileBytes = 64 << 20;

std::string contents_or_empty(const std::string& file) {
  std::string text;
  return server::read_bytes(file, kMaxSourceFileBytes, &text) == 0 ? text : "";
}

// Returns the first line that reports an error, or else the last line.
std::string error_line(const std::string& log) {
  std::string last;
  std::istringstream lines(contents_or_empty(log));
  for (std::string line; std::getline(lines, line); last = line) {
    if (line.find("error:") != std::string::npos) return line;
  }
  return last;
}

absl::Status run_tool(const std::string& failure, const std::vector<std::string>& argv,
                      const std::string& log) {
  const CommandResult end = execute({argv, log, log});
  if (end.code == 0) return absl::OkStatus();
  return absl::InternalError(
      absl::StrCat(failure, ": ", end.code < 0 ? end.error : error_line(log), " (", log, ")"));
}

// Lists the files under `root`, except build output and node data.
std::set<std::string> list_tree(const std::string& root) {
  std::set<std::string> files;
  std::error_code error;
  fs::recursive_directory_iterator entry(root, error);
  for (; !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    const std::string path = entry->path().lexically_relative(root).string();
    if (path == "build" || path == "data" || path == ".git" || path == ".cache") {
      entry.disable_recursion_pending();
    } else if (entry->is_regular_file(error)) {
      files.insert(path);
    }
  }
  return files;
}

// Lists the files that Git does not ignore. Falls back to list_tree() outside a repository.
std::set<std::string> list_sources(const std::string& source, const std::string& work) {
  const std::string list = work + "/files";
  const std::vector<std::string> argv = {"git", "-C",       source,     "ls-files",
                                         "-z",  "--cached", "--others", "--exclude-standard"};
  if (execute({argv, list, work + "/git.log"}).code != 0) return list_tree(source);
  std::set<std::string> files;
  std::istringstream names(contents_or_empty(list));
  for (std::string file; std::getline(names, file, '\0');) {
    if (fs::is_regular_file(source + "/" + file)) files.insert(file);
  }
  return files;
}

bool affects_results(const std::string& file) {
  const fs::path extension = fs::path(file).extension();
  return extension == ".cc" || extension == ".h" || extension == ".proto" ||
         extension == ".cmake" || file.starts_with("CMake") ||
         (extension == ".json" && file.starts_with("scenarios/"));
}

absl::Status copy_over(const fs::path& from, const fs::path& to) {
  std::error_code error;
  fs::create_directories(to.parent_path(), error);
  fs::copy_file(from, to, fs::copy_options::overwrite_existing, error);
  if (error) return absl::InternalError("cannot write " + to.string() + ": " + error.message());
  return absl::OkStatus();
}

}  // namespace

MutantBuilder::MutantBuilder(std::string source, uint32_t jobs)
    : source_(std::move(source)),
      work_directory_((fs::path(source_) / "build/mutants").string()),
      source_copy_(work_directory_ + "/source"),
      jobs_(jobs) {}

MutantBuilder::~MutantBuilder() {
  if (lock_fd_ >= 0) close(lock_fd_);
}

std::string MutantBuilder::baseline_program(const std::string& target) const {
  return work_directory_ + "/baseline/" + target;
}

std::string MutantBuilder::mutant_program(const std::string& target) const {
  return source_copy_ + "/build/mutants/bin/" + target;
}

absl::Status MutantBuilder::open() {
  std::error_code error;
  fs::create_directories(source_copy_, error);
  // Child processes inherit the lock. A compiler that outlives a killed run therefore cannot write
  // a mutated object file into the build of the next run.
  lock_fd_ = ::open((work_directory_ + "/lock").c_str(), O_RDWR | O_CREAT, 0644);
  if (lock_fd_ < 0) return absl::InternalError("cannot create " + work_directory_ + "/lock");
  if (flock(lock_fd_, LOCK_EX | LOCK_NB) != 0) {
    std::cerr << "mutants: waiting for another run to release " << work_directory_ << std::endl;
    if (flock(lock_fd_, LOCK_EX) != 0)
      return absl::InternalError("cannot lock " + work_directory_ + "/lock");
  }
  return update_copy();
}

// Unchanged files keep their modification times and are not recompiled.
absl::Status MutantBuilder::update_copy() {
  const std::set<std::string> files = list_sources(source_, work_directory_);
  Fingerprint hash;
  for (const std::string& file : files) {
    const std::string from = source_ + "/" + file, to = source_copy_ + "/" + file;
    const std::string contents = contents_or_empty(from);
    if (affects_results(file)) {
      hash.add(file);
      hash.add(contents);
    }
    if (fs::exists(to) && contents_or_empty(to) == contents) continue;
    if (absl::Status status = copy_over(from, to); !status.ok()) return status;
  }
  source_hash_ = hash.digest().second;
  std::error_code error;
  for (const std::string& file : list_tree(source_copy_)) {
    if (!files.contains(file)) fs::remove(source_copy_ + "/" + file, error);
  }
  return absl::OkStatus();
}

absl::Status MutantBuilder::run_patch(const Mutant& mutant, bool dry_run) const {
  // Without --forward, --batch would reverse a patch whose change is already present.
  std::vector<std::string> argv = {"patch", "-d", source_copy_, "-i",
                                   patch_path(source_copy_, mutant.name)};
  argv.insert(argv.end(), {"-p1", "--batch", "--forward", "--no-backup-if-mismatch", "-r", "-"});
  if (dry_run) argv.emplace_back("--dry-run");
  return run_tool("patch does not apply", argv, work_directory_ + "/patch.log");
}

// Restores the saved contents. Reversing the patch could match at a different offset.
absl::Status MutantBuilder::revert() {
  applied_mutant_.clear();
  for (const auto& [path, contents] : original_files_) {
    if (const std::string error = write_file_atomically(path, contents); !error.empty())
      return absl::InternalError(error);
  }
  original_files_.clear();
  return absl::OkStatus();
}

absl::Status MutantBuilder::build(const std::string& target) {
  if (!is_configured_) {
    absl::Status status =
        run_tool("cmake failed", {"cmake", "-S", source_copy_, "--preset", "mutants"},
                 work_directory_ + "/configure.log");
    if (!status.ok()) return status;
    is_configured_ = true;
  }
  // Not `cmake --build`: only a direct child is killed together with this process.
  return run_tool(
      "build failed",
      {"ninja", "-C", source_copy_ + "/build/mutants", "-j", absl::StrCat(jobs_), target},
      work_directory_ + "/build.log");
}

absl::Status MutantBuilder::check_patch(const Mutant& mutant) {
  if (absl::Status status = revert(); !status.ok()) return status;
  return run_patch(mutant, /*dry_run=*/true);
}

absl::Status MutantBuilder::build_baseline(const std::string& target) {
  if (baselines_.contains(target)) return absl::OkStatus();
  absl::Status status = revert();
  if (status.ok()) status = build(target);
  if (status.ok()) status = copy_over(mutant_program(target), baseline_program(target));
  if (status.ok()) baselines_.insert(target);
  return status;
}

absl::Status MutantBuilder::build_mutant(const Mutant& mutant, const std::string& target) {
  if (applied_mutant_ != mutant.name) {
    if (absl::Status status = revert(); !status.ok()) return status;
    for (const std::string& file : mutant.files)
      original_files_[source_copy_ + "/" + file] = contents_or_empty(source_copy_ + "/" + file);
    if (absl::Status status = run_patch(mutant, /*dry_run=*/false); !status.ok()) return status;
    applied_mutant_ = mutant.name;
  }
  return build(target);
}

}  // namespace vordb::sim::cli
