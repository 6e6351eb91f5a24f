#!/usr/bin/env python3
"""Runs the five verification layers and all mutants at one commit, and writes docs/testing/results.md.

Each part saves its result in build/verify/COMMIT, so an interrupted run resumes. COMMIT is the last one that
changed more than Markdown files, mutants or this script. The exit status is 0 if all parts have passed, 1 if one has
failed, 2 for an error, and 3 if --minutes has expired.
"""

import argparse
import collections
import json
import os
import pathlib
import subprocess
import sys
import time
import xml.etree.ElementTree as xml

from mutant_catalog import load_mutants

ROOT = pathlib.Path(__file__).resolve().parent.parent
BIN = ROOT / "build/release/bin"
PAGE = "docs/testing/results.md"
LONG_RUN_MINUTES = 14
MUTANT_CHECKS = {"proofs": "proofs", "explore": "model checking", "walks": "model checking", "scenario": "simulation",
                 "histories": "simulation", "properties_test": "property-based tests"}


def run(*argv, **options):
    return subprocess.run([str(word) for word in argv], cwd=ROOT, check=False, text=True, stdout=subprocess.PIPE, **options)


def stop(status, message):
    print(f"verify: {message}", file=sys.stderr)
    sys.exit(status)


class Verification:
    def __init__(self, options):
        self.options, self.deadline = options, time.monotonic() + 60 * options.minutes
        self.commit = run("git", "log", "-1", "--format=%H", "--", ".", ":!*.md", ":!scenarios/mutants", ":!scripts/verify.py").stdout[:8]
        self.first_seed = int(self.commit, 16) if options.first_seed is None else options.first_seed
        self.directory = ROOT / "build/verify" / self.commit
        self.directory.mkdir(parents=True, exist_ok=True)
        self.failures = []

    def minutes_left(self):
        if time.monotonic() >= self.deadline:
            stop(3, "the time limit has expired; run the same command again to resume")
        return (self.deadline - time.monotonic()) / 60

    def part(self, name, command, result_file=None, passing=(0,)):
        """Returns the saved output of the command, or of `result_file`. Runs the command if there is none."""
        path = self.directory / f"{name}.json"
        saved = json.loads(path.read_text()) if path.exists() else {}
        if saved.get("command") != (words := [str(word) for word in command]):
            self.minutes_left()
            print(f"verify: {name}", flush=True)
            result = run(*words)
            text = result_file.read_text() if result_file else result.stdout
            if not text.startswith(("{", "[", "<")):
                stop(2, f"{' '.join(words)} has exited with {result.returncode} and no result")
            saved = {"command": words, "status": result.returncode, "output": text}
            path.write_text(json.dumps(saved))
        if saved["status"] not in passing:
            self.failures.append(f"`{name}` exited with status {saved['status']}")
            print(f"verify: FAILED: {self.failures[-1]}; see {path}", flush=True)
        return saved["output"]

    def proofs(self):
        laws = json.loads(self.part("proofs", [BIN / "vordb-proofs", "--all", "--json"]))
        return f"{sum(law['holds'] for law in laws)} of {len(laws)} laws hold, in {sum(law['cases'] for law in laws):,} symbolic cases."

    def models(self):
        names = [line.split()[0] for line in run(BIN / "vordb-sim", "explore", "--list").stdout.splitlines()]
        results = [json.loads(self.part(f"model-{name}", [BIN / "vordb-sim", "explore", name, "--states", self.options.states,
                                                          "--allow-partial", "--json", "--jobs", self.options.jobs], passing=(0, 3)))
                   for name in names if name != "canary"]
        complete = sum(result["complete"] for result in results)
        return (f"{sum(result['outcome'] == 'VIOLATION' for result in results)} violations in {len(results)} models and "
                f"{sum(result['states'] for result in results):,} states. {complete} searches were complete, and "
                f"{len(results) - complete} ended at the limit of {self.options.states:,} states. These ended before they had "
                f"tried every kind of step and check: {quoted(result['model'] for result in results if result['untested'])}.")

    def properties(self):
        junit = self.directory / "properties.xml"
        suite = xml.fromstring(self.part("properties", [
            "env", f"VORDB_PROPERTY_CASES={self.options.cases}", f"VORDB_PROPERTY_SEED={self.first_seed}", "ctest", "--test-dir",
            "build/release", "-j", self.options.jobs, "--timeout", 3600, "-L", "^properties$", "-LE", "^long$",
            "--output-junit", junit], junit))
        return (f"{int(suite.get('tests')) - int(suite.get('failures'))} of {suite.get('tests')} test cases passed, "
                f"with {self.options.cases:,} inputs for each property.")

    def swarms(self):
        def swarm(name, scenario, first, count, *settings):
            return json.loads(self.part(name, [BIN / "vordb-sim", "swarm", scenario, "--seeds", f"{first}..{first + count - 1}",
                                               *(word for setting in settings for word in ("--set", setting)),
                                               "--jobs", self.options.jobs, "--keep", self.directory / "failures", "--json"]))

        files = [path.relative_to(ROOT) for path in sorted(ROOT.glob("scenarios/*.json")) if path.stem != "schema"]
        files += [path.relative_to(ROOT) for path in sorted(ROOT.glob("scenarios/examples/*.json"))
                  if "timeline" in json.loads(path.read_text())]
        return ([swarm(f"random-{offset}", "--random", self.first_seed + offset, min(250, self.options.seeds - offset))
                 for offset in range(0, self.options.seeds, 250)],
                [swarm(f"scenario-{path.stem}", path, self.first_seed, self.options.scenario_seeds) for path in files],
                # Idempotency keys expire after ten minutes, which no scenario file reaches.
                swarm("long", "scenarios/three-node-crashes.json", self.first_seed, self.options.scenario_seeds,
                      f"duration_ms={60_000 * LONG_RUN_MINUTES}", "clients.count=2", "clients.max_think_us=500000",
                      "faults.fault_points_per_million=500000", "minimum={}"))

    def mutants(self):
        """Returns the first killing check of each mutant, or None for a survivor."""
        # These results stay valid until a source file or a mutant changes.
        path = self.directory.parent / "mutants.json"
        status = subprocess.call([str(word) for word in (
            ROOT / "scripts/mutants.py", "-o", path, "--jobs", self.options.jobs, "--seconds", self.options.mutant_seconds,
            "--minutes", self.minutes_left())])
        results = json.loads(path.read_text())["mutants"] if path.exists() else {}
        if len(results) < len(load_mutants()):
            self.minutes_left()
            stop(2, f"scripts/mutants.py has exited with {status} before it had run all mutants")
        killers = {name: next((check.split()[0] for check, verdict in result["checks"].items() if verdict[0] == "killed"), None)
                   for name, result in results.items()}
        self.failures += [f"the mutant `{name}` was not killed" for name, killer in killers.items() if not killer]
        return killers


