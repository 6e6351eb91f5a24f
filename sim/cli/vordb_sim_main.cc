// vordb-sim: the deterministic simulator. Runs complete nodes in a simulated environment, with one
// seed or many, and reports violations.
//
//   vordb-sim run scenarios/one-node-crashes.json --seed 7 --trace run.txt
//   vordb-sim swarm scenarios/one-node-crashes.json --seeds 1..1000 --jobs 2
//   vordb-sim run scenarios/one-node-crashes.json --seed 7 --record run.rec
//   vordb-sim serve scenarios/examples/lost-site.json --redis-port 6379 --record run.rec
//   vordb-sim replay run.rec --from-event 2000 --until 2100 --verbose
//   vordb-sim shrink run.rec -o small.rec
//   vordb-sim debug small.rec
//   vordb-sim blame small.rec
//   vordb-sim export small.rec --as perfetto -o small.json
//   vordb-sim report small.rec -o small.html
//   vordb-sim promote small.rec -o scenarios/golden/cut.txt
//   vordb-sim explore write-read
//   vordb-sim settings
//
// Exit status: 0 pass, 1 violation, 2 invalid arguments or a run that could not be executed,
// 3 UNDER-TESTED (docs/testing/simulation.md).

#include "core/base/assert.h"
#include "server/common/version.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/replay/provenance.h"

int main(int argc, char** argv) {
  using namespace vordb::sim::cli;
  vordb::slow_assertions_enabled = true;
  vordb::sim::Provenance& provenance = vordb::sim::provenance();
  provenance = {vordb::server::version(), "vordb-sim"};
  for (int i = 1; i < argc; ++i) provenance.command += " " + shell_quote(argv[i]);
  CommandLine line("Run VorDB nodes in a deterministic simulation and check their behavior.");
  for (const auto add : {add_run, add_serve, add_swarm, add_replay, add_shrink, add_debug,
                         add_blame, add_export, add_report, add_promote, add_explore, add_settings})
    add(line);
  return line.run(argc, argv);
}
