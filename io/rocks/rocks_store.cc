#include "io/rocks/rocks_store.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "core/base/assert.h"
#include "core/storage/codec.h"
#include "core/storage/free_space.h"
#include "core/storage/migration.h"
#include "core/storage/record_keys.h"
#include "io/net/steady_time.h"
#include "io/rocks/compaction_monitor.h"
#include "io/rocks/corruption_listener.h"
#include "io/rocks/data_dir.h"
#include "io/rocks/file_guard.h"
#include "io/rocks/group_commit.h"
#include "io/rocks/log_size_monitor.h"
#include "io/rocks/read_pool.h"
#include "io/rocks/rocks_family_set.h"
#include "io/rocks/rocks_log_check.h"
#include "io/rocks/rocks_log_mark.h"
#include "io/rocks/rocks_options.h"
#include "io/rocks/space_guard.h"
#include "io/rocks/space_reclaimer.h"
#include "io/rocks/sync_monitor.h"
#include "rocksdb/db.h"
#include "rocksdb/env.h"
#include "rocksdb/listener.h"

namespace vordb::io {

namespace {

constexpr uint64_t kSpaceCheckUs = 100'000;

// The store's own metadata is in RocksDB's default family. The values are decimal numbers.
constexpr char kFormatKey[] = "format";
constexpr char kFamiliesKey[] = "column_families";
constexpr uint32_t kFormat = 1;

// Ends the process in the thread whose WAL operation failed. Once that operation has returned, a
// sync or flush in another thread would hit an assertion in RocksDB and abort without a message.
class WalFailureListener : public rocksdb::EventListener {
 public:
  WalFailureListener(const std::atomic<bool>& armed,
                     const RocksStore::FatalErrorHandler& on_fatal_error)
      : armed_(armed), on_fatal_error_(on_fatal_error) {}

  bool ShouldBeNotifiedOnFileIO() override { return true; }
  void OnIOError(const rocksdb::IOErrorInfo& error) override {
    if (!armed_ || !error.file_path.ends_with(".log")) return;
    const bool writes = error.operation == rocksdb::FileOperationType::kAppend ||
                        error.operation == rocksdb::FileOperationType::kFlush;
    on_fatal_error_(absl::StrCat("the disk failed to ",
                                 writes ? "write: " : "sync: ", error.io_status.ToString()));
  }

 private:
  const std::atomic<bool>& armed_;
  const RocksStore::FatalErrorHandler& on_fatal_error_;
};

// Whether RocksDB's lock on `directory` is already held. This distinguishes a lock conflict from
// other I/O errors without parsing error messages.
bool is_store_locked(const std::string& directory) {
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  if (!env->FileExists(directory + "/LOCK").ok()) return false;
  if (!env->LockFile(directory + "/LOCK", &lock).ok()) return true;
  env->UnlockFile(lock);
  return false;
}

// The free space that an unprivileged user can allocate on the device of `directory`.
std::optional<uint64_t> available_bytes(const std::string& directory) {
  struct statvfs stats;
  if (::statvfs(directory.c_str(), &stats) != 0) return std::nullopt;
  return uint64_t(stats.f_bavail) * stats.f_frsize;
}

absl::Status corruption_error(const std::string& problem) {
  return absl::DataLossError(
      problem +
      ". In a cluster, start this node once with --fresh-start and seed_nodes to copy the data "
      "from the other replicas. Warning: --fresh-start deletes this node's data, so writes "
      "stored only on this node are lost. On a single node, restore a backup instead");
}

}  // namespace

absl::Status to_absl(const rocksdb::Status& status, Family family) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = absl::StrCat("family ", family, ": ", status.ToString());
  return status.IsCorruption() ? absl::DataLossError(text) : absl::UnavailableError(text);
}

