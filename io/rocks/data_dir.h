// The directory that holds a node's durable state. A file lock restricts it to one process at a
// time.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vordb::io {

// Creates `path` and its missing parents with mode 0700, and syncs each new directory entry.
// Existing directories are left unchanged.
std::error_code create_private_directories(const std::filesystem::path& path);

class DataDir {
 public:
  // Creates the directory if it is missing, and locks it until this object is destroyed or the
  // process exits. Returns FailedPrecondition if another process holds the lock, PermissionDenied
  // if the directory or the lock file cannot be created, and Internal if locking fails otherwise.
  static absl::StatusOr<DataDir> open(const std::string& path);

  DataDir(DataDir&& other) noexcept;
  DataDir& operator=(DataDir&& other) noexcept;
  ~DataDir();

  // The path of the RocksDB store, which holds all of the node's data.
  std::string store_path() const { return store_path_in(path_); }
  static std::string store_path_in(const std::string& path) { return path + "/store"; }

  // Deletes the store. Returns false if there was none, and Internal if the deletion fails.
  absl::StatusOr<bool> delete_store();

 private:
  DataDir(std::string path, int lock_fd) : path_(std::move(path)), lock_fd_(lock_fd) {}

  std::string path_;
  int lock_fd_ = -1;
};

}  // namespace vordb::io
