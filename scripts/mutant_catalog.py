"""Reads the mutants in scenarios/mutants. docs/testing/mutants.md describes their format."""

import dataclasses
import os
import pathlib
import re
import tomllib
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
CATALOG = ROOT / "scenarios/mutants"
# In order of cost.
CHECK_KINDS = ("core_test", "sim_test", "properties_test", "proofs", "explore", "walks", "histories", "scenario")


class InvalidMutant(Exception):
    """A mutant is malformed, or does not match the sources."""


@dataclasses.dataclass(frozen=True)
class Edit:
    file: str  # relative to the checkout
    old: str
    new: str


@dataclasses.dataclass(frozen=True)
class Mutant:
    name: str
    checks: list[tuple[str, str]]  # the kind and its arguments, cheapest first
    properties: list[str]
    edits: list[Edit]

    @property
    def files(self) -> set[str]:
        return {edit.file for edit in self.edits}

    def mutated_sources(self, root: pathlib.Path) -> dict[str, str]:
        """Returns the new contents of each edited file of the tree at `root`."""
        sources = {}
        for file in self.files:
            if not (root / file).is_file():
                raise InvalidMutant(f"{self.name}: {file} does not exist; update `file`")
            sources[file] = (root / file).read_text()
        for edit in self.edits:
            # Any whitespace matches, so that reformatting the code does not break a mutant.
            parts = re.split(r"\s+".join(map(re.escape, edit.old.split())), sources[edit.file])
            if len(parts) != 2:
                raise InvalidMutant(f"{self.name}: {edit.old!r} occurs {len(parts) - 1} times in {edit.file}; "
                                    "change `old` so that it occurs once")
            sources[edit.file] = edit.new.join(parts)
        return sources


def check_keys(name: str, table: dict[str, Any], required: set[str], optional: set[str]) -> None:
    if missing := required - table.keys():
        raise InvalidMutant(f"{name}: add the keys {sorted(missing)}")
    if unknown := table.keys() - required - optional:
        raise InvalidMutant(f"{name}: unknown keys {sorted(unknown)}; the keys are {sorted(required | optional)}")


def parse_mutant(name: str, table: dict[str, Any], directory: pathlib.Path) -> Mutant:
    edit_keys = {"file", "old", "new"}
    check_keys(name, table, {"rule", "checks"} | edit_keys, {"properties", "also"})
    further_edits = table.get("also", [])
    for edit in further_edits:
        check_keys(name, edit, edit_keys, set())
    checks = [check.partition(" ")[::2] for check in table["checks"]]
    if not checks or any(kind not in CHECK_KINDS or not arguments for kind, arguments in checks):
        raise InvalidMutant(f"{name}: invalid checks {table['checks']!r}; list at least one \"KIND ARGUMENTS\", "
                            f"where KIND is one of {', '.join(CHECK_KINDS)}")
    properties = table.get("properties", [])
    if any(kind == "scenario" for kind, _ in checks) != bool(properties):
        raise InvalidMutant(f"{name}: use `properties` and a scenario check together")
    edits = [Edit(os.path.normpath(directory / edit["file"]), edit["old"], edit["new"])
             for edit in (table, *further_edits)]
    return Mutant(name, sorted(checks, key=lambda check: CHECK_KINDS.index(check[0])), properties, edits)


def load_mutants() -> dict[str, Mutant]:
    """Returns all mutants by name."""
    mutants: dict[str, Mutant] = {}
    for path in sorted(CATALOG.rglob("*.toml")):
        try:
            for name, table in tomllib.loads(path.read_text(encoding="utf-8-sig")).items():
                if name in mutants:
                    raise InvalidMutant(f"{name}: another file has a mutant of this name; rename one")
                mutants[name] = parse_mutant(name, table, path.relative_to(CATALOG).with_suffix(""))
        except (tomllib.TOMLDecodeError, InvalidMutant) as error:
            raise InvalidMutant(f"{path.relative_to(ROOT)}: {error}") from error
    return mutants