absl::StatusOr<std::unique_ptr<RocksStore>> RocksStore::open(const RocksStoreOptions& options,
                                                             FatalErrorHandler on_fatal_error) {
  std::unique_ptr<RocksStore> store(new RocksStore(options, std::move(on_fatal_error)));
  const DiskWatchdog::Operation opening = store->watchdog_.track(DiskWatchdog::Kind::kOpenOrClose);
  if (absl::Status status = store->open_database(); !status.ok()) return status;
  if (absl::Status status = store->create_missing_families(); !status.ok()) return status;
  store->reclaimer_ = std::make_unique<SpaceReclaimer>(
      *store->db_, *store->families_, *store->space_guard_,
      SpaceReclaimer::Options{
          options.reclaim_interval_ms,
          [log_size = store->log_size_, min_free_bytes = options.min_free_mb << 20] {
            return client_reserve_bytes(min_free_bytes, log_size->bytes());
          }});
  store->read_pool_ = std::make_unique<ReadPool>(read_thread_count(options));
  store->log_mark_writer_ =
      std::make_unique<LogMarkWriter>(*store->db_, store->watchdog_, *store->file_guard_,
                                      options.directory, options.buffered, options.log);
  store->group_commit_ = std::make_unique<GroupCommit>(
      *store->db_, *store->families_, *store->reclaimer_,
      GroupCommit::Options{options.buffered, options.sync_interval_ms}, *store->log_mark_writer_,
      store->on_fatal_error_);
  return store;
}

RocksStore::RocksStore(RocksStoreOptions options, FatalErrorHandler on_fatal_error)
    : options_(std::move(options)),
      on_fatal_error_([report = std::move(on_fatal_error)](std::string_view reason) {
        if (report) report(reason);
        std::_Exit(kExitCode);
      }),
      watchdog_(options_.stall_timeout_ms, on_fatal_error_),
      file_guard_(std::make_shared<FileGuard>(
          (options_.env ? options_.env : rocksdb::Env::Default())->GetFileSystem(),
          on_fatal_error_)),
      space_guard_(std::make_shared<SpaceGuard>(file_guard_, options_.directory,
                                                (options_.min_free_mb << 20) / 4)),
      env_(rocksdb::NewCompositeEnv(space_guard_)),
      monitor_(std::make_shared<CompactionMonitor>()),
      sync_monitor_(std::make_shared<SyncMonitor>()),
      log_size_(std::make_shared<LogSizeMonitor>()) {}

RocksStore::~RocksStore() {
  const DiskWatchdog::Operation closing = watchdog_.track(DiskWatchdog::Kind::kOpenOrClose);
  has_committed_ = false;
  group_commit_.reset();
  log_mark_writer_.reset();
  read_pool_.reset();
  reclaimer_.reset();
  families_.reset();
  if (!db_) return;
  // Every acknowledged write is in the WAL, so a failure to close loses nothing.
  db_->Close().PermitUncheckedError();
}

rocksdb::ColumnFamilyHandle* RocksStore::family(Family family) const {
  return families_->at(family);
}

uint16_t RocksStore::column_families() const { return uint16_t(families_->size() - 1); }

bool RocksStore::has_corruption() { return families_->has_corruption(); }

StoreStats RocksStore::stats() const {
  return {monitor_->stalled_us(),
          monitor_->debt_bytes(),
          space_guard_->aborted_compactions(),
          available_bytes(options_.directory).value_or(0),
          client_reserve_bytes(options_.min_free_mb << 20, log_size_->bytes()),
          sync_monitor_->durations(),
          families_->has_found_corruption()};
}

absl::Status RocksStore::open_database() {
  std::error_code error = create_private_directories(options_.directory);
  if (error) {
    return absl::UnavailableError(absl::StrCat("cannot create the data directory ",
                                               options_.directory, ": ", error.message()));
  }
  // Protects a store that was created or restored with wider permissions.
  std::filesystem::permissions(options_.directory, std::filesystem::perms::owner_all, error);
  if (error && options_.log) {
    options_.log(absl::StrCat(
        "cannot set the mode of ", options_.directory, " to 0700: ", error.message(),
        "; other users may be able to read it. Change its owner to the user that runs vordb"));
  }
  const rocksdb::Status current =
      rocksdb::Env::Default()->FileExists(options_.directory + "/CURRENT");
  if (current.IsNotFound()) {
    // RocksDB would create a new database, and then delete the tables.
    for (const auto& file : std::filesystem::directory_iterator(options_.directory, error)) {
      const std::filesystem::path extension = file.path().extension();
      if (extension == ".sst" || extension == ".blob" || extension == ".log")
        return corruption_error(options_.directory + " has data, but its CURRENT file is missing");
    }
    if (error) {
      return absl::UnavailableError(absl::StrCat("cannot list the data directory ",
                                                 options_.directory, ": ", error.message(),
                                                 "; change its owner to the user that runs vordb"));
    }
    return open_families({rocksdb::kDefaultColumnFamilyName});
  }
  if (absl::Status status = check_database(); !status.ok()) return status;
  std::vector<std::string> names;
  const rocksdb::Status listed =
      rocksdb::DB::ListColumnFamilies(database_options(options_), options_.directory, &names);
  if (!listed.ok()) return open_error(listed);
  return open_families(names);
}

