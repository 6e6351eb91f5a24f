#include "core/vnode/state/scans.h"

#include <doctest/doctest.h>

namespace scans_test {

using vordb::ReadResult;
using vordb::Record;
using vordb::vnode::Scans;

namespace {

constexpr Scans::Kind kKind = Scans::Kind::kAnswers;

ReadResult page(const std::string& last, bool more) {
  ReadResult result;
  result.records.push_back(Record{last, {}});
  result.more = more;
  return result;
}

}  // namespace

TEST_CASE("scans: a scan continues after the last page until the end of the table") {
  Scans scans;
  CHECK(!scans.ready(kKind));
  scans.begin(kKind);
  CHECK(scans.ready(kKind));
  CHECK(scans.seen(kKind).empty());
  scans.take(kKind, page("b", true));
  CHECK(scans.ready(kKind));
  CHECK(scans.seen(kKind) == "b");
  scans.take(kKind, page("d", false));
  CHECK(!scans.under_way(kKind));
}

TEST_CASE("scans: beginning a scan that is in progress keeps its position") {
  Scans scans;
  scans.begin(kKind);
  scans.take(kKind, page("b", true));
  scans.begin(kKind);
  CHECK(scans.seen(kKind) == "b");
  CHECK(!scans.under_way(Scans::Kind::kDue));
}

TEST_CASE("scans: only one page read is outstanding at a time") {
  Scans scans;
  scans.begin(kKind);
  scans.wait(kKind);
  CHECK(!scans.ready(kKind));
  CHECK(scans.under_way(kKind));
  scans.take(kKind, page("b", true));
  CHECK(scans.ready(kKind));
}

TEST_CASE("scans: a read error ends the scan, and the next one starts over") {
  Scans scans;
  scans.begin(kKind);
  scans.take(kKind, page("b", true));
  ReadResult failed;
  failed.status = absl::UnavailableError("the disk");
  scans.take(kKind, failed);
  CHECK(!scans.under_way(kKind));
  scans.begin(kKind);
  CHECK(scans.seen(kKind).empty());
}

}  // namespace scans_test
