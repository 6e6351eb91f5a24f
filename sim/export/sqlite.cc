#include "sim/export/sqlite.h"

#include <sqlite3.h>

#include <cstdio>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "sim/export/sqlite_statement.h"
#include "sim/export/timeline_views.h"
#include "sim/replay/provenance.h"

namespace vordb::sim {

namespace {

// Unsigned 64-bit values that may overflow a signed integer are stored as text. A referenced event
// may be outside the exported range. The outcome is NULL if the run continues after that range.
constexpr const char* kSchema = R"sql(
CREATE TABLE run(
  scenario TEXT NOT NULL, seed TEXT NOT NULL, outcome TEXT,
  nodes INTEGER NOT NULL, clients INTEGER NOT NULL, shards INTEGER NOT NULL,
  origin_us INTEGER NOT NULL, version TEXT NOT NULL, command TEXT NOT NULL,
  first_event INTEGER, last_event INTEGER);
CREATE TABLE events(
  number INTEGER PRIMARY KEY, cause INTEGER, time_us INTEGER NOT NULL, lane TEXT NOT NULL,
  shard INTEGER NOT NULL, start_id INTEGER NOT NULL, kind TEXT NOT NULL, phase TEXT NOT NULL,
  input TEXT, draws INTEGER NOT NULL, digest TEXT NOT NULL, call INTEGER);
CREATE TABLE notes(
  id INTEGER PRIMARY KEY, event INTEGER REFERENCES events, source TEXT NOT NULL, description TEXT NOT NULL);
CREATE TABLE messages(
  id INTEGER PRIMARY KEY, kind TEXT NOT NULL, sender TEXT NOT NULL, receiver TEXT NOT NULL,
  name TEXT NOT NULL, sent_event INTEGER REFERENCES events,
  arrived_event INTEGER REFERENCES events, lost_event INTEGER REFERENCES events,
  result TEXT NOT NULL, bytes INTEGER, body TEXT);
CREATE TABLE faults(
  id INTEGER PRIMARY KEY, kind TEXT NOT NULL, description TEXT NOT NULL, event INTEGER NOT NULL,
  begin_us INTEGER NOT NULL, end_us INTEGER NOT NULL);
CREATE TABLE violations(
  id INTEGER PRIMARY KEY, property TEXT NOT NULL, text TEXT NOT NULL, event INTEGER NOT NULL,
  time_us INTEGER NOT NULL);
)sql";

// Created after all rows are inserted.
constexpr const char* kIndices = R"sql(
CREATE INDEX events_time ON events(time_us);
CREATE INDEX events_cause ON events(cause);
CREATE INDEX events_lane ON events(lane, time_us);
CREATE INDEX notes_event ON notes(event);
CREATE INDEX messages_sent ON messages(sent_event);
CREATE INDEX messages_arrived ON messages(arrived_event);
CREATE INDEX messages_lost ON messages(lost_event);
CREATE INDEX faults_begin ON faults(begin_us);
CREATE INDEX violations_time ON violations(time_us);
)sql";

using Database = std::unique_ptr<sqlite3, CloseDatabase>;

void write_run(SqliteStatement& run, const Timeline& timeline) {
  run.bind_text(timeline.scenario).bind_text(absl::StrCat(timeline.seed));
  timeline.is_complete ? run.bind_text(to_string(timeline.outcome)) : run.bind_null();
  run.bind_number(timeline.nodes).bind_number(timeline.clients).bind_number(timeline.shards);
  run.bind_number(timeline.origin_us)
      .bind_text(provenance().version)
      .bind_text(provenance().command);
  if (timeline.events.empty()) return run.bind_null().bind_null().write();
  run.bind_number(timeline.events.front().number)
      .bind_number(timeline.events.back().number)
      .write();
}

