// Tests that signatures are equal for occurrences of one failure and distinct for different
// failures.
#include "sim/replay/signature.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "sim/checkers/property_description.h"

namespace vordb::sim::signature_test {

namespace {

std::string signature(const char* text) { return violation_signature(Property::kConverged, text); }

}  // namespace

TEST_CASE("signature: ignores keys, nodes, times and values") {
  CHECK(signature("client 5 waits for an answer since 1000000") ==
        signature("client 11 waits for an answer since 2776128"));
  CHECK(signature("3/1: n0 and n4 differ: entry k000001 differs") ==
        signature("1/12: n2 and n3 differ: entry k000417 differs"));
  CHECK(signature("n0, n1 and n2 hold it") == signature("n0 and n4 hold it"));
  CHECK(signature("it shows 17:0:3:A!\"'B, node 2 showed -44") ==
        signature("it shows 9:1:2:'XYZ, node 0 showed 3"));
  CHECK(signature("leaves out key 'a b c' of 12") == signature("leaves out key 'd' of 3"));
  CHECK(signature("bucket churn-set is missing for call 3 (put)") ==
        signature("bucket strong-lww is missing for call 77 (put)"));
  CHECK(signature("shows e000001 e000002  e000003 , node 1") ==
        signature("shows e000004 , node 0"));
}

TEST_CASE("signature: differs for different failures") {
  const std::set<std::string> all = {signature("n0 and n1 have clocks 1 and 2"),
                                     signature("n0 and n1: entry 3 differs"),
                                     signature("n0 is down"),
                                     signature("bucket x is there"),
                                     signature("bucket x is missing"),
                                     signature("bucket x is missing (put)"),
                                     signature("n0 isn't there, n1's is"),
                                     signature("")};
  CHECK(all.size() == 8);
  CHECK(violation_signature(Property::kRestarts, "n0 is down") != signature("n0 is down"));
}

TEST_CASE("signature: is a property name and eight platform-independent hex digits") {
  CHECK(normalize_failure_text("client 5 of n0 and n1 waits: 17 us (x2)") ==
        "client # of # waits: # us #)");
  CHECK(signature("client 5 waits for an answer since 1000000") == "converged-1b35dd77");
}

TEST_CASE("signature: a failed assertion is identified by its file and message") {
  const std::string one =
      "a line before\n/work/a/core/vnode/log.cc:117: assertion failed: it rises (a < b)\nmore\n";
  CHECK(abort_reason(one) == "log.cc: assertion failed: it rises (a < b)");
  CHECK(abort_signature(one, "signal 6") ==
        abort_signature("log.cc:4: assertion failed: it rises (a < b)", "signal 11"));
  CHECK(abort_signature(one, "signal 6") !=
        abort_signature("log.cc:4: assertion failed: it rises (b < a)", "signal 6"));
  CHECK(abort_signature(one, "signal 6") !=
        abort_signature("disk.cc:4: assertion failed: it rises (a < b)", "signal 6"));
  CHECK(abort_signature("", "signal 6 (Aborted)") !=
        abort_signature("", "signal 11 (Segmentation fault)"));
  CHECK(abort_reason("==4==ERROR: AddressSanitizer: heap-use-after-free on 0x1") ==
        "ERROR: AddressSanitizer: heap-use-after-free on 0x1");
  CHECK(abort_reason("all is well\n") == "");
  CHECK(abort_signature(one, "").starts_with("abort-"));
}

TEST_CASE("properties: each has a unique one-sentence description") {
  std::set<std::string> all;
  for (int property = 0; property < kPropertyCount; ++property) {
    const std::string description = describe_property(Property(property));
    CAPTURE(to_string(Property(property)));
    CHECK(description.size() > 10);
    CHECK(description.back() == '.');
    CHECK(description.find('.') == description.size() - 1);
    all.insert(description);
  }
  CHECK(all.size() == size_t(kPropertyCount));
}

}  // namespace vordb::sim::signature_test
