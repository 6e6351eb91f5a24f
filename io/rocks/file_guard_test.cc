// Tests which changes to the files of a store are reported, and when.
#include "io/rocks/file_guard.h"

#include <doctest/doctest.h>
#include <filesystem>
#include <fstream>

#include "io/testing/files.h"

namespace vordb::io::file_guard_test {
namespace {

namespace fs = std::filesystem;

TEST_CASE("file guard: a lost file is reported, whether open or closed, until RocksDB deletes it") {
  for (const std::string name : {"000004.log", "MANIFEST-000005"}) {
    for (const bool replace : {false, true}) {
      CAPTURE(name);
      CAPTURE(replace);
      const TempDir dir;
      const std::string path = dir.path() + "/" + name;
      int reports = 0;
      FileGuard guard(rocksdb::FileSystem::Default(), [&](std::string_view message) {
        reports += message.starts_with(path) ? 1 : 100;
      });
      std::unique_ptr<rocksdb::FSWritableFile> file, newer;
      REQUIRE(guard.NewWritableFile(path, {}, &file, nullptr).ok());
      REQUIRE(guard.NewWritableFile(dir.path() + "/000009.log", {}, &newer, nullptr).ok());
      REQUIRE(file->Sync({}, nullptr).ok());
      guard.check_all();
      CHECK(reports == 0);

      fs::copy(path, dir.path() + "/copy");
      fs::remove(path);
      if (replace) fs::rename(dir.path() + "/copy", path);
      REQUIRE(file->Sync({}, nullptr).ok());
      CHECK(reports == 1);
      file.reset();
      guard.check_all();
      CHECK(reports == 2);

      CHECK(guard.DeleteFile(dir.path() + "//" + name, {}, nullptr).ok() == replace);
      guard.check_all();
      CHECK(reports == 2);
    }
  }
}

TEST_CASE("file guard: a truncated file is reported, also if it has been written to since") {
  for (const std::string name : {"000004.log", "MANIFEST-000005"}) {
    CAPTURE(name);
    const TempDir dir;
    const std::string path = dir.path() + "/" + name;
    std::ofstream(path) << "left by a crash";
    int reports = 0;
    FileGuard guard(rocksdb::FileSystem::Default(), [&](std::string_view) { ++reports; });
    std::unique_ptr<rocksdb::FSWritableFile> file;
    REQUIRE(guard.NewWritableFile(path, {}, &file, nullptr).ok());
    REQUIRE(file->Append("first", {}, nullptr).ok());
    REQUIRE(file->Append("second", {}, rocksdb::DataVerificationInfo{}, nullptr).ok());
    REQUIRE(file->Sync({}, nullptr).ok());
    CHECK(fs::file_size(path) == 11);
    CHECK(reports == 0);

    fs::resize_file(path, 10);
    guard.check_all();
    CHECK(reports == 1);
    REQUIRE(file->Append("third", {}, nullptr).ok());
    REQUIRE(file->Sync({}, nullptr).ok());
    CHECK(reports == 2);
  }
}

}  // namespace
}  // namespace vordb::io::file_guard_test