void write_event(SqliteStatement& events, const Timeline& timeline, const TimelineEvent& event) {
  char digest[17];
  std::snprintf(digest, sizeof digest, "%016llx", static_cast<unsigned long long>(event.digest));
  events.bind_number(event.number).bind_number(event.cause).bind_number(event.time_us);
  events.bind_text(timeline.name_of(event.lane))
      .bind_number(event.shard)
      .bind_number(event.start_id);
  events.bind_text(to_string(event.kind)).bind_text(event.phase);
  event.input.empty() ? events.bind_null() : events.bind_text(event.input);
  events.bind_number(event.draws).bind_text(digest);
  (event.call == 0 ? events.bind_null() : events.bind_number(event.call)).write();
}

void write_notes(SqliteStatement& rows, const Timeline& timeline,
                 const std::vector<TimelineNote>& notes, std::optional<uint64_t> event) {
  for (const TimelineNote& note : notes)
    rows.bind_null()
        .bind_number(event)
        .bind_text(timeline.name_of(note.source))
        .bind_text(note.text)
        .write();
}

void write_arrow(SqliteStatement& messages, const Timeline& timeline, const Arrow& arrow) {
  const bool arrived = arrow.result == DeliveryResult::kArrived;
  messages.bind_null()
      .bind_text(to_string(arrow.kind))
      .bind_text(timeline.name_of(arrow.from))
      .bind_text(timeline.name_of(arrow.to));
  messages.bind_text(arrow.label);
  arrow.send_event ? messages.bind_number(arrow.send_event->number) : messages.bind_null();
  arrived ? messages.bind_number(arrow.end_event->number) : messages.bind_null();
  arrived ? messages.bind_null() : messages.bind_number(arrow.end_event->number);
  messages.bind_text(to_string(arrow.result));
  if (!arrow.message) return messages.bind_null().bind_null().write();
  messages.bind_number(arrow.message->bytes).bind_text(arrow.message->body).write();
}

bool write_all(sqlite3* database, const Timeline& timeline) {
  SqliteStatement run(database, "run", 11), events(database, "events", 12),
      notes(database, "notes", 4), messages(database, "messages", 11),
      faults(database, "faults", 6), violations(database, "violations", 5);
  write_run(run, timeline);
  write_notes(notes, timeline, timeline.initial_notes, std::nullopt);
  for (const TimelineEvent& event : timeline.events) {
    write_event(events, timeline, event);
    write_notes(notes, timeline, event.notes, event.number);
  }
  for (const Arrow& arrow : collect_arrows(timeline)) write_arrow(messages, timeline, arrow);
  for (const TimelineFault& fault : timeline.faults) {
    faults.bind_null().bind_text(fault.kind).bind_text(fault.text).bind_number(fault.event);
    faults.bind_number(fault.begin_us).bind_number(fault.end_us).write();
  }
  for (const Violation& violation : timeline.violations) {
    violations.bind_null().bind_text(to_string(violation.property)).bind_text(violation.text);
    violations.bind_number(violation.step).bind_number(violation.time_us).write();
  }
  return run.ok() && events.ok() && notes.ok() && messages.ok() && faults.ok() && violations.ok();
}

}  // namespace

absl::StatusOr<std::string> to_sqlite(const Timeline& timeline) {
  sqlite3* opened = nullptr;
  const int code = sqlite3_open(":memory:", &opened);
  const Database database(opened);
  const bool written = code == SQLITE_OK && execute(opened, kSchema) && execute(opened, "BEGIN") &&
                       write_all(opened, timeline) && execute(opened, "COMMIT") &&
                       execute(opened, kIndices);
  if (!written)
    return absl::ResourceExhaustedError(
        absl::StrCat("cannot create the SQLite database: ", sqlite3_errmsg(opened)));
  sqlite3_int64 size = 0;
  unsigned char* const bytes = sqlite3_serialize(opened, "main", &size, 0);
  if (bytes == nullptr)
    return absl::ResourceExhaustedError(
        absl::StrCat("the SQLite database is too large (", size,
                     " bytes): export a range with --from-event and --until"));
  std::string result(reinterpret_cast<const char*>(bytes), size_t(size));
  sqlite3_free(bytes);
  return result;
}

}  // namespace vordb::sim
