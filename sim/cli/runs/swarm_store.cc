#include "sim/cli/runs/swarm_store.h"

#include <sqlite3.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/export/sqlite_statement.h"
#include "sim/machine/trace.h"
#include "sim/random/pluralize.h"

namespace vordb::sim::cli {

namespace {

constexpr int kFormat = 1;
constexpr int kBusyMs = 30'000;

// Unsigned 64-bit numbers are stored as text, because SQLite integers are signed.
constexpr const char* kSchema = R"sql(
CREATE TABLE swarms(
  id INTEGER PRIMARY KEY, scenario_digest TEXT NOT NULL, program_digest TEXT NOT NULL,
  name TEXT NOT NULL, scenario TEXT NOT NULL, real_ms INTEGER NOT NULL DEFAULT 0,
  UNIQUE(scenario_digest, program_digest));
CREATE TABLE runs(
  swarm INTEGER NOT NULL REFERENCES swarms, seed TEXT NOT NULL, outcome TEXT NOT NULL, hash TEXT,
  events INTEGER, ms INTEGER, signature TEXT, line TEXT NOT NULL, PRIMARY KEY(swarm, seed));
CREATE INDEX runs_signature ON runs(signature) WHERE signature IS NOT NULL;
PRAGMA user_version=1;
)sql";

std::string hex(uint64_t digest) { return absl::StrFormat("%016x", digest); }

// Hashes the running executable, so that results of different builds are kept apart.
std::string binary_digest() {
  std::ifstream file("/proc/self/exe", std::ios::binary);
  std::string chunk(1 << 20, '\0'), digest;
  while (file.read(chunk.data(), std::streamsize(chunk.size())) || file.gcount() > 0) {
    digest += chunk.substr(0, size_t(file.gcount()));
    digest = hex(digest_of(digest));
  }
  return digest;
}

}  // namespace

void SwarmStore::DatabaseCloser::operator()(sqlite3* database) const { sqlite3_close(database); }
SwarmStore::SwarmStore(SwarmStore&&) noexcept = default;
SwarmStore& SwarmStore::operator=(SwarmStore&&) noexcept = default;
SwarmStore::~SwarmStore() = default;

absl::Status SwarmStore::sqlite_error() const {
  return absl::UnavailableError(absl::StrCat(file_, ": ", sqlite3_errmsg(database_.get())));
}

absl::StatusOr<SwarmStore> SwarmStore::open(const std::string& file) {
  SwarmStore state(file);
  state.binary_digest_ = binary_digest();
  sqlite3* opened = nullptr;
  const int code = sqlite3_open(file.c_str(), &opened);
  state.database_.reset(opened);
  if (code != SQLITE_OK) return state.sqlite_error();
  sqlite3_busy_timeout(opened, kBusyMs);
  if (!sim::execute(opened, "PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; BEGIN IMMEDIATE"))
    return state.sqlite_error();
  uint64_t format = 0, tables = 0;
  {
    SqliteStatement version_query(opened, "PRAGMA user_version");
    if (version_query.next()) format = version_query.number_at(0);
    SqliteStatement table_query(opened, "SELECT count(*) FROM sqlite_master");
    if (table_query.next()) tables = table_query.number_at(0);
  }
  if (format != kFormat && tables > 0)
    return absl::InvalidArgumentError(
        absl::StrCat(file, ": not a swarm state file of this vordb-sim version; use another file"));
  if (format != kFormat && !sim::execute(opened, kSchema)) return state.sqlite_error();
  if (!sim::execute(opened, "COMMIT")) return state.sqlite_error();
  return state;
}

absl::Status SwarmStore::begin_swarm(const Scenario& scenario, std::string& warning) {
  const std::string digest = hex(digest_of(scenario.text));
  SqliteStatement insert(
      database_.get(),
      "INSERT OR IGNORE INTO swarms(scenario_digest, program_digest, name, scenario) "
      "VALUES(?,?,?,?)");
  insert.bind_text(digest)
      .bind_text(binary_digest_)
      .bind_text(scenario.name)
      .bind_text(scenario.text)
      .write();
  SqliteStatement current(database_.get(),
                          "SELECT id FROM swarms WHERE scenario_digest=? AND program_digest=?");
  current.bind_text(digest).bind_text(binary_digest_);
  if (!insert.ok() || !current.next()) return sqlite_error();
  swarm_id_ = current.number_at(0);
  SqliteStatement others(database_.get(),
                         "SELECT scenario_digest<>?, count(*) FROM swarms JOIN runs ON "
                         "swarm=id WHERE name=? AND id<>? GROUP BY 1 ORDER BY 1");
  others.bind_text(digest).bind_text(scenario.name).bind_number(swarm_id_);
  warning.clear();
  while (others.next())
    absl::StrAppend(&warning, warning.empty() ? "" : " and ", pluralize(others.number_at(1), "run"),
                    " ",
                    others.number_at(0) != 0 ? "with a different scenario or settings"
                                             : "from a different vordb-sim build");
  if (!warning.empty())
    warning = absl::StrCat(file_, " holds ", warning, " for ", scenario.name,
                           "; these runs stay in the file, but are not counted");
  return others.ok() ? absl::OkStatus() : sqlite_error();
}

absl::Status SwarmStore::load(const SeedPlan& seeds, SwarmResult& swarm) {
  SqliteStatement rows(database_.get(), "SELECT seed, line FROM runs WHERE swarm=?");
  rows.bind_number(swarm_id_);
  while (rows.next()) {
    if (!seeds.contains(std::stoull(rows.text_at(0)))) continue;
    if (absl::Status added = add_run(rows.text_at(1), swarm); !added.ok()) return added;
  }
  SqliteStatement time(database_.get(), "SELECT real_ms FROM swarms WHERE id=?");
  time.bind_number(swarm_id_);
  if (time.next()) swarm.real_ms = time.number_at(0);
  return rows.ok() && time.ok() ? absl::OkStatus() : sqlite_error();
}

absl::Status SwarmStore::store(std::string_view line) {
  const nlohmann::json json = nlohmann::json::parse(line);
  SqliteStatement row(database_.get(), "INSERT OR REPLACE INTO runs VALUES(?,?,?,?,?,?,?,?)");
  row.bind_number(swarm_id_).bind_text(absl::StrCat(json["seed"].get<uint64_t>()));
  row.bind_text(json["outcome"].get<std::string>());
  const bool aborted = json.contains("aborted");
  aborted ? row.bind_null() : row.bind_text(json["hash"].get<std::string>());
  aborted ? row.bind_null() : row.bind_number(json["events"].get<uint64_t>());
  aborted ? row.bind_null() : row.bind_number(json["real_ms"].get<uint64_t>());
  const nlohmann::json& violations = json["violations"];
  violations.empty() ? row.bind_null()
                     : row.bind_text(violations[0]["signature"].get<std::string>());
  row.bind_text(line).write();
  return row.ok() ? absl::OkStatus() : sqlite_error();
}

absl::Status SwarmStore::end_swarm(uint64_t real_ms) {
  SqliteStatement row(database_.get(), "UPDATE swarms SET real_ms=? WHERE id=?");
  row.bind_number(real_ms).bind_number(swarm_id_).write();
  return row.ok() ? absl::OkStatus() : sqlite_error();
}

}  // namespace vordb::sim::cli
