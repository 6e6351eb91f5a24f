// Tests the per-key latches that serialize a vnode's tasks. named_task(key, name) builds a task in
// bucket 20, and name_of() returns its name, or "none" if there is no task.
#include "core/vnode/state/key_latch_table.h"

#include <doctest/doctest.h>

#include "core/storage/record_keys.h"
#include "core/vnode/testing/named_tasks.h"

namespace key_latches_test {

using vordb::vnode::key_begin;
using vordb::vnode::KeyLatchTable;
using vordb::vnode::KeyTask;
using vordb::vnode::name_of;
using vordb::vnode::named_task;

TEST_CASE("key latches: tasks on a latched key are returned in FIFO order") {
  KeyLatchTable latches;
  const std::string key = key_begin(20, "k");
  KeyTask first = named_task("k", "1");
  CHECK(!latches.queue_if_latched(first));
  latches.acquire(key);
  KeyTask second = named_task("k", "2");
  KeyTask third = named_task("k", "3");
  KeyTask other = named_task("other", "4");
  CHECK(latches.queue_if_latched(second));
  CHECK(latches.queue_if_latched(third));
  CHECK(!latches.queue_if_latched(other));
  CHECK(name_of(latches.next(key)) == "2");
  // The second task now holds the latch.
  KeyTask fourth = named_task("k", "5");
  CHECK(latches.queue_if_latched(fourth));
  CHECK(name_of(latches.next(key)) == "3");
  CHECK(name_of(latches.next(key)) == "5");
  CHECK(!latches.empty());
  CHECK(name_of(latches.next(key)) == "none");
  CHECK(latches.empty());
}

TEST_CASE(
    "key latches: pause_key_tasks() queues all tasks and resume_key_tasks() returns them in "
    "order") {
  KeyLatchTable latches;
  latches.pause_key_tasks();
  KeyTask first = named_task("a", "1");
  KeyTask second = named_task("b", "2");
  CHECK(latches.queue_if_paused(first));
  CHECK(latches.queue_if_paused(second));
  auto held = latches.resume_key_tasks();
  REQUIRE(held.size() == 2);
  CHECK(name_of(held[0]) == "1");
  CHECK(name_of(held[1]) == "2");
  KeyTask third = named_task("a", "3");
  CHECK(!latches.queue_if_paused(third));
}

}  // namespace key_latches_test