// Opening the store for writing would change its files, and the version that wrote them might then
// not open them either. Any other problem is left to the later checks.
absl::Status RocksStore::check_versions() const {
  RocksStoreOptions quiet = options_;
  quiet.log = nullptr;
  rocksdb::DBOptions probe = database_options(quiet);
  probe.track_and_verify_wals_in_manifest = true;  // see oldest_needed_log()
  const std::vector<rocksdb::ColumnFamilyDescriptor> descriptors = {
      {rocksdb::kDefaultColumnFamilyName, family_options(options_)},
      {"meta", family_options(options_)}};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDatabase raw = nullptr;
  if (!rocksdb::DB::OpenForReadOnly(probe, options_.directory, descriptors, &handles, &raw).ok())
    return absl::OkStatus();
  const std::unique_ptr<rocksdb::DB> db = take_database(raw);
  std::string format, record;
  db->Get({}, handles[0], kFormatKey, &format).PermitUncheckedError();
  db->Get({}, handles[1], vnode::node_record_key(), &record).PermitUncheckedError();
  for (rocksdb::ColumnFamilyHandle* handle : handles)
    db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
  if (uint32_t found = 0; absl::SimpleAtoi(format, &found) && found != kFormat) {
    return absl::FailedPreconditionError(
        absl::StrCat(options_.directory, " has store format ", found,
                     ", but this version of VorDB requires format ", kFormat));
  }
  pb::NodeRecord node;
  return decode_record(vnode::node_record_key(), record, &node).ok() ? check_data_format(node)
                                                                     : absl::OkStatus();
}

// Must run before RocksDB recovers the WAL, because recovery discards records permanently.
absl::Status RocksStore::check_database() {
  // A WAL that another process is writing to would appear torn.
  if (is_store_locked(options_.directory)) return in_use_error();
  if (const absl::Status status = check_manifest(options_.directory); !status.ok())
    return absl::IsDataLoss(status) ? corruption_error(std::string(status.message())) : status;
  if (absl::Status status = check_versions(); !status.ok()) return status;
  const absl::StatusOr<uint64_t> oldest = oldest_needed_log(options_);
  const std::string open_failure =
      absl::StrCat("the data directory ", options_.directory, ": ", oldest.status().message());
  // Only the text tells the loss of a WAL file from that of a table or the manifest.
  if (absl::IsDataLoss(oldest.status()) &&
      !absl::StrReplaceAll(oldest.status().message(), {{options_.directory, ""}}).contains("WAL"))
    return corruption_error(open_failure);
  const absl::StatusOr<std::string> discarded =
      oldest.ok() ? check_logs(options_.directory, *oldest, options_.buffered)
                  : absl::Status(oldest.status().code(), open_failure);
  const std::string text(discarded.ok() ? *discarded : discarded.status().message());
  if (absl::IsDataLoss(discarded.status()) && !options_.accept_log_loss) {
    return absl::DataLossError(absl::StrCat(
        absl::StripSuffix(text, "."),
        ". Restore the missing or corrupt file if you can. Otherwise, in a cluster, start this "
        "node once with --fresh-start and seed_nodes, which deletes its data and copies that of "
        "the other replicas. "
        "On a single node, restore a backup, or start once with --accept-log-loss. Warning: "
        "--accept-log-loss permanently discards acknowledged writes"));
  }
  if (!discarded.ok() && !absl::IsDataLoss(discarded.status())) return discarded.status();
  if (text.empty() || !options_.log) return absl::OkStatus();
  options_.log(
      discarded.ok()
          ? text
          : absl::StrCat("acknowledged writes are lost; continuing because of --accept-log-loss: ",
                         text));
  return absl::OkStatus();
}

