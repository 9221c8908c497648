"""Decides how much a scenario may cost, as a multiple of its cost in the last release."""

from __future__ import annotations

import json
import tomllib
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

TOLERANCE: Final = 1.05
NOTICEABLE: Final = 1.1
"""The regression that every limit should be tight enough to reveal."""
GAIN: Final = 0.98
"""The ratio below which an improvement is recorded."""
FLOORS: Final = {"longest callback": 100_000, "terminal bytes": 20_000}
"""The counts that jump when two repaints coincide. They have no recorded gains.

Smaller counts than these, which users do not notice, are compared as these.
"""


class Comparison(NamedTuple):
    scenario: str
    metric: str
    count: int
    ratio: float
    limit: float
    reason: str
    """What users get for an accepted cost."""

    @property
    def fails(self) -> bool:
        return self.ratio > self.limit

    @property
    def is_loose(self) -> bool:
        return self.ratio * NOTICEABLE <= self.limit and self.metric not in FLOORS


class Limits:
    """The accepted costs and recorded gains in a directory. Those that name another release are ignored."""

    def __init__(self, directory: Path, release: str) -> None:
        self._release = release
        self._gains_file = directory / "gains.json"
        self.gains = json.loads(self._gains_file.read_text()).get(release, {})
        self.accepted = {
            (scenario, metric): (limit, entry["reason"])
            for entry in tomllib.loads((directory / "accepted.toml").read_text()).get(release, ())
            for scenario, limits in entry["limits"].items()
            for metric, limit in limits.items()
        }

    def compare(self, scenario: str, new: Mapping[str, int], old: Mapping[str, int]) -> Iterator[Comparison]:
        for metric, count in new.items():
            floor = FLOORS.get(metric, 0.5)
            gain = self.gains.get(scenario, {}).get(metric, 1)
            limit, reason = self.accepted.get((scenario, metric), (TOLERANCE * gain, ""))
            yield Comparison(
                scenario, metric, count, max(count, floor) / max(old[metric], floor), limit, reason
            )

    def record(self, comparisons: Iterable[Comparison]) -> None:
        """Replace the gains of these counts, and keep all others."""
        for each in comparisons:
            gains = self.gains.setdefault(each.scenario, {})
            gains.pop(each.metric, None)
            if each.ratio < GAIN and each.metric not in FLOORS:
                gains[each.metric] = float(f"{each.ratio:.3g}")
        kept = {scenario: gains for scenario, gains in self.gains.items() if gains}
        self._gains_file.write_text(json.dumps({self._release: kept}, indent=2, sort_keys=True) + "\n")
