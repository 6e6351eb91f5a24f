// Queries the SQLite export of a handwritten timeline.
#include "sim/export/sqlite.h"

#include <doctest/doctest.h>
#include <sqlite3.h>

#include <string>
#include <vector>

#include "sim/export/sample_timeline_test.h"

namespace vordb::sim::sqlite_test {
namespace {

class TestDatabase {
 public:
  explicit TestDatabase(std::string bytes) : bytes_(std::move(bytes)) {
    REQUIRE(sqlite3_open(":memory:", &database_) == SQLITE_OK);
    REQUIRE(sqlite3_deserialize(database_, "main", reinterpret_cast<unsigned char*>(bytes_.data()),
                                sqlite3_int64(bytes_.size()), sqlite3_int64(bytes_.size()),
                                SQLITE_DESERIALIZE_READONLY) == SQLITE_OK);
  }
  ~TestDatabase() { sqlite3_close(database_); }
  TestDatabase(const TestDatabase&) = delete;
  TestDatabase& operator=(const TestDatabase&) = delete;

  // Returns one string per row, with the columns separated by |.
  std::vector<std::string> operator()(const std::string& sql) const {
    std::vector<std::string> rows;
    const auto add_row = [](void* rows, int columns, char** values, char**) {
      std::string row;
      for (int i = 0; i < columns; ++i)
        row += (i > 0 ? "|" : "") + std::string(values[i] ? values[i] : "NULL");
      static_cast<std::vector<std::string>*>(rows)->push_back(row);
      return 0;
    };
    const int code = sqlite3_exec(database_, sql.c_str(), add_row, &rows, nullptr);
    CHECK_MESSAGE(code == SQLITE_OK, sqlite3_errmsg(database_));
    return rows;
  }

 private:
  std::string bytes_;
  sqlite3* database_ = nullptr;
};

using Rows = std::vector<std::string>;

TEST_CASE("export: the sample timeline in SQLite format") {
  const absl::StatusOr<std::string> bytes = to_sqlite(sample_timeline());
  REQUIRE(bytes.ok());
  const TestDatabase query(*bytes);
  CHECK(query("SELECT * FROM run") == Rows{"sample|7|VIOLATION|2|1|2|0|||1|9"});
  CHECK(query("SELECT count(*) FROM events") == Rows{"9"});
  CHECK(query("SELECT * FROM events WHERE number = 6") ==
        Rows{"6|4|1201|n1|1|1|peer_message|load|replicate|60|000000000000abc6|NULL"});
  CHECK(query("SELECT kind, sender, receiver, sent_event, arrived_event, lost_event, result, bytes "
              "FROM messages ORDER BY id") == Rows{"request|c0|n0|2|3|NULL|arrived|NULL",
                                                   "message|n0|n1|4|6|NULL|arrived|42",
                                                   "message|n1|n0|6|NULL|6|lost, the link is cut|9",
                                                   "response|n0|c0|4|8|NULL|arrived|NULL"});
  CHECK(query("SELECT kind, description, event, begin_us, end_us FROM faults") ==
        Rows{"partition|n0 | n1 for 5000 us|5|1200|6200"});
  CHECK(query("SELECT property, text, event, time_us FROM violations") ==
        Rows{"write_durability|k1 is not on the disk|9|2000"});
  CHECK(query("SELECT source, description FROM notes WHERE event IS NULL") == Rows{"phase|form"});
  CHECK(query("SELECT event, source FROM notes WHERE event > 7") ==
        Rows{"8|client 0", "9|write_durability"});
  CHECK(query("PRAGMA foreign_key_check").empty());
}

TEST_CASE("export: the SQLite output is deterministic") {
  CHECK(*to_sqlite(sample_timeline()) == *to_sqlite(sample_timeline()));
}

TEST_CASE("export: a partial run has no outcome") {
  Timeline timeline = sample_timeline();
  timeline.is_complete = false;
  CHECK(TestDatabase(*to_sqlite(timeline))("SELECT outcome FROM run") == Rows{"NULL"});
}

TEST_CASE("export: a 64-bit seed is stored exactly") {
  Timeline timeline = sample_timeline();
  timeline.seed = UINT64_MAX;
  CHECK(TestDatabase(*to_sqlite(timeline))("SELECT seed FROM run") == Rows{"18446744073709551615"});
}

}  // namespace
}  // namespace vordb::sim::sqlite_test