def total(swarms, table, field=None):
    counts = collections.Counter()
    for swarm in swarms:
        counts.update({name: row[field] if field else row for name, row in swarm[table].items()})
    return counts


def quoted(names):
    return ", ".join(f"`{name}`" for name in sorted(names)) or "none"


def make_page(verification):
    proofs, models, properties = verification.proofs(), verification.models(), verification.properties()
    drawn, shipped, long = verification.swarms()
    killers = verification.mutants()
    swarms = drawn + shipped + [long]
    runs = [seed for swarm in swarms for seed in swarm["seeds"]]
    evaluated, excused = total(swarms, "properties", "evaluated"), total(swarms, "properties", "excused")
    messages = collections.Counter()
    for swarm in swarms:
        messages.update({(name, state): count for name, states in swarm["messages"].items() for state, count in states.items()})
    layers = collections.Counter(MUTANT_CHECKS.get(killer, "unit tests") for killer in killers.values() if killer)
    shares = sorted(((100 * excused[name] / (evaluated[name] + excused[name]), name) for name in +excused), reverse=True)
    rows = "\n".join(f"| `{name}` | {evaluated[name]:,} | {share:.0f}% |" for share, name in shares if share >= 1)
    repeated = "" if verification.options.first_seed is None else (
        "\nThe seeds repeat an earlier run, after the fixes for its failures. New seeds may therefore fail more often.\n")
    return f"""# Verification results

`make verify` wrote this page for the code of commit `{verification.commit}`. All layers run the production code. [CI](ci.md) repeats parts
of them for every commit, with fixed seeds. Failures: {'; '.join(verification.failures) or 'none'}.
{repeated}
| Layer | Result |
|---|---|
| [Proofs](model-checking.md#proofs) | {proofs} |
| [Model checking](model-checking.md#model-checking) | {models} |
| [Property-based tests](overview.md#methods) | {properties} |
| [Deterministic simulation](simulation.md) | {sum(seed['outcome'] == 'VIOLATION' for seed in runs)} violations in \
{sum(swarm['runs'] for swarm in drawn):,} drawn scenarios, {sum(swarm['runs'] for swarm in shipped):,} runs of {len(shipped)} scenario \
files, and {long['runs']} runs of {LONG_RUN_MINUTES} minutes, from seed {verification.first_seed}. They had {sum(swarm['events'] for swarm in swarms):,} events in \
{sum(swarm['simulated_us'] for swarm in swarms) / 3.6e9:.1f} simulated hours. |
| [Run-time checks](../internals/architecture.md#input-validation-and-authentication) | These runs checked {sum(messages.values()):,} \
peer messages against the state of their receiver, in {len(messages)} combinations of message type and state. |
| [Mutation testing](mutants.md) | {sum(layers.values())} of {len(killers)} mutants were killed: \
{', '.join(f'{count} by {layer}' for layer, count in layers.most_common())}. Survivors: {quoted(name for name in killers if not killers[name])}. |

A proof holds for all numeric values, but only for the few writes that its law states. A complete search covers all
states within the bounds of its model. The other results are samples. No layer proves liveness over unbounded time, and
the [fault model](fault-model.md) lists the faults that are not simulated.

## Gaps in the simulations

- Coverage marks that no run reached: {quoted(name for name, count in total(swarms, 'marks').items() if not count)}.
- Fault points that never fired: {quoted(name for name, count in total(swarms, 'fault_points', 'fired').items() if not count)}.
- Properties that no run evaluated: {quoted(name for name, count in evaluated.items() if not count and name != 'canary')}.

A check is *excused* if the faults have exceeded the [budget](fault-model.md#fault-budget). These properties had at least 1% of such checks:

| Property | Evaluated | Excused |
|---|---:|---:|
{rows}
"""


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    option = parser.add_argument
    option("--minutes", type=float, default=float("inf"), help="start no further part after this time")
    option("--jobs", type=int, default=os.cpu_count(), help="run this many processes in parallel")
    option("--states", type=int, default=10_000, help="limit each model search")
    option("--cases", type=int, default=5000, help="test each property with this many inputs")
    option("--seeds", type=int, default=1000, help="run this many drawn scenarios")
    option("--first-seed", type=int, help="repeat the seeds of an earlier run, instead of deriving them from the commit")
    option("--scenario-seeds", type=int, default=10, help="run each scenario file with this many seeds")
    option("--mutant-seconds", type=int, default=300, help="limit each search for a seed that kills a mutant")
    options = parser.parse_args()
    if changes := run("git", "status", "--porcelain", "--", ".", f":!{PAGE}").stdout:
        stop(2, f"the results must describe one commit; commit or revert these changes:\n{changes}")
    verification = Verification(options)
    (ROOT / PAGE).write_text(make_page(verification))
    print(f"verify: wrote {PAGE}; failures: {'; '.join(verification.failures) or 'none'}")
    return 1 if verification.failures else 0


if __name__ == "__main__":
    sys.exit(main())
