#!/usr/bin/env python3
"""Builds each mutant of scenarios/mutants and runs the checks that must kill it.

docs/testing/mutants.md describes their format, the verdicts and the exit codes.
"""

import argparse
import concurrent.futures
import fcntl
import hashlib
import json
import pathlib
import re
import shlex
import shutil
import statistics
import subprocess
import sys
import threading
import time

from mutant_catalog import ROOT, InvalidMutant, load_mutants

WORK = ROOT / "build/mutants"
COPY = WORK / "source"
BUILD = COPY / "build/mutants"
HISTORIES_FILTER = "histories of three owners: long run *"
MAX_HISTORIES = 20_000
MAX_MEDIAN_SEEDS = 100
MAX_OTHER_VIOLATIONS = 20
CHECK_TIMEOUT_SECONDS = 1800


class Inconclusive(Exception):
    """A mutant does not build, or a check has failed for another reason."""


def run(*argv, cwd=ROOT, timeout=None):
    return subprocess.run([str(word) for word in argv], cwd=cwd, timeout=timeout, check=False,
                          capture_output=True, text=True, errors="replace")


def require(*argv, cwd=ROOT):
    result = run(*argv, cwd=cwd)
    if result.returncode != 0:
        lines = (result.stdout + result.stderr).splitlines()
        raise Inconclusive(next((line for line in lines if "error" in line), f"{argv[0]} failed"))
    return result.stdout


def command_of(kind, text, jobs, history=None):
    """Returns the environment, the program and the arguments of any check but a scenario."""
    if kind == "proofs":
        return [], "vordb-proofs", [text]
    if kind == "explore":
        return [], "vordb-sim", ["explore", text, "--jobs", jobs]
    if kind == "walks":
        model, count = text.split()
        return ["VORDB_WALK=1", f"VORDB_WALKS={count}"], "sim_test", [f"--test-case=* {model}:*"]
    if kind == "histories":
        return ([f"VORDB_HISTORY_PROFILE={text}", f"VORDB_HISTORY_SEED={history or 1}",
                 f"VORDB_HISTORIES={1 if history else MAX_HISTORIES}"], "sim_test", [f"--test-case={HISTORIES_FILTER}"])
    return [], kind, [f"--test-case={text}"]


def find_unknown_name(mutant, kind, text, bin_dir):
    """Returns a name in the check that the programs or the sources do not know, or None."""
    def is_defined(name, directory):
        return any(f'"{name}"' in path.read_text() for path in (ROOT / directory).glob("*.cc"))

    name = text.split()[0]
    if kind == "scenario":
        if name != "random" and not (ROOT / f"scenarios/{name}.json").exists():
            return name
        return next((p for p in mutant.properties if p != "abort" and not is_defined(p, "sim/checkers")), None)
    if kind == "proofs":
        return None if f"\n{name} " in "\n" + require(bin_dir / "vordb-proofs", "--list") else name
    if kind in ("explore", "histories"):
        return None if is_defined(name, f"sim/{kind}") else name
    _, program, arguments = command_of(kind, text, 1)
    return text if require(bin_dir / program, "--count", "--no-skip", *arguments).endswith(": 0\n") else None


def find_problems(mutant, bin_dir):
    try:
        mutant.mutated_sources(ROOT)
    except InvalidMutant as error:
        yield str(error)
    for check in mutant.checks if bin_dir else []:
        if name := find_unknown_name(mutant, *check, bin_dir):
            yield f"{mutant.name}: unknown name \"{name}\""


def write_sources(root, sources):
    for name, text in sources.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


