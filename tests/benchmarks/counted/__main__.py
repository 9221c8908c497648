"""Compare the counted costs of the working tree with those of the last release."""

import argparse
import shutil
import sys
from collections.abc import Sequence
from fnmatch import filter as matching
from pathlib import Path

from tests.benchmarks.counted import table
from tests.benchmarks.counted.limits import Comparison, Limits
from tests.benchmarks.counted.process import Counts, Mode, Process, ScenarioError
from tests.benchmarks.counted.scenarios import SESSIONS, Session
from tests.support.compare.expected import LAST_RELEASE
from tests.tools.ktui_at import Commit, UnavailableCommitError


def count(session: Session, wanted: set[str], python: Path, modes: Sequence[Mode]) -> dict[str, Counts]:
    """Run a session up to its last wanted scenario, so that a count does not depend on the selection."""
    counts: dict[str, Counts] = {name: {} for name in session.scenarios}
    for mode in modes:
        names = list(session.scenarios)[: session.with_instructions if mode == "instructions" else None]
        while names and names[-1] not in wanted:
            names.pop()
        if not names:
            continue
        with Process(python, session.cluster(), mode) as ktui:
            ktui.launch(is_piped=not session.is_console, reads_file=session.reads_file)
            for name in names:
                try:
                    counts[name] |= session.scenarios[name](ktui)
                except ScenarioError as error:
                    raise ScenarioError(f"{name} failed with {python}: {error}") from None
    return {name: each for name, each in counts.items() if name in wanted}


def explain(wanted: set[str], pythons: Sequence[Path]) -> None:
    for session in SESSIONS:
        new, old = (count(session, wanted, python, ["functions"]) for python in pythons)
        for name in new:
            print(*table.largest_changes(name, new[name], old[name]), "", sep="\n", flush=True)


def parse(arguments: Sequence[str]) -> tuple[argparse.Namespace, set[str]]:
    names = [name for session in SESSIONS for name in session.scenarios]
    parser = argparse.ArgumentParser(
        "dev.py bench", description=__doc__, epilog=f"Scenarios: {', '.join(names)}"
    )
    parser.add_argument(
        "patterns",
        nargs="*",
        default=["*"],
        metavar="SCENARIO",
        help="a name, or a pattern such as 'search-*'",
    )
    parser.add_argument(
        "--instructions",
        action=argparse.BooleanOptionalAction,
        help="require or skip the slow runs under valgrind (default: run them if it is installed)",
    )
    parser.add_argument(
        "--explain", action="store_true", help="only list the functions whose calls changed most"
    )
    options = parser.parse_args(arguments)
    if options.instructions and not shutil.which("valgrind"):
        parser.error("--instructions needs valgrind. Install it")
    if unknown := [each for each in options.patterns if not matching(names, each)]:
        parser.error(f"no scenario matches {unknown[0]!r}. --help lists them")
    return options, {name for each in options.patterns for name in matching(names, each)}


def main(arguments: Sequence[str]) -> int:
    options, wanted = parse(arguments)
    pythons = Path(sys.executable), Commit(LAST_RELEASE).python()
    if options.explain:
        explain(wanted, pythons)
        return 0
    limits = Limits(Path(__file__).parent, LAST_RELEASE)
    has_valgrind = options.instructions is not False and shutil.which("valgrind") is not None
    # The first pass also writes the bytecode that the second one needs.
    modes: Sequence[Mode] = ("calls", "instructions") if has_valgrind else ("calls",)
    comparisons: list[Comparison] = []
    print(
        f"The working tree's counts, and their ratios to those of {LAST_RELEASE}\n\n{table.header()}",
        flush=True,
    )
    for session in SESSIONS:
        try:
            new, old = (count(session, wanted, python, modes) for python in pythons)
        except ScenarioError as error:
            print(error, flush=True)
            continue
        for name in new:
            comparisons += (row := list(limits.compare(name, new[name], old[name])))
            print(table.row(row), flush=True)
    print("", *table.notes(comparisons), sep="\n")
    if not has_valgrind:
        print(
            "Instructions were NOT counted"
            + ("." if options.instructions is False else ": install valgrind.")
        )
    passed = {each.scenario for each in comparisons} - {each.scenario for each in comparisons if each.fails}
    print(f"{len(passed)} of {len(wanted)} scenarios passed.")
    return int(passed != wanted)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (UnavailableCommitError, ScenarioError) as error:
        sys.exit(f"dev.py: bench: {error}")
