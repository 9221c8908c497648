"""Stores the results as a JSON document, by cluster, row and tool."""

import json
import os
import platform
import statistics
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from tests.benchmarks.peers.clusters import BenchCluster
from tests.support.programs.process_costs import typical_core_seconds

Value = float | str
"""A number in the unit of its row, or why there is none."""

TRIALS: Final = 3
"""The fewest trials from which a result is published."""
NOT_TRIED: Final = "not tried"
NOT_MEASURED: Final = "not measured"
"""Starts the text that replaces the version of an unavailable tool."""
UNSTEADY: Final = "failed in"
"""Starts the result of a tool that failed in only some trials."""
BASELINE: Final = "baseline"
"""The time to receive the same bytes and throw them away."""


@dataclass(frozen=True, slots=True)
class Row:
    """One measurement. Lower is better, unless it counts correct responses."""

    name: str
    unit: str
    is_better_when_higher: bool = False


ROWS: Final = {
    "first_frame": Row("time to first output", "s"),
    "first_row": Row("time to first topic row", "s"),
    "memory": Row("console memory after ten seconds", "MB"),
    "idle": Row("console CPU while idle", "% of a reference core"),
    "key": Row("keystroke latency, median", "ms"),
    "slowest_key": Row("keystroke latency, slowest of 60", "ms"),
    "listing": Row("cluster status command", "s"),
    "listing_memory": Row("cluster status memory", "MB"),
    "connected": Row("cluster status, excluding startup", "s"),
    "search": Row("key search in 1,000,000 records of 500 bytes", "s"),
    "search_one": Row("key search, only the key's partition", "s"),
    "search_connected": Row("key search, excluding startup", "s"),
    "search_many": Row("key search in 12 topics, 1,000,000 records in total", "s"),
    "search_many_one": Row("key search in 12 topics, one partition each", "s"),
    "clusters": Row("status of twenty clusters", "s"),
    "scrape": Row("Prometheus scrape with 200 groups", "ms"),
    "exporter_idle": Row("exporter CPU, scraped every 15 s", "% of a reference core"),
    "exporter_memory": Row("exporter memory", "MB"),
    "offsets": Row("end offsets of 200,000 partitions", "ms"),
    "death": Row("time from killing a broker to showing the smaller ISRs", "s"),
    "dead_address": Row("cluster status, first bootstrap server down", "s"),
    "controller": Row("correct controller, out of 10 queries", "", is_better_when_higher=True),
    "remote_status": Row("cluster status", "s"),
    "remote_topics": Row("list topics", "s"),
    "remote_topic": Row("describe a topic", "s"),
    "remote_groups": Row("lag of 200 groups", "s"),
    "remote_group": Row("describe a group", "s"),
    "remote_tail": Row("last five records", "s"),
    "remote_search": Row("key search in a 20 MB partition", "s"),
    "remote_produce": Row("produce a record", "s"),
}


class Figures:
    """The results of a run. They are saved after each measurement, so an aborted run keeps them."""

    def __init__(self, path: Path, tools: Mapping[str, str], *, keeps_others: bool) -> None:
        """`tools` has each tool's version, or why it was skipped. `keeps_others` keeps other clusters' results."""
        self._path = path
        self._rows: dict[str, dict[str, Value]] = {}
        before = json.loads(path.read_text("utf-8")) if keeps_others and path.exists() else {}
        if before and before["tools"]["ktui"] != tools["ktui"]:
            before = {}  # These results would be labeled with a version that they were not measured on.
        self.document: dict[str, Any] = {
            "made": time.strftime("%Y-%m-%d", time.gmtime()),
            "machine": machine(),
            "tools": _merge_versions(before.get("tools", {}), tools),
            "places": {
                name: {"made": before["made"], **kept} for name, kept in before.get("places", {}).items()
            },
        }

    def begin(self, cluster: BenchCluster) -> None:
        """Start recording results for this cluster."""
        self._rows = {}
        self.document["places"][cluster.name] = {
            "mode": cluster.mode.value,
            "partitions": cluster.partitions,
            "rows": self._rows,
        }

    def has_failed_below(self, partitions: int, row: str, tool: str) -> bool:
        """Return whether the tool failed every trial on a smaller cluster."""
        smaller = (one["rows"] for one in self.document["places"].values() if one["partitions"] < partitions)
        return any(has_always_failed(rows.get(row, {}).get(tool)) for rows in smaller)

    def note(self, row: str, tool: str, trials: Sequence[Value]) -> None:
        """Save the summary of a tool's trials."""
        self._save(row, tool, summarize(trials, ROWS[row]))

    def skip(self, row: str, tool: str) -> None:
        self._save(row, tool, NOT_TRIED)

    def _save(self, row: str, tool: str, value: Value) -> None:
        self._rows.setdefault(row, {})[tool] = value
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._path.write_text(json.dumps(self.document, indent=1) + "\n", encoding="utf-8")


def summarize(trials: Sequence[Value], row: Row) -> Value:
    """Return the median or total of the trials, or say how they failed. Raises ValueError for too few trials."""
    if len(trials) < TRIALS:
        raise ValueError(f"{row.name} needs {TRIALS} trials, but has {len(trials)}")
    numbers = [each for each in trials if not isinstance(each, str)]
    if not numbers:
        return " or ".join(sorted(set(map(str, trials))))
    value = round(float(sum(numbers) if row.is_better_when_higher else statistics.median(numbers)), 3)
    failures = len(trials) - len(numbers)
    return f"{UNSTEADY} {failures} of {len(trials)} trials, otherwise {value:.4g}" if failures else value


def has_always_failed(value: Value | None) -> bool:
    return isinstance(value, str) and not value.startswith((UNSTEADY, NOT_TRIED))


def _merge_versions(earlier: Mapping[str, str], current: Mapping[str, str]) -> dict[str, str]:
    """Return each tool's most recently measured version, or the reason why neither run measured it."""
    return {
        name: earlier.get(name, text) if text.startswith(NOT_MEASURED) else text
        for name, text in current.items()
    }


def machine() -> dict[str, Any]:
    """Describe the machine that runs the benchmarks."""
    return {
        "cores": os.cpu_count(),
        "system": f"{platform.system()} {platform.machine()}",
        "python": platform.python_version(),
        "slower_than_a_usual_core": round(1 / typical_core_seconds(1.0), 2),
    }
