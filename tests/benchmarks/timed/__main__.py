"""Time ktui on real clusters, in turns with the last release. Run this on an idle machine."""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import time
import traceback
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import Final

from tests.benchmarks.peers.clusters import BENCH_CLUSTERS
from tests.benchmarks.peers.figures import machine
from tests.benchmarks.peers.tools import Tool
from tests.benchmarks.timed.comparison import MIN_ROUNDS, Comparison, Interval, Verdict, compare
from tests.benchmarks.timed.timings import TIMINGS, Timing
from tests.support.compare.expected import LAST_RELEASE
from tests.tools.ktui_at import ROOT, Commit, UnavailableCommitError

ROUNDS: Final = 12

Results = Mapping[str, Comparison | None]
"""The comparisons by name. None stands for a failure or a wrong result."""


def main() -> int:
    options = parse_arguments()
    for name in [
        name for name in os.environ if name.startswith("KTUI_") and not name.startswith("KTUI_TEST_")
    ]:
        del os.environ[name]  # These could point ktui to the user's own servers.
    try:
        commit = Commit(options.release)
        release = ktui_from(commit.python(), commit.source())
    except UnavailableCommitError as error:
        log(str(error))
        return 2
    current = ktui_from(Path(sys.executable), ROOT / "src")
    chosen = [timing for timing in TIMINGS if not options.names or timing.name in options.names]
    results = measure(chosen, current, release, options.rounds)
    print("\n".join(table(results, current, release, options.rounds)))
    return exit_code(results)


def ktui_from(python: Path, source: Path) -> Tool:
    """Return a command that runs this source, although the test helpers put the checkout on PYTHONPATH."""
    interpreter = ("/usr/bin/env", f"PYTHONPATH={source}", str(python))
    probe = "import ktui; print(ktui.__version__); print(ktui.__file__)"
    version, file = subprocess.check_output([*interpreter, "-c", probe], text=True).splitlines()
    assert Path(file).is_relative_to(source), file
    return Tool("ktui", version, (*interpreter, "-m", "ktui"))


def measure(timings: Sequence[Timing], current: Tool, release: Tool, rounds: int) -> Results:
    results: dict[str, Comparison | None] = dict.fromkeys(timing.name for timing in timings)
    for name, sharing in groupby(timings, lambda timing: timing.cluster):
        log(f"starting the {name} cluster")
        with logging_failure(), BENCH_CLUSTERS[name]() as cluster:
            for timing in sharing:
                with logging_failure(), timing.prepare(cluster) as run:
                    results[timing.name] = compare(partial(run, current), partial(run, release), rounds)
                log(table_row(timing.name, results[timing.name]))
    return results


@contextmanager
def logging_failure() -> Iterator[None]:
    try:
        yield
    except Exception:  # noqa: BLE001 - the timing counts as failed, and the others can still run
        log(traceback.format_exc())


def log(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, file=sys.stderr, flush=True)


def table(results: Results, current: Tool, release: Tool, rounds: int) -> Iterator[str]:
    """Yield the results as a Markdown table."""
    host = "{cores} cores ({system}) and Python {python}".format_map(machine())
    yield f"Medians of {rounds} rounds, measured on {time.strftime('%Y-%m-%d')} with {host}:"
    yield ""
    yield f"| Name | {current.version}, s | {release.version}, s | Ratio | Control | Verdict |"
    yield "|---|---|---|---|---|---|"
    yield from (table_row(name, result) for name, result in results.items())


def table_row(name: str, result: Comparison | None) -> str:
    if result is None:
        return f"| `{name}` | | | | | failed |"
    seconds = f"{result.medians.current:.2f} | {result.medians.release:.2f}"
    return (
        f"| `{name}` | {seconds} | {interval(result.ratio)} | {interval(result.control)} | {result.verdict} |"
    )


def interval(ratio: Interval) -> str:
    return f"{ratio.low:.2f}-{ratio.high:.2f}" if ratio.low else "unknown"


def exit_code(results: Results) -> int:
    verdicts = {result and result.verdict for result in results.values()}
    if verdicts & {None, Verdict.SLOWER}:
        return 1
    return 3 if Verdict.INCONCLUSIVE in verdicts else 0


def parse_arguments() -> argparse.Namespace:
    names = [timing.name for timing in TIMINGS]
    parser = argparse.ArgumentParser(
        prog="dev.py bench-clusters",
        description=__doc__,
        epilog="Exits 1 if a timing is slower or fails, and otherwise 3 if one is inconclusive.",
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"run only these: {', '.join(names)}")
    parser.add_argument(
        "--rounds",
        type=int,
        default=ROUNDS,
        help=f"a verdict needs at least {MIN_ROUNDS} (default: {ROUNDS})",
    )
    parser.add_argument("--release", default=LAST_RELEASE, metavar="COMMIT", help="compare with this commit")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in names]:
        parser.error(f"unknown timing {unknown[0]!r}. Choose from: {', '.join(names)}")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    return options


if __name__ == "__main__":
    sys.exit(main())
