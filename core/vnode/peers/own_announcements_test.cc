#include "core/vnode/peers/own_announcements.h"

#include <doctest/doctest.h>

namespace own_announcements_test {

using vordb::vnode::OwnAnnouncements;

TEST_CASE("own announcements: are urgent after a start and after a change of owners") {
  OwnAnnouncements announced;
  CHECK(announced.in_a_hurry());
  announced.told_in_a_hurry();
  CHECK_FALSE(announced.in_a_hurry());
  announced.hurry();
  CHECK(announced.in_a_hurry());
}

TEST_CASE("own announcements: only the last broadcast is recorded") {
  OwnAnnouncements announced;
  CHECK(announced.none());
  announced.told_all(7);
  CHECK_FALSE(announced.none());
  CHECK(announced.all_know(7));
  announced.told_all(8);
  CHECK_FALSE(announced.all_know(7));
}

TEST_CASE("own announcements: one request per peer and interval, and one ack per gossip") {
  OwnAnnouncements announced;
  CHECK(announced.ask(2));
  CHECK_FALSE(announced.ask(2));
  CHECK(announced.ask(3));
  announced.begin_interval();
  CHECK(announced.ask(2));
  announced.owe(3);
  CHECK(announced.take_owed() == 3);
  CHECK(announced.take_owed() == 0);
}

}  // namespace own_announcements_test
