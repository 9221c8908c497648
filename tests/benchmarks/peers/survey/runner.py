"""Runs the survey's rows, checks every result, and formats the medians."""

import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from statistics import median
from typing import Final, NamedTuple

from tests.benchmarks.peers.runs import RunCost, timed
from tests.benchmarks.peers.survey import admin, records
from tests.benchmarks.peers.survey.console import measure_console
from tests.benchmarks.peers.survey.lab import Lab
from tests.benchmarks.peers.survey.row import SIZES, Row

ROWS: Final = records.ROWS | admin.ROWS
HEADING: Final = (
    "| Row | Size | CPU s | Wall s | MB | Best peer | Its CPU s | Ratio |\n|---|---|--:|--:|--:|---|--:|--:|"
)


class Result(NamedTuple):
    """The trials of one row by tool. A text says why a trial failed."""

    name: str
    size: str
    trials: Mapping[str, Sequence[RunCost | str]]

    @property
    def failure(self) -> str | None:
        failures = (
            f"{tool} {one}" for tool, each in self.trials.items() for one in each if isinstance(one, str)
        )
        return next(failures, None)

    def figure(self, tool: str, name: str = "cpu_s") -> float:
        return float(median(getattr(one, name) for one in self.trials[tool]))

    @property
    def line(self) -> str:
        """Return the row of a Markdown table below `HEADING`."""
        if self.failure is not None:
            return f"| {self.name} | {self.size} | {self.failure} |"
        cpu_s = self.figure("ktui")
        cells = [
            f"{cpu_s:.2f}",
            f"{self.figure('ktui', 'seconds'):.2f}",
            f"{self.figure('ktui', 'memory_mb'):.0f}",
        ]
        if peer := min(self.trials.keys() - {"ktui"}, key=self.figure, default=None):
            cells += peer, f"{self.figure(peer):.2f}", f"{cpu_s / max(self.figure(peer), 0.01):.1f}"
        return f"| {self.name} | {self.size} | {' | '.join(cells)} |"


def survey(lab: Lab, pattern: str, sizes: Iterable[str], trials: int) -> Iterator[Result]:
    """Yield the result of each row whose name matches. The small size comes first, because the cluster only grows."""
    for size in sorted(sizes, key=[*SIZES].index):
        for name in filter(re.compile(pattern).search, ROWS):
            row = ROWS[name](lab, SIZES[size])
            rounds = [{tool: _run(lab, row, tool) for tool in row.commands} for _ in range(trials)]
            yield Result(name, size, {tool: [each[tool] for each in rounds] for tool in row.commands})
        if re.search(pattern, "console"):
            costs = defaultdict(list)
            for _ in range(trials):
                for name, cost in measure_console(lab, SIZES[size]).items():
                    costs[name].append(cost)
            yield from (Result(name, size, {"ktui": each}) for name, each in costs.items())


def _run(lab: Lab, row: Row, tool: str) -> RunCost | str:
    row.before()
    # With `exec`, the memory is the tool's and not the shell's.
    code, cost = timed(("bash", "-o", "pipefail", "-c", f"exec {row.commands[tool]}"), lab.directory)
    output = (lab.directory / "printed").read_bytes()
    if code == 0 and row.check(output):
        return cost
    sys.stderr.write(f"{row.commands[tool][:200]}\n{output[-600:].decode(errors='replace')}\n")
    return f"failed with {code}" if code else "gave a wrong result"
