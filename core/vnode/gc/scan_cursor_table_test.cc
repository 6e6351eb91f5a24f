// Tests the cursors with which the garbage collector scans a table, one page of records at a time.
#include "core/vnode/gc/scan_cursor_table.h"

#include <doctest/doctest.h>

namespace scans_test {

using vordb::ReadResult;
using vordb::Record;
using vordb::vnode::ScanCursorTable;

namespace {

constexpr ScanCursorTable::Kind kKind = ScanCursorTable::Kind::kResults;

ReadResult page(const std::string& last, bool more) {
  ReadResult result;
  result.records.push_back(Record{last, {}});
  result.more = more;
  return result;
}

}  // namespace

TEST_CASE("scans: a scan continues after the last page until the end of the table") {
  ScanCursorTable scans;
  CHECK(!scans.is_ready(kKind));
  scans.begin(kKind);
  CHECK(scans.is_ready(kKind));
  CHECK(scans.last_key(kKind).empty());
  scans.advance(kKind, page("b", /*more=*/true));
  CHECK(scans.is_ready(kKind));
  CHECK(scans.last_key(kKind) == "b");
  scans.advance(kKind, page("d", /*more=*/false));
  CHECK(!scans.in_progress(kKind));
}

TEST_CASE("scans: beginning a scan that is in progress keeps its position") {
  ScanCursorTable scans;
  scans.begin(kKind);
  scans.advance(kKind, page("b", /*more=*/true));
  scans.begin(kKind);
  CHECK(scans.last_key(kKind) == "b");
  CHECK(!scans.in_progress(ScanCursorTable::Kind::kDue));
}

TEST_CASE("scans: only one page read is outstanding at a time") {
  ScanCursorTable scans;
  scans.begin(kKind);
  scans.mark_waiting(kKind);
  CHECK(!scans.is_ready(kKind));
  CHECK(scans.in_progress(kKind));
  scans.advance(kKind, page("b", /*more=*/true));
  CHECK(scans.is_ready(kKind));
}

TEST_CASE("scans: a read error ends the scan, and the next one starts over") {
  ScanCursorTable scans;
  scans.begin(kKind);
  scans.advance(kKind, page("b", /*more=*/true));
  ReadResult failed;
  failed.status = absl::UnavailableError("the disk");
  scans.advance(kKind, failed);
  CHECK(!scans.in_progress(kKind));
  scans.begin(kKind);
  CHECK(scans.last_key(kKind).empty());
}

}  // namespace scans_test
