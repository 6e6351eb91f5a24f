// The work of a key listing, which has to read the values between the keys.
#include <doctest/doctest.h>

#include <set>
#include <string>

#include "core/env/vnode_knobs.h"
#include "sim/histories/sites_harness_test.h"

namespace vordb::sim::listing_test {

using namespace sites_harness;  // NOLINT(google-build-using-namespace)

TEST_CASE("listing: large values shorten the pages, and are read about once") {
  constexpr size_t kValues = 120;
  Sites c("aaa");
  c.create_bucket({"large", BucketType::kLww, 0, 1, 1, 1});
  for (size_t i = 0; i < kValues; ++i) {
    ClientRequest put = make_request(Operation::kPut, std::to_string(i), "large");
    put.value.assign(1'100'000, 'v');
    REQUIRE(c.succeeds(0, put));
  }
  c.run_for(3'000);
  for (size_t node = 0; node < c.nodes(); ++node) c.disk(node).range_reads = 0;
  std::set<std::string> keys;
  ClientRequest list = make_request(Operation::kListKeys, "", "large");
  do {
    const ClientReply page = c.run(0, list);
    REQUIRE(page.kind == ClientReply::Kind::kKeys);
    CHECK(page.items.size() <= 32);
    keys.insert(page.items.begin(), page.items.end());
    list.after = page.next;
  } while (list.after);
  CHECK(keys.size() == kValues);
  CHECK(c.disk(0).range_reads + c.disk(1).range_reads + c.disk(2).range_reads < 2 * kValues);
}

TEST_CASE("listing: a retry does not start a second scan on a slow disk") {
  Sites c("aaa");
  const auto reads_after = [&](uint64_t ms) {
    c.run_for(ms);
    size_t reads = 0;
    for (size_t node = 0; node < c.nodes(); ++node) {
      for (const ReadRequest& read : c.disk(node).pending_reads())
        reads += !read.is_background && read.limit_records == VnodeKnobs().list_page_records;
    }
    return reads;
  };
  for (size_t node = 0; node < c.nodes(); ++node) c.disk(node).async_reads = true;
  c.stalls_reads = true;
  const ClientId client = c.submit(0, make_request(Operation::kListKeys, "", "__default_lww__"));
  const size_t first = reads_after(100);
  REQUIRE(first == 1);
  CHECK(reads_after(2'500) <= 3 * first);  // each owner is tried
  c.stalls_reads = false;
  c.run_for(100);
  REQUIRE(c.reply(client));
  CHECK(c.reply(client)->kind == ClientReply::Kind::kKeys);
}

}  // namespace vordb::sim::listing_test
