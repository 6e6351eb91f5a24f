// An LD_PRELOAD library that injects faults into the file I/O of a node's store and records which
// bytes and directory entries are durable. See disk_fault_control.h. Never linked into a binary.
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <random>
#include <string>
#include <string_view>

#include "io/testing/disk_fault_control.h"

namespace vordb::io {
namespace {

DiskFaultControl* control = nullptr;
const char* state_directory = nullptr;
const char* store_directory = nullptr;
// Serializes the records of durability with renames, which a directory listing could miss.
std::mutex record_mutex;

void require(bool succeeded, const char* operation) {
  if (succeeded) return;
  std::perror((std::string("disk fault injection: ") + operation).c_str());
  std::abort();
}

std::string state_path(const std::string& name) { return state_directory + ("/" + name); }

[[gnu::constructor]] void map_control() {
  state_directory = std::getenv(kDiskFaultStateVariable);
  store_directory = std::getenv(kDiskFaultStoreVariable);
  if (!state_directory || !store_directory) return;
  const int fd = open(state_path("control").c_str(), O_RDWR | O_CLOEXEC);
  void* mapped = mmap(nullptr, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  require(mapped != MAP_FAILED, "map the control file");
  close(fd);
  control = static_cast<DiskFaultControl*>(mapped);
}

template <typename Function>
Function* libc_function(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

// Returns the path of `fd` if it belongs to the store, otherwise "". Allocates only in the former
// case, because signal handlers call write().
std::string path_in_store(int fd) {
  if (!control) return "";
  char link[32], buffer[PATH_MAX];
  std::snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  const ssize_t size = readlink(link, buffer, sizeof buffer);
  const std::string_view path(buffer, size > 0 ? size_t(size) : 0);
  return path.starts_with(store_directory) ? std::string(path) : "";
}

bool is_targeted(int fd) {
  const std::string path = path_in_store(fd);
  if (path.empty()) return false;
  switch (control->target.load()) {
    case DiskFaultTarget::kWal:
      return path.ends_with(".log");
    case DiskFaultTarget::kTables:
      return path.ends_with(".sst") || path.ends_with(".blob");
    case DiskFaultTarget::kManifest:
      return path.contains("/MANIFEST-");
    case DiskFaultTarget::kAllFiles:
      break;
  }
  return true;
}

uint64_t random_below(uint64_t end) { return std::mt19937_64(control->random_state++)() % end; }

bool should_inject(DiskFaultRule DiskFaultControl::* rule, int fd) {
  const uint32_t one_in = control ? (control->*rule).one_in.load() : 0;
  if (one_in == 0 || !is_targeted(fd) || random_below(one_in) != 0) return false;
  ++(control->*rule).injected_count;
  return true;
}

int fail_with(int error) {
  errno = error;
  return -1;
}

// Returns false if the file was deleted meanwhile.
bool pin_inode(const std::string& path, ino_t inode) {
  if (link(path.c_str(), state_path(std::to_string(inode)).c_str()) == 0) return true;
  require(errno == EEXIST || errno == ENOENT, "create a hard link");
  return errno == EEXIST;
}

void record_synced_size(const std::string& path, const struct stat& file) {
  if (!pin_inode(path, file.st_ino)) return;
  const std::string record = state_path(std::to_string(file.st_ino) + ".synced");
  const int fd = open(record.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  require(fd >= 0 && ftruncate(fd, file.st_size) == 0, "record a synced size");
  close(fd);
}

void record_directory_entries() {
  const std::string temporary = state_path("entries.new");
  DIR* directory = opendir(store_directory);
  FILE* out = std::fopen(temporary.c_str(), "we");
  require(directory && out, "list the store");
  while (const dirent* entry = readdir(directory)) {
    const std::string path = std::string(store_directory) + "/" + entry->d_name;
    struct stat file;
    if (stat(path.c_str(), &file) == 0 && S_ISREG(file.st_mode) && pin_inode(path, file.st_ino))
      std::fprintf(out, "%s %s\n", std::to_string(file.st_ino).c_str(), entry->d_name);
  }
  closedir(directory);
  require(std::fclose(out) == 0 &&
              renameat(AT_FDCWD, temporary.c_str(), AT_FDCWD, state_path("entries").c_str()) == 0,
          "record the directory entries");
}

int sync_with_faults(int fd, int (*sync)(int)) {
  const std::string path = path_in_store(fd);
  // Bytes appended after this point are not covered by the sync.
  struct stat file;
  if (path.empty() || fstat(fd, &file) != 0) return sync(fd);
  if ((control->stall_syncs || control->sync_delay_ms > 0) && is_targeted(fd)) {
    ++control->delayed_syncs;
    for (uint32_t ms = 0; control->stall_syncs || ms < control->sync_delay_ms; ++ms) usleep(1000);
  }
  if (should_inject(&DiskFaultControl::crash_before_sync, fd)) raise(SIGKILL);
  if (should_inject(&DiskFaultControl::sync_error, fd)) return fail_with(EIO);
  if (sync(fd) != 0) return -1;
  const std::lock_guard lock(record_mutex);
  if (S_ISDIR(file.st_mode)) {
    record_directory_entries();
  } else {
    record_synced_size(path, file);
  }
  return 0;
}

}  // namespace

// Assembler names avoid redeclaring the libc functions, which may be macros or inline wrappers.
ssize_t intercept_write(int fd, const void* data, size_t size) asm("write");
ssize_t intercept_pread(int fd, void* data, size_t size, off_t offset) asm("pread");
size_t intercept_fread(void* data, size_t size, size_t count, FILE* file) asm("fread_unlocked");
int intercept_fsync(int fd) asm("fsync");
int intercept_fdatasync(int fd) asm("fdatasync");
int intercept_rename(const char* from, const char* to) asm("rename");

ssize_t intercept_write(int fd, const void* data, size_t size) {
  static const auto next = libc_function<decltype(intercept_write)>("write");
  if (size < 2) return next(fd, data, size);
  const bool no_space = should_inject(&DiskFaultControl::no_space, fd);
  if (no_space || should_inject(&DiskFaultControl::write_error, fd)) {
    next(fd, data, random_below(size));
    return fail_with(no_space ? ENOSPC : EIO);
  }
  if (should_inject(&DiskFaultControl::short_write, fd)) size = 1 + random_below(size - 1);
  return next(fd, data, size);
}

ssize_t intercept_pread(int fd, void* data, size_t size, off_t offset) {
  static const auto next = libc_function<decltype(intercept_pread)>("pread");
  if (should_inject(&DiskFaultControl::read_error, fd)) return fail_with(EIO);
  return next(fd, data, size, offset);
}

// RocksDB reads the WAL and the manifest with this function during recovery.
size_t intercept_fread(void* data, size_t size, size_t count, FILE* file) {
  static const auto next = libc_function<decltype(intercept_fread)>("fread_unlocked");
  if (!should_inject(&DiskFaultControl::read_error, fileno(file)))
    return next(data, size, count, file);
  errno = EIO;
  return 0;
}

int intercept_fsync(int fd) {
  static const auto next = libc_function<int(int)>("fsync");
  return sync_with_faults(fd, next);
}

int intercept_fdatasync(int fd) {
  static const auto next = libc_function<int(int)>("fdatasync");
  return sync_with_faults(fd, next);
}

int intercept_rename(const char* from, const char* to) {
  const std::lock_guard lock(record_mutex);
  return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

}  // namespace vordb::io
