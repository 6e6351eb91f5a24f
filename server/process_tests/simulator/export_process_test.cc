// End-to-end tests of `vordb-sim export`: a short run in each format.
#include <doctest/doctest.h>
#include <sqlite3.h>

#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>

#include "server/process_tests/process_harness.h"
#include "sim/replay/recording.h"

namespace vordb::server::export_process_test {
namespace {

using Json = nlohmann::json;

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim ";
const std::string kScenario = std::string(VORDB_SOURCE_DIR) + "/scenarios/three-node-crashes.json";
const std::string kShort =
    " --set duration_ms=300 --set settle_ms=0 --set clients.count=3 --seed 3 "
    "--set faults.swarm=false --set faults.loss_every_ms=30 ";
constexpr int kUsage = 2;

struct RecordedRun {
  TempDir dir;
  std::string file = dir.path() + "/run.rec";
  Json run;

  RecordedRun() {
    const ProgramResult result =
        run_command(kSim + "run " + kScenario + kShort + "--json --record " + file);
    run = Json::parse(result.out, nullptr, false);
    REQUIRE_MESSAGE(!run.is_discarded(), result.err);
  }

  std::string path(const std::string& name) const { return dir.path() + "/" + name; }

  // Exports the run and returns the content of the output file.
  std::string exported(const std::string& format, const std::string& bounds = "") const {
    const std::string out = path(format + ".out");
    const ProgramResult result =
        run_command(kSim + "export " + file + " --as " + format + " -o " + out + " " + bounds);
    REQUIRE_MESSAGE(result.exit_status == 0, result.err);
    CHECK(result.err.empty());
    CHECK(result.out.find(out + ": ") == 0);
    return read_file(out);
  }
};

// Runs `sql` and returns the first column of each row.
std::vector<std::string> query_rows(const std::string& file, const std::string& sql) {
  sqlite3* database = nullptr;
  REQUIRE(sqlite3_open_v2(file.c_str(), &database, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK);
  std::vector<std::string> rows;
  const auto add_row = [](void* rows, int, char** values, char**) {
    static_cast<std::vector<std::string>*>(rows)->emplace_back(values[0] ? values[0] : "NULL");
    return 0;
  };
  char* error = nullptr;
  const int code = sqlite3_exec(database, sql.c_str(), add_row, &rows, &error);
  CHECK_MESSAGE(code == SQLITE_OK, (error ? error : ""));
  sqlite3_free(error);
  sqlite3_close(database);
  return rows;
}

// Returns the first indented SELECT statement in docs/testing/simulation.md.
std::string documented_query() {
  std::istringstream doc(read_file(std::string(VORDB_SOURCE_DIR) + "/docs/testing/simulation.md"));
  std::string query;
  for (std::string line; std::getline(doc, line);) {
    if (line.find("    SELECT") != 0 && query.empty()) continue;
    query += line + "\n";
    if (line.contains(';')) break;
  }
  return query;
}

TEST_CASE("export: perfetto has one slice per event and matching flow begins and ends") {
  const RecordedRun recorded;
  const Json json = Json::parse(recorded.exported("perfetto"), nullptr, false);
  REQUIRE_FALSE(json.is_discarded());
  uint64_t slices = 0;
  std::map<uint64_t, double> begins, ends;
  std::map<uint64_t, double> slice_end;  // end of the last slice, by thread
  std::map<std::string, int> open_faults;
  std::map<uint64_t, std::pair<double, double>> last;  // last slice, by thread
  uint64_t lost = 0;
  for (const Json& event : json["traceEvents"]) {
    const std::string type = event["ph"];
    if (type == "X" && event["cat"] != "phase") {
      CHECK(event["args"]["number"] == ++slices);
      const double begin = event["ts"], length = event["dur"];
      CHECK(length > 0);
      double& free = slice_end[event["tid"].get<uint64_t>()];
      // Allow for floating-point rounding.
      CHECK(begin >= free - 0.0005);
      free = begin + length;
      last[event["tid"].get<uint64_t>()] = {begin, free};
    }
    if (type == "i" && event["cat"] == "lost") {
      // The viewer does not draw an instant event at the exact start of a slice.
      const auto [begin, end] = last[event["tid"].get<uint64_t>()];
      CHECK(event["ts"] > begin);
      CHECK(event["ts"] < end);
      ++lost;
    }
    if (type == "s") CHECK(begins.emplace(event["id"], event["ts"]).second);
    if (type == "f") CHECK(ends.emplace(event["id"], event["ts"]).second);
    if (type == "b") ++open_faults[event["id"]];
    if (type == "e") --open_faults[event["id"]];
  }
  CHECK(slices == recorded.run["events"]);
  CHECK(lost > 0);
  CHECK(begins.size() > 100);
  REQUIRE(begins.size() == ends.size());
  for (const auto& [id, begin] : begins) {
    REQUIRE(ends.contains(id));
    CHECK(begin <= ends[id]);
  }
  for (const auto& [id, open] : open_faults) CHECK(open == 0);
}

TEST_CASE("export: mermaid exports a range and rejects a run that is too long") {
  const RecordedRun recorded;
  const std::string diagram = recorded.exported("mermaid", "--from-event 100 --until 300");
  CHECK(diagram.find("sequenceDiagram\n    title three-node-crashes seed 3, events 100 to 300\n") ==
        0);
  CHECK(diagram.contains("    participant n2\n"));
  CHECK(diagram.contains("->>"));
  const std::string out = recorded.path("whole.mmd");
  const ProgramResult whole =
      run_command(kSim + "export " + recorded.file + " --as mermaid -o " + out);
  CHECK(whole.exit_status == kUsage);
  for (const char* advice : {"--from-event", "--until", "vordb-sim shrink"})
    CHECK(whole.err.contains(advice));
  CHECK(read_file(out).empty());
}

TEST_CASE("export: sqlite contains all events and messages and supports the documented query") {
  const RecordedRun recorded;
  recorded.exported("sqlite");
  const std::string file = recorded.path("sqlite.out");
  const auto number = [&](const std::string& sql) {
    return std::stoull(query_rows(file, sql).at(0));
  };
  CHECK(number("SELECT count(*) FROM events") == recorded.run["events"].get<uint64_t>());
  CHECK(number("SELECT count(*) FROM messages WHERE kind = 'message' AND result = 'arrived'") ==
        recorded.run["network"]["arrived"].get<uint64_t>());
  CHECK(query_rows(file, "PRAGMA foreign_key_check").empty());
  CHECK(query_rows(file, "PRAGMA integrity_check").at(0) == "ok");
  CHECK(query_rows(file,
                   "SELECT 1 FROM messages WHERE (arrived_event IS NULL) = (lost_event IS NULL)")
            .empty());
  CHECK(query_rows(file, "SELECT outcome FROM run").at(0) ==
        recorded.run["outcome"].get<std::string>());
  const std::string query = documented_query();
  REQUIRE_FALSE(query.empty());
  query_rows(file, query);
  // A second export replaces the whole file.
  recorded.exported("sqlite", "--from-event 100 --until 110");
  CHECK(number("SELECT count(*) FROM events") == 11);
  CHECK(read_file(file + ".partial").empty());
}

TEST_CASE("export: a run that diverges from its recording is exported with a warning") {
  const RecordedRun recorded;
  absl::StatusOr<sim::Recording> recording = sim::read_recording(read_file(recorded.file));
  REQUIRE(recording.ok());
  ++recording->end->events;
  std::ofstream(recorded.file, std::ios::binary) << write_recording(*recording);
  const std::string command =
      kSim + "export " + recorded.file + " --as perfetto -o " + recorded.path("run.json");
  const ProgramResult whole = run_command(command);
  CHECK(whole.exit_status == 0);
  CHECK(whole.err.contains("run.rec: all decisions match, but the run ends differently"));
  CHECK(whole.err.contains("; exporting the run as this build executes it\n"));
  // There is no warning for a range that ends before the divergence.
  const ProgramResult part = run_command(command + " --until 500");
  CHECK(part.exit_status == 0);
  CHECK(part.err.empty());
}

TEST_CASE("export: invalid arguments and files are usage errors") {
  const RecordedRun recorded;
  const std::string out = recorded.path("out");
  const auto check_rejected = [&](const std::string& arguments, const std::string& error) {
    const ProgramResult result = run_command(kSim + "export " + arguments);
    CHECK_MESSAGE(result.exit_status == kUsage, arguments);
    CHECK_MESSAGE(result.err.contains(error), result.err);
  };
  const std::string good = recorded.file + " --as perfetto -o " + out;
  check_rejected(recorded.file + " --as svg -o " + out,
                 "--as must be perfetto, mermaid or sqlite, not svg");
  check_rejected(recorded.file + " -o " + out, "--as is required");
  check_rejected(recorded.file + " --as perfetto", "--out is required");
  check_rejected(good + " --from-event 0", "--from-event expects an event number");
  check_rejected(good + " --until soon", "--until expects an event number");
  check_rejected(good + " --from-event 9 --until 8",
                 "--until expects an event number of at least 9, not 8");
  check_rejected(good + " --from-event 99999999", "the run ends before event 99999999");
  check_rejected("/nowhere/run.rec --as perfetto -o " + out, "/nowhere/run.rec: cannot be read");
  check_rejected(kScenario + " --as perfetto -o " + out, "not a recording");
  check_rejected(recorded.file + " --as perfetto -o /nowhere/out",
                 "/nowhere/out: cannot be written");
  check_rejected(recorded.file + " --as perfetto -o /dev/full", "could not be written completely");
  CHECK(read_file(out).empty());
}

}  // namespace
}  // namespace vordb::server::export_process_test