absl::Status RocksStore::open_families(const std::vector<std::string>& names) {
  const rocksdb::ColumnFamilyOptions family = family_options(options_);
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  descriptors.reserve(names.size());
  for (const std::string& name : names) descriptors.emplace_back(name, family);
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDatabase db = nullptr;
  const auto listener = std::make_shared<CorruptionListener>(kDataFamilyPrefix);
  rocksdb::DBOptions database = database_options(options_);
  database.env = env_.get();
  database.listeners = {listener,
                        watchdog_.new_progress_listener(),
                        space_guard_->new_listener(database.write_buffer_manager),
                        monitor_,
                        sync_monitor_,
                        log_size_,
                        std::make_shared<WalFailureListener>(has_committed_, on_fatal_error_)};
  const rocksdb::Status opened =
      rocksdb::DB::Open(database, options_.directory, descriptors, &handles, &db);
  if (!opened.ok()) return open_error(opened);
  db_ = take_database(db);
  monitor_->update_debt(*db_);
  log_size_->add_existing_tables(*db_, handles);
  families_ =
      std::make_unique<RocksFamilySet>(*db_, handles, options_.column_families, family, listener);
  if (!families_->has_unknown_family()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(options_.directory, " holds a RocksDB database that is not a VorDB store"));
}

// Creates the families of a new store, and those whose recreation was interrupted. If this is
// interrupted by a crash, the next startup completes it.
absl::Status RocksStore::create_missing_families() {
  std::string format;
  rocksdb::Status status = db_->Get({}, families_->default_family(), kFormatKey, &format);
  if (!status.ok() && !status.IsNotFound()) return open_error(status);
  const bool is_new = status.IsNotFound();
  if (!is_new) {
    if (absl::Status checked = check_format(format); !checked.ok()) return checked;
    if (families_->is_complete()) return absl::OkStatus();
    if (!families_->was_recreate_interrupted())
      return corruption_error(options_.directory + " is missing some of its column families");
  }
  if (status = families_->create_missing(); !status.ok()) return open_error(status);
  if (!is_new) return absl::OkStatus();
  rocksdb::WriteBatch batch;
  rocksdb::WriteOptions synced;
  synced.sync = true;
  batch.Put(families_->default_family(), kFormatKey, absl::StrCat(kFormat));
  batch.Put(families_->default_family(), kFamiliesKey, absl::StrCat(families_->size() - 1));
  status = db_->Write(synced, &batch);
  return status.ok() ? absl::OkStatus() : open_error(status);
}

absl::Status RocksStore::check_format(const std::string& format) {
  std::string count_text;
  const rocksdb::Status status =
      db_->Get({}, families_->default_family(), kFamiliesKey, &count_text);
  uint32_t count = 0;
  if (!status.ok() || format != absl::StrCat(kFormat) || !absl::SimpleAtoi(count_text, &count)) {
    return corruption_error(options_.directory + ": the store's metadata is corrupt");
  }
  if (count < options_.column_families) {
    return absl::FailedPreconditionError(
        absl::StrCat(options_.directory, " was created with column_families = ", count, ", not ",
                     options_.column_families, "; the number is fixed when a node is created"));
  }
  families_->raise_expected_count(uint16_t(count));
  return absl::OkStatus();
}

// Converts the RocksDB status of a failed open into an error for the operator.
absl::Status RocksStore::open_error(const rocksdb::Status& status) const {
  const std::string text =
      absl::StrCat("the data directory ", options_.directory, ": ", status.ToString());
  if (status.IsCorruption()) return corruption_error(text);
  if (!db_ && is_store_locked(options_.directory)) return in_use_error();
  return absl::UnavailableError(text);
}

absl::Status RocksStore::in_use_error() const {
  return absl::FailedPreconditionError(
      absl::StrCat("the data directory ", options_.directory, " is in use by another process"));
}

FreeSpace RocksStore::free_space() {
  const uint64_t reserve = options_.min_free_mb << 20;
  const uint64_t now_us = steady_us();
  const uint64_t checked_us = space_checked_us_.load(std::memory_order_relaxed);
  const uint64_t committed = bytes_since_space_check_.load(std::memory_order_relaxed);
  if (checked_us != 0 && now_us - checked_us < kSpaceCheckUs && committed <= reserve / 16) {
    return free_space_.load(std::memory_order_relaxed);
  }
  space_checked_us_.store(now_us, std::memory_order_relaxed);
  bytes_since_space_check_.store(0, std::memory_order_relaxed);
  // If the free space is unknown, the file system is treated as full.
  const FreeSpace space = classify_free_space(available_bytes(options_.directory).value_or(0),
                                              reserve, log_size_->bytes());
  free_space_.store(space, std::memory_order_relaxed);
  return space;
}

}  // namespace vordb::io
