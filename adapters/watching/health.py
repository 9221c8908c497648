"""The Prometheus metrics for a cluster's problems and for the watcher's own health."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.metrics.text import MetricFamily, MetricsPage, PageWriter, format_labels
from ktui.adapters.problems.book import NOT_CHECKED
from ktui.adapters.problems.model import Problem
from ktui.frozen import frozen

UP: Final = MetricFamily("ktui_up", "1 if the cluster is reachable.")
LAST_RESPONSE: Final = MetricFamily(
    "ktui_last_look_timestamp_seconds", "Time of the last response from the cluster."
)
PROBLEM: Final = MetricFamily("ktui_problem", "1 for each problem that is not caused by another problem.")
NOT_KNOWN: Final = MetricFamily("ktui_not_known", "1 for each part of the cluster whose state is unknown.")
FIRING: Final = MetricFamily("ktui_alerts_firing", "Number of firing alerts.")
WAITING: Final = MetricFamily("ktui_alerts_waiting", "Number of alerts that a receiver has not accepted yet.")
UNREADABLE: Final = MetricFamily(
    "ktui_receivers_unreadable", "Number of alert receivers whose URL cannot be read."
)
WRITE_FAILS: Final = MetricFamily(
    "ktui_write_fails", "1 while the state file or the recording cannot be written."
)
LAG_UP: Final = MetricFamily("kafka_lag_exporter_up", UP.help, names_cluster=True)
LAG_LAST_RESPONSE: Final = MetricFamily(
    "kafka_lag_exporter_last_update_timestamp_seconds", LAST_RESPONSE.help, names_cluster=True
)


@frozen
class WatcherHealth:
    """The values of a watcher's health metrics. The defaults describe the state before the first poll."""

    is_up: bool = False
    looked_at: float | None = None
    problems: Sequence[Problem] = ()
    not_known: Sequence[str] = NOT_CHECKED.not_known
    firing: int | None = None
    waiting: Sequence[tuple[str, int]] = ()
    """The number of undelivered alerts for each receiver name. Two receivers may share a name."""
    write_fails: Sequence[tuple[str, bool]] = ()
    unreadable_receivers: int | None = None

    def page(self) -> MetricsPage:
        """Render the values as a page of Prometheus samples."""
        writer = PageWriter()
        for up, last_response in ((UP, LAST_RESPONSE), (LAG_UP, LAG_LAST_RESPONSE)):
            writer.add(up, "", int(self.is_up))
            writer.add(last_response, "", self.looked_at and round(self.looked_at, 3))
        for problem in self.problems:
            if problem.explained_by is None:
                writer.add(
                    PROBLEM, format_labels(key=problem.key, kind=problem.kind, severity=problem.severity), 1
                )
        for part in dict.fromkeys(self.not_known):
            writer.add(NOT_KNOWN, format_labels(what=part), 1)
        writer.add(FIRING, "", self.firing)
        for receiver, count in _sum_by_name(self.waiting).items():
            writer.add(WAITING, format_labels(receiver=receiver), count)
        writer.add(UNREADABLE, "", self.unreadable_receivers)
        for store, fails in self.write_fails:
            writer.add(WRITE_FAILS, format_labels(what=store), int(fails))
        return writer.page()


def _sum_by_name(counts: Sequence[tuple[str, int]]) -> Mapping[str, int]:
    """Add up the counts that have the same name."""
    return {name: sum(count for other, count in counts if other == name) for name, _ in counts}
