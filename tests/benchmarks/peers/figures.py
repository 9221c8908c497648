"""What was measured, as a document that others can read: by place, row and tool."""

from __future__ import annotations

import json
import os
import platform
import statistics
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from tests.benchmarks.peers.places import Place
from tests.benchmarks.process_costs import usual_cores

Value = float | str
"""A number in the unit of its row, or why there is none."""

LEAST: Final = "least"
"""The time to receive the same bytes and throw them away."""


@dataclass(frozen=True, slots=True)
class Row:
    """One thing that was measured; less is better, unless it is a count of right answers."""

    name: str
    unit: str
    is_better_when_higher: bool = False


ROWS: Final = {
    "first_frame": Row("from the start to the first words on the screen", "s"),
    "first_row": Row("from the start to a whole first row of topics", "s"),
    "memory": Row("memory of the console ten seconds later", "MB"),
    "idle": Row("processor while nobody types", "% of a usual core"),
    "key": Row("a key answered while it refreshes, median", "ms"),
    "slowest_key": Row("the slowest of 60 keys", "ms"),
    "listing": Row("the state of the whole cluster, as a command", "s"),
    "listing_memory": Row("memory of that command", "MB"),
    "connected": Row("that state from the first connection on, beside the least possible", "s"),
    "search": Row("a key that is in one of 1,000,000 records of 500 bytes", "s"),
    "search_one": Row("the same, where only the partition of the key is read", "s"),
    "search_connected": Row("that search from the first connection on, beside the least possible", "s"),
    "search_many": Row("a key in 12 topics with as many records together", "s"),
    "search_many_one": Row("the same, where only one partition of each topic is read", "s"),
    "clusters": Row("the state of twenty such clusters, as a command", "s"),
    "scrape": Row("an answer to Prometheus, with 200 groups", "ms"),
    "exporter_idle": Row("processor of that exporter, asked every 15 s", "% of a usual core"),
    "exporter_memory": Row("memory of that exporter", "MB"),
    "offsets": Row("end offsets of 200,000 partitions, beside receiving them", "ms"),
    "death": Row("from the death of a broker until the console shows it", "s"),
    "dead_address": Row("that command, when the first address is a dead broker", "s"),
    "controller": Row("true controller named, of 10 questions", "", is_better_when_higher=True),
}


class Figures:
    """All of a run; kept in a file after each, so that a run that breaks off leaves what it has."""

    def __init__(self, path: Path, tools: Mapping[str, str], *, keeps_others: bool) -> None:
        """`tools`: what was measured by its version, or why it was not. `keeps_others`: figures of other clusters."""
        self._path = path
        self._rows: dict[str, dict[str, Value]] = {}
        before = json.loads(path.read_text("utf-8")) if keeps_others and path.exists() else {}
        self.document: dict[str, Any] = {
            "made": time.strftime("%Y-%m-%d", time.gmtime()),
            "machine": machine(),
            "tools": {**tools, **before.get("tools", {})},
            "places": before.get("places", {}),
        }

    def begin(self, place: Place) -> None:
        """What is noted next was measured there."""
        self._rows = {}
        self.document["places"][place.name] = {
            "mode": place.mode.value,
            "partitions": place.partitions,
            "rows": self._rows,
        }

    def has_failed_below(self, partitions: int, row: str, tool: str) -> bool:
        """Whether it was tried on a smaller cluster and gave no figure."""
        smaller = (one["rows"] for one in self.document["places"].values() if one["partitions"] < partitions)
        return any(isinstance(rows.get(row, {}).get(tool), str) for rows in smaller)

    def note(self, row: str, tool: str, value: Value | Iterable[float]) -> None:
        """Numbers of several rounds count by their median."""
        if not isinstance(value, (str, float, int)):
            value = statistics.median(value)
        kept = value if isinstance(value, str) else round(float(value), 3)
        self._rows.setdefault(row, {})[tool] = kept
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._path.write_text(json.dumps(self.document, indent=1) + "\n", encoding="utf-8")


def machine() -> dict[str, Any]:
    """What the figures depend on."""
    return {
        "cores": os.cpu_count(),
        "system": f"{platform.system()} {platform.machine()}",
        "python": platform.python_version(),
        "slower_than_a_usual_core": round(1 / usual_cores(1.0), 2),
    }
