// Tests which kinds of WAL corruption prevent startup, and that a store which opens has every
// synced write. A crash is simulated by copying the directory of an open store.
#include "io/rocks/rocks_log_check.h"

#include <doctest/doctest.h>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "core/cluster/node/records.h"
#include "core/storage/migration.h"
#include "io/rocks/rocks_disk.h"
#include "io/rocks/rocks_log_mark.h"
#include "io/rocks/rocks_log_scan.h"
#include "io/testing/files.h"
#include "io/testing/small_store.h"
#include "rocksdb/db.h"

namespace vordb::io::rocks_log_check_test {
namespace {

namespace fs = std::filesystem;

std::string text_of(const absl::Status& status) { return std::string(status.message()); }
bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

std::string key(int n) { return absl::StrCat("key", n); }

// A store that crashed after `puts` synced writes, none of which the log mark covers. `ends` holds
// the WAL offset after each write.
class CrashedStore {
 public:
  explicit CrashedStore(int puts, bool buffered = false) {
    RocksStoreOptions options = small_store_options(temp_.path() + "/live");
    options.buffered = buffered;
    const auto opened = RocksStore::open(options, nullptr);
    REQUIRE_MESSAGE(opened.ok(), opened.status());
    RocksStore& store = **opened;
    RocksDisk disk(store, [](const std::vector<DiskEvent>&) {});
    std::unique_ptr<rocksdb::LogFile> log;
    for (int n = 0; n < puts; ++n) {
      Batch batch;
      batch.put(0, key(n), absl::StrCat("value", n));
      REQUIRE(disk.commit_at_start(batch).ok());
      REQUIRE(store.db().GetCurrentWalFile(&log).ok());
      ends.push_back(log->SizeFileBytes());
    }
    name = log->PathName();
    number = log->LogNumber();
    sequence = store.db().GetLatestSequenceNumber();
    fs::copy(options.directory, saved());
    restore();
  }

  // The name must not be mistaken for a part of RocksDB's error messages.
  std::string directory() const { return temp_.path() + "/WAL"; }
  std::string log() const { return directory() + name; }
  void restore() {
    fs::remove_all(directory());
    fs::copy(saved(), directory());
  }
  void flip(uint64_t at, uint32_t bit) { flip_bit(log(), at, bit); }
  void mark(uint64_t bytes, bool buffered = false, const std::string& boot_id = kernel_boot_id()) {
    REQUIRE(write_log_mark(directory(), {number, bytes, sequence, buffered, boot_id}).ok());
  }
  absl::StatusOr<std::string> check() { return check_logs(directory(), number, false); }
  // Requires that opening the store fails with DataLoss, and returns the error message.
  std::string open_error() {
    const auto opened = RocksStore::open(small_store_options(directory()), nullptr);
    REQUIRE(absl::IsDataLoss(opened.status()));
    return text_of(opened.status());
  }
  // Opens the store, checks that it has exactly the first `puts` writes, and returns its log
  // output.
  std::string open_with(int puts, bool accept = false) {
    RocksStoreOptions options = small_store_options(directory());
    std::string logged;
    options.accept_log_loss = accept;
    options.log = [&](std::string_view text) { logged += std::string(text) + "\n"; };
    const auto opened = RocksStore::open(options, nullptr);
    REQUIRE_MESSAGE(opened.ok(), opened.status());
    RocksDisk disk(**opened, [](const std::vector<DiskEvent>&) {});
    for (int n = 0; n < int(ends.size()); ++n) {
      ReadRequest request;
      request.begin = key(n);
      CHECK(disk.read_at_start(request).records.size() == (n < puts ? 1 : 0));
    }
    return logged;
  }

  std::vector<uint64_t> ends;
  std::string name;
  uint64_t number = 0;
  uint64_t sequence = 0;

