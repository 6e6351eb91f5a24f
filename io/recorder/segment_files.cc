#include "io/recorder/segment_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <system_error>

#include "core/base/field_codec.h"
#include "core/shard/shard.h"

namespace vordb::io {
namespace {

// A multiple of the page size.
constexpr uint64_t kAllocationBytes = 128 << 10;

absl::Status file_error(const char* action, const std::string& path, int error) {
  return absl::UnavailableError(
      fmt::format("cannot {} {}: {}", action, path, std::generic_category().message(error)));
}

int create_file(const std::string& path) {
  return open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

absl::Status write_all(int fd, std::string_view bytes, const std::string& path) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return file_error("write", path, errno);
    if (written > 0) bytes.remove_prefix(size_t(written));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<InputsFile>> InputsFile::create(
    const std::string& path, const recorder::SegmentHeader& header, uint64_t max_bytes,
    ReserveSpace reserve) {
  // The file gets its name only with its header, so that a crash leaves no unreadable file.
  const std::string temporary = path + ".tmp";
  const int fd = create_file(temporary);
  if (fd < 0) return file_error("create", temporary, errno);
  std::unique_ptr<InputsFile> file(new InputsFile(path, fd, std::move(reserve)));
  const std::string bytes = recorder::encode_inputs_header(header);
  void* const mapping = mmap(nullptr, max_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  absl::Status status = mapping == MAP_FAILED ? file_error("map", path, errno) : absl::OkStatus();
  if (status.ok()) {
    file->mapping_ = static_cast<char*>(mapping);
    file->mapped_bytes_ = max_bytes;
    file->resident_from_ = kAllocationBytes;  // the first pages hold the length word
    status = file->allocate(bytes.size());
  }
  if (status.ok()) {
    std::memcpy(file->mapping_, bytes.data(), bytes.size());
    file->size_ = bytes.size();
    if (rename(temporary.c_str(), path.c_str()) == 0) return file;
    status = file_error("rename", temporary, errno);
  }
  unlink(temporary.c_str());
  return status;
}

InputsFile::~InputsFile() {
  if (mapping_ != nullptr) munmap(mapping_, mapped_bytes_);
  close(fd_);
}

// Blocks are allocated before they are written, because a write to the mapping that finds the disk
// full would raise SIGBUS.
absl::Status InputsFile::allocate(uint64_t min_bytes) {
  const uint64_t end = (min_bytes + kAllocationBytes - 1) / kAllocationBytes * kAllocationBytes;
  const uint64_t added = end - allocated_bytes_;
  if (absl::Status status = reserve_(added); !status.ok()) return status;
  if (const int error = posix_fallocate(fd_, off_t(allocated_bytes_), off_t(added)); error != 0)
    return file_error("extend", path_, error);
  // Written pages stay in the page cache, but no longer count as memory of this process.
  const uint64_t written_end = size_ / kAllocationBytes * kAllocationBytes;
  if (written_end > resident_from_) {
    madvise(mapping_ + resident_from_, written_end - resident_from_, MADV_DONTNEED);
    resident_from_ = written_end;
  }
#ifdef MADV_POPULATE_WRITE
  madvise(mapping_ + allocated_bytes_, added, MADV_POPULATE_WRITE);  // avoids a fault per page
#endif
  allocated_bytes_ = end;
  return absl::OkStatus();
}

bool InputsFile::append(std::string_view record, absl::Status* error) {
  const uint64_t max_size = size_ + record.size() + recorder::kMaxFrameOverhead;
  if (max_size > allocated_bytes_) [[unlikely]] {
    *error = allocate(max_size);
    if (!error->ok()) return false;
  }
  size_ += recorder::write_frame(record, mapping_ + size_);
  std::atomic_ref(*reinterpret_cast<uint64_t*>(mapping_ + recorder::kLengthWordOffset))
      .store(recorder::length_word(size_), std::memory_order_release);
  return true;
}

absl::Status write_checkpoint(const std::string& path, const Shard& checkpoint,
                              const ReserveSpace& reserve) {
  const std::string temporary = path + ".tmp";
  const int fd = create_file(temporary);
  if (fd < 0) return file_error("create", temporary, errno);
  absl::Status status;
  std::string frame;
  const auto write_chunk = [&](std::string_view chunk) {
    if (!status.ok()) return;
    frame.clear();
    recorder::append_frame(chunk, frame);
    status = reserve(frame.size());
    if (status.ok()) status = write_all(fd, frame, temporary);
  };
  ByteWriter out(write_chunk);
  checkpoint.encode(out);
  out.flush();
  write_chunk({});
  close(fd);
  if (status.ok() && rename(temporary.c_str(), path.c_str()) != 0)
    status = file_error("rename", temporary, errno);
  if (!status.ok()) unlink(temporary.c_str());
  return status;
}

}  // namespace vordb::io
