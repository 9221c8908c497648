"""Decides how much a scenario may cost, as a multiple of its cost in the last release."""

import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

TOLERANCE: Final = 1.05
NOTICEABLE: Final = 1.1
"""The regression that the limit of an accepted cost should be tight enough to reveal."""
FLOORS: Final = {"longest callback": 100_000, "terminal bytes": 20_000}
"""The counts that jump when two repaints coincide.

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
        return bool(self.reason) and self.ratio * NOTICEABLE <= self.limit and self.metric not in FLOORS


class Limits:
    """The accepted costs in a directory. Those that name another release are ignored."""

    def __init__(self, directory: Path, release: str) -> None:
        self.accepted = {
            (scenario, metric): (limit, entry["reason"])
            for entry in tomllib.loads((directory / "accepted.toml").read_text()).get(release, ())
            for scenario, limits in entry["limits"].items()
            for metric, limit in limits.items()
        }

    def compare(self, scenario: str, new: Mapping[str, int], old: Mapping[str, int]) -> Iterator[Comparison]:
        for metric, count in new.items():
            floor = FLOORS.get(metric, 0.5)
            limit, reason = self.accepted.get((scenario, metric), (TOLERANCE, ""))
            yield Comparison(
                scenario, metric, count, max(count, floor) / max(old[metric], floor), limit, reason
            )