class Runner:
    """Builds the unmodified programs in a copy of the source tree, and links mutants from their objects."""

    def __init__(self, options, check_jobs):
        self.options, self.check_jobs, self.recipes, self.build_lock = options, check_jobs, {}, threading.Lock()
        names = set(require("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"))
        digest = hashlib.sha256()
        for name in sorted(name for name in names if (ROOT / name).is_file()):
            contents = self.copy_source(name)
            if re.search(r"\.(cc|h|proto|cmake|json)$|^CMake", name):
                digest.update(name.encode() + contents)
        self.source_hash = digest.hexdigest()
        for directory in (path for path in COPY.iterdir() if path.name != "build"):
            for path in directory.rglob("*"):
                if path.is_file() and not (ROOT / path.relative_to(COPY)).exists():
                    path.unlink()
        # Each mutant then recompiles only its own files.
        mutated = {name for mutant in load_mutants().values() for name in mutant.files}
        require("cmake", "--preset", "mutants", f"-DVORDB_UNITY_EXCLUDE={';'.join(sorted(mutated))}", cwd=COPY)

    @staticmethod
    def copy_source(name):
        """Unchanged files keep their modification times and are not recompiled."""
        contents, target = (ROOT / name).read_bytes(), COPY / name
        if not target.exists() or target.read_bytes() != contents:
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, target)
        return contents

    def build_baseline(self, program):
        """Returns the program's link command, and the compile command and input files of each of its objects."""
        with self.build_lock:
            if program not in self.recipes:
                require("ninja", "-C", BUILD, "-j", self.options.jobs, program)
                commands = {words[words.index("-o") + 1]: words
                            for line in require("ninja", "-t", "commands", program, cwd=BUILD).splitlines()
                            for words in map(shlex.split, line.split(" && ")) if "-o" in words}
                link = commands[f"bin/{program}"]
                libraries = [word for word in link if word.endswith(".a") and not word.startswith("/")]
                members = require("ninja", "-t", "inputs", *libraries, cwd=BUILD).split() if libraries else []
                objects = [name for name in members + link if name.endswith(".o")]
                # ninja prints a paragraph for each object: its name, a colon, and its input files.
                inputs = {paragraph.partition(":")[0]: set(paragraph.split())
                          for paragraph in require("ninja", "-t", "deps", *objects, cwd=BUILD).split("\n\n")}
                self.recipes[program] = link, {name: (commands[name], inputs[name]) for name in objects}
            return self.recipes[program]

    def build(self, mutant, program):
        """Returns the mutated and the unmodified program. The former lasts until this thread's next call.

        The compiler sees the edited files through an overlay, so that several threads can share one build.
        """
        link, objects = self.build_baseline(program)
        work = WORK / threading.current_thread().name
        shutil.rmtree(work, ignore_errors=True)
        write_sources(work, mutant.mutated_sources(COPY))
        (work / "overlay.json").write_text(json.dumps({"version": 0, "roots": [
            {"type": "file", "name": str(COPY / name), "external-contents": str(work / name)} for name in mutant.files]}))
        flags = ["-ivfsoverlay", work / "overlay.json", "-MF", work / "unused.d"]
        if program != "vordb-sim":  # the optimizer would take longer than the test
            flags += ["-O0", "-Xclang", "-fno-validate-pch"]
        edited, mutated = {str(COPY / name) for name in mutant.files}, []
        for name, (command, inputs) in objects.items():
            if inputs & edited:
                mutated.append(work / f"{len(mutated)}.o")
                require("env", "CCACHE_DISABLE=1", *(mutated[-1] if word == name else word for word in command), *flags, cwd=BUILD)
                link = [word for word in link if word != name]
        if not mutated:
            raise Inconclusive(f"{program} contains no file that the mutant changes")
        # The linker takes no object from a library if an earlier one has its symbols.
        require(link[0], *mutated, *link[1:], "-o", work / program, cwd=BUILD)
        return work / program, BUILD / "bin" / program

    def run_check(self, mutant, kind, text):
        """Returns the verdict, a description, and the number of seeds that a kill has needed."""
        if kind == "scenario":
            return self.search_seeds(mutant, *text.split())
        environment, program, arguments = command_of(kind, text, self.check_jobs)
        mutated, baseline = self.build(mutant, program)
        result = run("env", *environment, mutated, *arguments, timeout=CHECK_TIMEOUT_SECONDS)
        if result.returncode == 0:
            return "survived", "passes with the mutant", 0
        if result.returncode > 1:
            raise Inconclusive(f"exit code {result.returncode}: {result.stderr[:200]}")
        history = re.search(r" seed := (\d+)", result.stdout) if kind == "histories" else None
        environment, _, arguments = command_of(kind, text, self.check_jobs, history and history[1])
        if run("env", *environment, baseline, *arguments, timeout=CHECK_TIMEOUT_SECONDS).returncode != 0:
            raise Inconclusive("the check also fails without the mutant")
        return "killed", f"seed {history[1]}" if history else "fails", 0

    def search_seeds(self, mutant, name, *settings):
        mutated, baseline = self.build(mutant, "vordb-sim")
        scenario = ["--random" if name == "random" else f"scenarios/{name}.json"]
        scenario += [word for setting in settings for word in ("--set", setting)]
        deadline = time.monotonic() + self.options.seconds
        first, batch, others = self.options.first_seed, self.check_jobs, []
        while len(others) < MAX_OTHER_VIOLATIONS and time.monotonic() < deadline:
            result = run(mutated, "swarm", *scenario, "--seeds", f"{first}..{first + batch - 1}",
                         "--jobs", self.check_jobs, "--keep", "", "--json", timeout=CHECK_TIMEOUT_SECONDS)
            if not result.stdout.startswith("{"):
                raise Inconclusive(f"exit code {result.returncode}: {result.stderr[:200]}")
            for seed in (seed for seed in json.loads(result.stdout)["seeds"] if seed["outcome"] == "VIOLATION"):
                violated = seed["reason"].split(":")[0]
                violated = "abort" if "signal" in violated else violated
                if violated not in mutant.properties:
                    others.append(violated)
                elif run(baseline, "run", *scenario, "--seed", seed["seed"]).returncode not in (0, 3):
                    raise Inconclusive(f"seed {seed['seed']} also fails without the mutant")
                else:
                    return "killed", f"{violated}, seed {seed['seed']}", seed["seed"] - self.options.first_seed + 1
            first, batch = first + batch, min(2 * batch, 4 * self.check_jobs)  # most mutants fail within a few seeds
        instead = f"; violated instead: {', '.join(sorted(set(others)))}" if others else ""
        return "survived", f"no violation in the seeds {self.options.first_seed}..{first - 1}{instead}", 0

    def run_mutant(self, mutant, results):
        """Adds the missing verdicts to `results`, which has those of an earlier run."""
        for kind, text in mutant.checks:
            label = f"{kind} {text}"
            if results.get(label, ["error"])[0] == "error":
                try:
                    results[label] = self.run_check(mutant, kind, text)
                except (Inconclusive, InvalidMutant, subprocess.TimeoutExpired) as error:
                    results[label] = "error", str(error), 0
            print(f"{results[label][0]:8}  {mutant.name}: {label[:60]}: {results[label][1]}", flush=True)
            if results[label][0] == "error" or (results[label][0] == "killed" and not self.options.all_checks):
                return


