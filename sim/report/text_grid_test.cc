// Tests of the exact output of render_text_grid().
#include "sim/report/text_grid.h"

#include <doctest/doctest.h>

#include <string>

#include "sim/report/hand_made_timeline_test.h"

namespace vordb::sim::text_grid_test {

TEST_CASE("report: renders a timeline as a text grid") {
  const std::string golden = R"(by hand seed 18446744073709551615
^ boot  . tick  , end_turn  l local_message  o peer_message  D disk  d completion
q request  a reply  z disconnect  ? think  F fault  = check  ! operator
c cpu_free  * open_loop  S step  R redis_load  X exit  B bucket_change  ~ segment
| running  + sender  --> delivered  --x lost

  event     time us  run c0  n0  n1   description
      1          10  |   |   ^   |    boot
      2          20  |   ?   |   |    think
      3          30  |   +-->q--x|    put of client 0; digest to n1: lost, the link is cut
      4          40  F   |   |   |    fault; split: n0 | n1 for 40 us
      5          50  |   |   +-->o    digest
      6          60  |   |   +-->o    digest; n1: power loss
      7          70  |   a<--+        reply
violated converged at event 6: n0 and n1 differ
)";
  CHECK(render_text_grid(hand_made_timeline()) == golden);
}

TEST_CASE("report: the text grid replaces control characters") {
  Timeline timeline = hand_made_timeline();
  timeline.events[3].notes[0].text = "a\x1b[2Jb\nc";
  const std::string grid = render_text_grid(timeline);
  CHECK(!grid.contains('\x1b'));
  CHECK(grid.contains("split: a?[2Jb?c\n"));
}

}  // namespace vordb::sim::text_grid_test