 private:
  std::string saved() const { return temp_.path() + "/saved"; }
  TempDir temp_;
};

TEST_CASE("log check: after a crash, every write is present and nothing is logged") {
  CrashedStore store(3);
  CHECK(oldest_needed_log(small_store_options(store.directory())).value() <= store.number);
  CHECK(store.open_with(3).empty());
  CHECK(store.open_with(3).empty());
}

TEST_CASE(
    "log check: a bit flip before the last record is rejected, and one in it discards that "
    "record") {
  CrashedStore store(3);
  for (uint64_t at = 0; at < store.ends[2]; ++at) {
    for (int bit = 0; bit < 8; ++bit) {
      INFO("byte " << at << ", bit " << bit);
      store.flip(at, bit);
      const absl::StatusOr<std::string> found = store.check();
      if (at < store.ends[1]) {
        CHECK(absl::IsDataLoss(found.status()));
      } else {
        REQUIRE(found.ok());
        CHECK(contains(*found, absl::StrCat("at byte ", store.ends[1])));
      }
      store.flip(at, bit);
    }
  }
}

TEST_CASE(
    "log check: the error names the file, offset and loss, and repeats until the loss is "
    "accepted") {
  CrashedStore store(3);
  store.flip(store.ends[0] + 20, 3);
  for (int start = 0; start < 2; ++start) {
    const std::string text = store.open_error();
    CAPTURE(text);
    CHECK(contains(text, store.log()));
    CHECK(contains(text, absl::StrCat("at byte ", store.ends[0])));
    CHECK(contains(text, "checksum mismatch"));
    CHECK(contains(text,
                   absl::StrCat("sequence numbers ", store.sequence - 1, " to ", store.sequence)));
    CHECK(contains(text, "intact records after the corruption: 1"));
    CHECK(contains(text, "--accept-log-loss"));
  }
  CHECK(contains(store.open_with(1, true), "because of --accept-log-loss: " + store.log()));
  CHECK(store.open_with(1).empty());
}

TEST_CASE("log check: a missing log is rejected, even if it is the store's first") {
  CrashedStore store(3);
  fs::remove(store.log());
  const std::string text = store.open_error();
  CHECK(contains(text, store.log() + " is missing"));
  CHECK(contains(store.open_with(0, true), "acknowledged writes are lost"));
  CHECK(store.open_with(0).empty());
}

TEST_CASE("log check: the loss of all logs is rejected, even if the mark names a flushed one") {
  CrashedStore store(3);
  CHECK(store.open_with(3).empty());
  store.mark(store.ends[2]);
  for (const fs::path& file : fs::directory_iterator(store.directory())) {
    if (file.extension() == ".log") fs::remove(file);
  }
  CHECK(contains(store.open_error(), ".log is missing"));
  CHECK(contains(store.open_with(3, true), "acknowledged writes are lost"));
}

TEST_CASE("log check: a lost manifest or table has a remedy other than --accept-log-loss") {
  for (const char* const part : {"MANIFEST-", ".sst"}) {
    CrashedStore store(3);
    CHECK(store.open_with(3).empty());
    for (const fs::path& file : fs::directory_iterator(store.directory())) {
      if (contains(file.filename(), part)) fs::remove(file);
    }
    const std::string text = store.open_error();
    CAPTURE(text);
    CHECK(contains(text, "--fresh-start"));
    CHECK_FALSE(contains(text, "--accept-log-loss"));
  }
}

TEST_CASE("log check: a truncated, zeroed or overwritten tail is discarded and its size logged") {
  CrashedStore store(3);
  for (uint64_t size = store.ends[1]; size < store.ends[2]; ++size) {
    INFO("cut at " << size);
    store.restore();
    fs::resize_file(store.log(), size);
    const std::string logged = store.open_with(2);
    CHECK(contains(logged, absl::StrCat("discarding ", size - store.ends[1], " bytes")) ==
          (size > store.ends[1]));
    if (size == store.ends[1] + 9) {
      store.restore();
      fs::resize_file(store.log(), size);
      fs::resize_file(store.log(), size + 5000);
      CHECK(contains(store.open_with(2), "discarding 5009 bytes"));
      store.restore();
      std::ofstream(store.log(), std::ios::app) << std::string(70000, 'g');
      CHECK(contains(store.open_with(3), "discarding 70000 bytes"));
    }
  }
}

TEST_CASE("log check: every byte that is marked as synced must be present") {
  CrashedStore store(3);
  for (uint64_t size = 0; size <= store.ends[2]; ++size) {
    INFO("cut at " << size);
    store.restore();
    store.mark(store.ends[1]);
    fs::resize_file(store.log(), size);
    CHECK(absl::IsDataLoss(store.check().status()) == (size < store.ends[1]));
    CHECK_FALSE(contains(text_of(store.check().status()), "lost 0 bytes"));
  }
  store.restore();
  store.mark(store.ends[2]);
  store.flip(store.ends[1] + 15, 0);
  const std::string text = store.open_error();
  CAPTURE(text);
  CHECK(contains(text, absl::StrCat("was synced up to sequence number ", store.sequence)));
}

TEST_CASE("log check: holes are tolerated in unsynced buffered records after a reboot") {
  CrashedStore store(3);
  store.mark(store.ends[0], true, "another boot");
  store.flip(store.ends[0] + 15, 0);
  CHECK(contains(store.open_with(1), "intact records after the corruption: 1"));

  const auto is_rejected = [&](bool buffered, const std::string& boot_id, uint64_t bytes) {
    store.restore();
    store.mark(bytes, buffered, boot_id);
    store.flip(store.ends[0] + 15, 0);
    return absl::IsDataLoss(store.check().status());
  };
  CHECK_FALSE(is_rejected(true, "another boot", store.ends[0]));
  CHECK_FALSE(is_rejected(true, "", store.ends[0]));
  CHECK(is_rejected(true, kernel_boot_id(), store.ends[0]));
  CHECK(is_rejected(false, "another boot", store.ends[0]));
  CHECK(is_rejected(true, "another boot", store.ends[1]));
}

TEST_CASE("log check: a store of an unknown version is not called corrupt, and is not changed") {
  CrashedStore store(3);
  const auto files = [&] {
    std::map<std::string, std::string> contents;
    for (const auto& file : fs::directory_iterator(store.directory()))
      contents[file.path()] = read_file(file.path());
    return contents;
  };
  SUBCASE("mark") {
    std::ofstream(store.directory() + "/SYNCED")
        << absl::StrFormat("synced 2\ncrc32c %08x\n", crc32c("synced 2\n"));
  }
  SUBCASE("records") {
    pb::NodeRecord node;
    node.set_format(kDataFormat + 1);
    Batch batch;
    cluster::put_node(node, &batch);
    const auto opened = RocksStore::open(small_store_options(store.directory()), nullptr);
    REQUIRE(RocksDisk(**opened, [](const std::vector<DiskEvent>&) {}).commit_at_start(batch).ok());
  }
  const auto before = files();
  const std::string error =
      text_of(RocksStore::open(small_store_options(store.directory()), nullptr).status());
  CHECK(contains(error, "upgrade VorDB"));
  CHECK_FALSE(contains(error, "corrupt"));
  CHECK((files() == before));
}

TEST_CASE("log check: a store without a mark opens, but one with a corrupt mark does not") {
  CrashedStore store(3);
  const std::string mark = store.directory() + "/SYNCED";
  REQUIRE(fs::remove(mark));
  CHECK(store.open_with(3).empty());
  const std::string text = read_file(mark);
  for (size_t at = 0; at < text.size(); ++at) {
    std::string corrupt = text;
    corrupt[at] = char(corrupt[at] ^ 1);
    std::ofstream(mark, std::ios::trunc) << corrupt;
    CHECK(absl::IsDataLoss(read_log_mark(store.directory()).status()));
  }
  CHECK(contains(store.open_error(), mark));
  CHECK(contains(store.open_with(3, true), "acknowledged writes are lost"));
}

TEST_CASE("log check: after a clean shutdown, the mark covers the entire log") {
  TempDir temp;
  {
    const auto store = RocksStore::open(small_store_options(temp.path()), nullptr);
    REQUIRE(store.ok());
    RocksDisk disk(**store, [](const std::vector<DiskEvent>&) {});
    Batch batch;
    batch.put(0, "k", "v");
    REQUIRE(disk.commit_at_start(batch).ok());
  }
  const absl::StatusOr<LogMark> mark = read_log_mark(temp.path());
  REQUIRE(mark.ok());
  std::string log;
  for (const auto& entry : fs::directory_iterator(temp.path()))
    if (entry.path().extension() == ".log") log = std::max(log, entry.path().string());
  CHECK(fs::file_size(log) == mark->synced_bytes);
  CHECK(mark->boot_id == kernel_boot_id());
  fs::resize_file(log, mark->synced_bytes - 1);
  const auto opened = RocksStore::open(small_store_options(temp.path()), nullptr);
  CHECK(absl::IsDataLoss(opened.status()));
}

TEST_CASE("log check: a store rejects a truncated or zeroed manifest, and keeps its tables") {
  TempDir temp;
  const RocksStoreOptions options = small_store_options(temp.path());
  {
    const auto store = RocksStore::open(options, nullptr);
    REQUIRE(store.ok());
    REQUIRE((*store)->db().Put({}, (*store)->family(1), "k", "v").ok());
    for (const Family family : {Family(0), Family(1)})
      REQUIRE((*store)->db().Flush({}, (*store)->family(family)).ok());
    REQUIRE((*store)->db().Flush({}).ok());
  }
  std::string manifest = temp.path() + "/" + read_file(temp.path() + "/CURRENT");
  manifest.pop_back();  // the newline
  const std::string complete = read_file(manifest);
  for (size_t size = complete.size(); size-- > 0;) {
    CAPTURE(size);
    fs::resize_file(manifest, size);
    const absl::Status status = RocksStore::open(options, nullptr).status();
    REQUIRE(absl::IsDataLoss(status));
    REQUIRE_MESSAGE(contains(text_of(status), manifest + " is truncated"), status);
    if (complete.find_first_not_of('\0', size) == std::string::npos) continue;
    fs::resize_file(manifest, complete.size());
    const absl::Status zeroed = RocksStore::open(options, nullptr).status();
    REQUIRE_MESSAGE(absl::IsDataLoss(zeroed), zeroed);
    REQUIRE_MESSAGE(contains(text_of(zeroed), manifest + " is corrupt at byte "), zeroed);
  }
  std::ofstream(manifest, std::ios::binary) << complete;
  const auto store = RocksStore::open(options, nullptr);
  REQUIRE(store.ok());
  std::string value;
  CHECK((*store)->db().Get({}, (*store)->family(1), "k", &value).ok());
}

TEST_CASE("log check: a store does not open with the manifest of an earlier start") {
  CrashedStore store(3);
  const std::string current = store.directory() + "/CURRENT";
  const std::string old_current = read_file(current);
  const std::string manifest =
      store.directory() + "/" + old_current.substr(0, old_current.size() - 1);
  const std::string old_manifest = read_file(manifest);
  store.open_with(3);
  std::ofstream(current) << old_current;
  std::ofstream(manifest, std::ios::binary) << old_manifest;
  CHECK(contains(store.open_error(), manifest + " is out of date"));
}

TEST_CASE("log check: the mark follows the writes of a running store in both durability modes") {
  for (const bool buffered : {false, true}) {
    TempDir temp;
    RocksStoreOptions options = small_store_options(temp.path());
    options.buffered = buffered;
    const auto store = RocksStore::open(options, nullptr);
    REQUIRE(store.ok());
    RocksDisk disk(**store, [](const std::vector<DiskEvent>&) {});
    for (int round = 0; round < 2; ++round) {
      const uint64_t before = read_log_mark(temp.path())->synced_bytes;
      Batch batch;
      batch.put(0, "k", "v");
      disk.commit(ActorId{}, 1, std::move(batch));
      disk.end_turn();
      uint64_t after = before;
      for (int wait = 0; wait < 500 && after == before; ++wait) {
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
        after = read_log_mark(temp.path())->synced_bytes;
      }
      CHECK(after > before);
      CHECK(read_log_mark(temp.path())->buffered == buffered);
    }
  }
}

// A crashed store that needs two WAL files, each with two batches.
struct TwoLogs {
  TwoLogs() {
    const auto opened = RocksStore::open(small_store_options(temp.path() + "/live"), nullptr);
    REQUIRE(opened.ok());
    RocksStore& store = **opened;
    RocksDisk disk(store, [](const std::vector<DiskEvent>&) {});
    for (int n = 0; n < 4; ++n) {
      Batch batch;
      batch.put(0, key(n), "v");
      batch.put(1, key(n), "v");
      REQUIRE(disk.commit_at_start(batch).ok());
      // Flushing only one family starts a new WAL file while the first is still needed.
      if (n == 1) REQUIRE(store.db().Flush({}, store.family(1)).ok());
    }
    fs::copy(temp.path() + "/live", directory());
    for (const auto& entry : fs::directory_iterator(directory()))
      if (entry.path().extension() == ".log") logs.push_back(entry.path().string());
    std::sort(logs.begin(), logs.end());
    REQUIRE(logs.size() == 2);
  }
  std::string directory() const { return temp.path() + "/store"; }
  absl::Status start(bool accept = false) const {
    RocksStoreOptions options = small_store_options(directory());
    options.accept_log_loss = accept;
    return RocksStore::open(options, nullptr).status();
  }

