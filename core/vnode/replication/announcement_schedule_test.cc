// Tests the scheduling of announcements, a vnode's reports to the other owners (its peers). An
// urgent announcement is sent immediately. An announcement also acknowledges gossip, the mutations
// that a peer has resent. Peers are identified by node number, and 0 means none.
#include "core/vnode/replication/announcement_schedule.h"

#include <doctest/doctest.h>

namespace own_announcements_test {

using vordb::vnode::AnnouncementSchedule;

TEST_CASE("own announcements: are urgent after a start and after a change of owners") {
  AnnouncementSchedule announced;
  CHECK(announced.is_urgent());
  announced.clear_urgent();
  CHECK_FALSE(announced.is_urgent());
  announced.mark_urgent();
  CHECK(announced.is_urgent());
}

TEST_CASE("own announcements: only the last broadcast is recorded") {
  AnnouncementSchedule announced;
  CHECK(announced.is_first_broadcast_pending());
  announced.record_broadcast(/*content_hash=*/7);
  CHECK_FALSE(announced.is_first_broadcast_pending());
  CHECK(announced.is_last_broadcast(7));
  announced.record_broadcast(/*content_hash=*/8);
  CHECK_FALSE(announced.is_last_broadcast(7));
}

TEST_CASE("own announcements: one request per peer and interval, and one ack per gossip") {
  AnnouncementSchedule announced;
  CHECK(announced.try_request(2));
  CHECK_FALSE(announced.try_request(2));
  CHECK(announced.try_request(3));
  announced.begin_interval();
  CHECK(announced.try_request(2));
  announced.schedule_ack(3);
  CHECK(announced.take_ack_peer() == 3);
  CHECK(announced.take_ack_peer() == 0);
}

}  // namespace own_announcements_test
