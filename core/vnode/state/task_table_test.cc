// Tests the scheduling of a vnode's tasks. A task that is parked to wait for a disk read latches
// its key, so that later tasks on that key wait. named_task(key, name) builds a task, and name_of()
// returns its name, or "none" if there is no task.
#include "core/vnode/state/task_table.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "core/base/fingerprint.h"
#include "core/vnode/testing/named_tasks.h"

namespace task_table_test {

using vordb::vnode::KeyTask;
using vordb::vnode::name_of;
using vordb::vnode::named_task;
using vordb::vnode::TaskTable;

TEST_CASE("task table: tasks run in the order in which they were started") {
  TaskTable tasks(/*first_op=*/1);
  tasks.start(named_task("a", "1"));
  tasks.start(named_task("a", "2"));
  CHECK(!tasks.is_idle());
  CHECK(name_of(tasks.next_key_task()) == "1");
  tasks.start(named_task("b", "3"));  // as if started by the first task
  CHECK(name_of(tasks.next_key_task()) == "2");
  CHECK(name_of(tasks.next_key_task()) == "3");
  CHECK(name_of(tasks.next_key_task()) == "none");
  CHECK(tasks.is_idle());
}

TEST_CASE("task table: a task on a latched key runs after the previous task ends") {
  TaskTable tasks(/*first_op=*/1);
  const KeyTask first = named_task("a", "1");
  const vordb::OpId read = tasks.new_op();
  tasks.park(tasks.begin_wait(KeyTask::kKind), KeyTask(first));
  tasks.start(named_task("a", "2"));
  tasks.start(named_task("b", "3"));
  CHECK(name_of(tasks.next_key_task()) == "3");
  CHECK(!tasks.end(named_task("b", "3")));
  CHECK(name_of(tasks.next_key_task()) == "none");
  CHECK(tasks.end_wait(read) == KeyTask::kKind);
  CHECK(name_of(tasks.unpark(read)) == "1");
  CHECK(!tasks.are_key_tasks_idle());
  const std::optional<KeyTask> second = tasks.end(first);
  REQUIRE(second);
  CHECK(name_of(second) == "2");
  CHECK(!tasks.end(*second));
  CHECK(tasks.is_idle());
}

TEST_CASE("task table: pause_key_tasks() affects only tasks that are started later") {
  TaskTable tasks(/*first_op=*/1);
  tasks.start(named_task("a", "before"));
  tasks.pause_key_tasks();
  tasks.start(named_task("a", "after"));
  CHECK(!tasks.are_key_tasks_idle());
  CHECK(name_of(tasks.next_key_task()) == "before");
  CHECK(name_of(tasks.next_key_task()) == "none");
  CHECK(tasks.are_key_tasks_idle());
  tasks.resume_key_tasks();
  CHECK(name_of(tasks.next_key_task()) == "after");
}

// The model checker recognizes equivalent states by their fingerprints (hashes).
TEST_CASE("task table: tables that differ only in operation ids have equal fingerprints") {
  const auto digest = [](vordb::OpId first, int operations) {
    TaskTable tasks(first);
    for (int i = 0; i < operations; ++i) tasks.new_op();
    tasks.park(tasks.begin_wait(KeyTask::kKind), named_task("a", "1"));
    vordb::Fingerprint fingerprint;
    tasks.add_to(fingerprint);
    return fingerprint.digest();
  };
  CHECK(digest(1, 1) == digest(1000, 7));
}

}  // namespace task_table_test