  TempDir temp;
  std::vector<std::string> logs;
};

TEST_CASE("log check: none of several logs may be missing, truncated or corrupt") {
  CHECK(TwoLogs().start().ok());
  {
    const TwoLogs two;
    fs::remove(two.logs[0]);
    const absl::Status status = two.start();
    CHECK(absl::IsDataLoss(status));
    CHECK(contains(text_of(status), "--accept-log-loss"));
    CHECK(two.start(true).ok());
    CHECK(two.start().ok());
  }
  {
    const TwoLogs two;
    fs::resize_file(two.logs[0], fs::file_size(two.logs[0]) - 1);
    CHECK(absl::IsDataLoss(two.start()));
    const absl::Status status = check_logs(two.directory(), 0, false).status();
    CHECK(absl::IsDataLoss(status));
    CHECK(contains(text_of(status), two.logs[0]));
    CHECK(contains(text_of(status), "intact records after the corruption: 2"));
  }
  {
    // Truncated at a record boundary, which only the sequence numbers reveal.
    const TwoLogs two;
    const uint64_t size = fs::file_size(two.logs[0]);
    fs::resize_file(two.logs[0], size - fs::file_size(two.logs[1]) / 2);
    CHECK(absl::IsDataLoss(two.start()));
    const absl::Status status = check_logs(two.directory(), 0, false).status();
    CHECK(absl::IsDataLoss(status));
    CHECK(contains(text_of(status), two.logs[1]));
    CHECK(contains(text_of(status), "it has sequence number "));
  }
}

TEST_CASE("log check: a fully flushed log is ignored, even if it reappears corrupt") {
  TwoLogs two;
  const std::string saved = two.temp.path() + "/old.log";
  fs::copy(two.logs[0], saved);
  REQUIRE(two.start().ok());
  REQUIRE_FALSE(fs::exists(two.logs[0]));
  fs::copy(saved, two.logs[0]);
  std::fstream(two.logs[0], std::ios::in | std::ios::out | std::ios::binary).put('x');
  CHECK(two.start().ok());
}

TEST_CASE("log check: an interrupted recovery from a torn tail is not mistaken for corruption") {
  CrashedStore store(3);
  fs::resize_file(store.log(), store.ends[2] - 3);
  const std::string torn = store.directory() + "/../torn";
  fs::copy(store.log(), torn);
  {
    const auto opened = RocksStore::open(small_store_options(store.directory()), nullptr);
    REQUIRE(opened.ok());
  }
  // The new log continues from the point where the torn one was truncated.
  fs::copy(torn, store.log());
  CHECK(check_logs(store.directory(), store.number, false).value() == "");
}

}  // namespace
}  // namespace vordb::io::rocks_log_check_test