def run_mutants(mutants, options):
    COPY.mkdir(parents=True, exist_ok=True)
    lock = open(WORK / "lock", "w", encoding="ascii")
    fcntl.flock(lock, fcntl.LOCK_EX)
    runner, started, verdicts = Runner(options, max(1, options.jobs // len(mutants))), time.monotonic(), []
    options.out.parent.mkdir(parents=True, exist_ok=True)
    saved = json.loads(options.out.read_text()) if options.out.exists() else {}
    if saved.get("source_hash") != runner.source_hash:
        saved = {"source_hash": runner.source_hash, "mutants": {}}
    remaining, earlier = len(mutants), {} if options.rerun else dict(saved["mutants"])

    def run_in_time(mutant):
        if time.monotonic() - started > 60 * options.minutes:
            return None
        result, digest = earlier.get(mutant.name, {}), hashlib.sha256(repr(mutant).encode()).hexdigest()
        checks = dict(result["checks"]) if result.get("hash") == digest else {}
        runner.run_mutant(mutant, checks)
        return {"hash": digest, "checks": checks}

    with concurrent.futures.ThreadPoolExecutor(options.jobs, "worker") as pool:
        for mutant, result in zip(mutants, pool.map(run_in_time, mutants)):
            if result:
                saved["mutants"][mutant.name] = result
                options.out.write_text(json.dumps(saved, indent=1) + "\n")
                verdicts += result["checks"].values()
                remaining -= 1
    counts = {name: sum(verdict[0] == name for verdict in verdicts) for name in ("killed", "survived", "error")}
    median = statistics.median([verdict[2] for verdict in verdicts if verdict[2]] or [0])
    print(f"Checks: {counts['killed']} killed, {counts['survived']} survived, {counts['error']} errors. "
          f"Median seeds per kill: {median}. Mutants not run: {remaining}.")
    is_slow = not options.names and not remaining and median > MAX_MEDIAN_SEEDS
    return 2 if counts["error"] else 1 if counts["survived"] or is_slow else 3 if remaining else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    option = parser.add_argument
    option("names", nargs="*", help="select mutants by name (default: all)")
    option("--all-checks", action="store_true", help="run every check instead of stopping at the first kill")
    option("--rerun", action="store_true", help="discard the saved results of the selected mutants")
    option("-o", "--out", type=pathlib.Path, default=WORK / "results.json", help="save the results here, and resume")
    option("--jobs", type=int, default=2, help="run this many processes in parallel (default: 2)")
    option("--minutes", type=float, default=float("inf"), help="start no further mutant after this time")
    option("--seconds", type=float, default=300, help="limit each scenario search (default: 300)")
    option("--first-seed", type=int, help="start scenario searches here (default: derived from the commit)")
    option("--check", action="store_true", help="check only that the mutants match the sources")
    option("--bin-dir", type=pathlib.Path, help="with --check, also look up the named checks in these programs")
    option("--apply", action="store_true", help="only edit the working tree as the named mutants do")
    options = parser.parse_args()
    catalog = load_mutants()
    for name in set(options.names) - set(catalog):
        parser.error(f"unknown mutant \"{name}\"; use the name of a table in scenarios/mutants")
    mutants = [catalog[name] for name in options.names or catalog]
    if options.check:
        problems = [problem for mutant in mutants for problem in find_problems(mutant, options.bin_dir)]
        print("\n".join(problems + [f"{len(problems)} problems in {len(mutants)} mutants"]))
        return 2 if problems else 0
    if options.apply:
        if not options.names:
            parser.error("--apply needs the name of a mutant")
        for mutant in mutants:
            write_sources(ROOT, mutant.mutated_sources(ROOT))
        return 0
    if options.first_seed is None:
        options.first_seed = int(require("git", "rev-parse", "HEAD")[:8], 16)
    return run_mutants(mutants, options)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Inconclusive, InvalidMutant) as failure:
        print(f"mutants: {failure}", file=sys.stderr)
        sys.exit(2)
