"""Watches one cluster: evaluates its state every second, updates alerts and metrics, and saves the results.

Also defines the Prometheus metrics for the cluster's problems and for the watcher's own health.
"""

import asyncio
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.live.supervision import supervise_watch
from ktui.adapters.problems.limits import LAG_KINDS, NO_LIMITS
from ktui.adapters.problems.model import Problem, ProblemKind, Severity
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.adapters.rates.sleep import SleepDetector
from ktui.adapters.watch import day
from ktui.adapters.watch.active_groups import ActiveGroups
from ktui.adapters.watch.alerts import causes
from ktui.adapters.watch.alerts.causes import NO_RESPONSE_YET
from ktui.adapters.watch.alerts.lasting_lag import is_still_lagging
from ktui.adapters.watch.alerts.model import BLIND, Alert, Observation
from ktui.adapters.watch.alerts.receivers import Receiver
from ktui.adapters.watch.alerts.tracker import AlertTracker, parse_receipt
from ktui.adapters.watch.day import HealthHistory, HealthState
from ktui.adapters.watch.dispatch import AlertDispatcher, ReceiverLoaders
from ktui.adapters.watch.metrics.exporter import MetricsExporter
from ktui.adapters.watch.metrics.offset_poller import PERIOD_S, STALE_GRACE_S
from ktui.adapters.watch.metrics.text import (
    CompressedPage,
    MetricFamily,
    MetricsPage,
    PageWriter,
    compress_page,
    format_labels,
)
from ktui.adapters.watch.recording import WatchRecorder
from ktui.adapters.watch.replacement import ReplacementDetector
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.adapters.watch.supervisor import ClusterSupervisor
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
TICK_INTERVAL_S: Final = 1.0
ALERTS_FILE: Final = "alerts"
RECEIPTS_JOURNAL: Final = "receipts"
"""The journal of deliveries since the alerts were last saved."""
_UNREACHABLE_KINDS: Final = (ProblemKind.CLUSTER_UNREACHABLE, ProblemKind.ZOOKEEPER_UNREACHABLE)
"""The problems that explain why nothing else about the cluster is known."""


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


def _rests_on_old_data(observation: Observation, state: ClusterState) -> bool:
    """Return whether a group's problem is listed only as it was last seen, so that its pending period must pause."""
    is_about_group = observation.kind in LAG_KINDS or observation.kind == ProblemKind.GROUP_LOSING_RECORDS
    return (
        is_about_group and not observation.is_explained and state.groups.is_unread(observation.subject or "")
    )


@frozen
class WatchConfig:
    """The configuration of a watcher: the cluster to watch and the receivers of its alerts."""

    name: str
    open_target: Callable[[], ConnectionConfig]
    receivers: Sequence[Receiver]
    annotate: causes.Annotate
    log: Callable[[str], None]
    """A callback for status messages about the watcher itself."""
    on_alert: Callable[[Alert], None]
    each_partition: bool = False
    recording: WatchRecorder | None = None
    receiver_loaders: ReceiverLoaders = field(default_factory=dict)
    """The loaders of additional receivers, whose addresses are read while the watcher runs."""
    interval_s: float = PERIOD_S
    """The interval between reads of offsets and groups."""
    is_alone: bool = False
    """Whether this is the only cluster that the process watches."""


class ClusterWatcher:
    """A monitor for one cluster that raises alerts, exports metrics and keeps a health history.

    The constructor raises ConfigError if the state directory is not writable or another watcher holds it.
    """

    def __init__(self, orders: WatchConfig) -> None:
        self.orders = orders
        self._store = store = WatchStateStore(orders.name)
        self.lock = store.claim()
        self._tracker = store.read(
            ALERTS_FILE, partial(AlertTracker.from_document, orders.name)
        ) or AlertTracker(orders.name)
        self._tracker.replay(store.read_journal(RECEIPTS_JOURNAL, parse_receipt))
        self._limits = NO_LIMITS
        self._history = store.read(day.FILE, day.parse_health_history) or HealthHistory()
        self._history_saved_at = -inf
        self._active_groups = ActiveGroups(store)
        self._replacement = ReplacementDetector(store)
        self.supervisor = ClusterSupervisor(
            orders.open_target, store, self._run_companion_tasks, with_rates=orders.recording is not None
        )
        self.dispatch = AlertDispatcher(
            orders.receivers, orders.receiver_loaders, self._tracker, self._save_receipts, orders.log
        )
        self._exporter: MetricsExporter | None = None
        self._health = WatcherHealth()
        self._cached_observations: tuple[ProblemsSnapshot | None, list[Observation]] = (None, [])
        self._unavailable_at = time.monotonic()
        self._reported: dict[str, str | None] = {"connection": NO_RESPONSE_YET}

    def page(self) -> CompressedPage:
        """Return the current metrics page. This is safe to call from any thread.

        After a minute without a response from the cluster, the page has only the watcher's own metrics.
        """
        exporter = self._exporter
        health = self._health
        is_fresh = exporter is not None and (
            health.is_up or time.time() - (health.looked_at or 0.0) < STALE_GRACE_S
        )
        own_samples = compress_page(health.page(), self.orders.name)
        return {**own_samples, **(exporter.current_page() if exporter is not None and is_fresh else {})}

    async def run(self) -> None:
        """Run the supervisor and the alert dispatcher, and evaluate the cluster every second until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self.supervisor.run())
            tasks.create_task(self.dispatch.run())
            clock = SleepDetector()
            while True:
                await asyncio.sleep(TICK_INTERVAL_S)
                self._tracker.shift_clock(clock.step_s())
                self.tick(time.time())

    async def _run_companion_tasks(self, cluster: LiveCluster) -> None:
        """Run the metrics exporter, group activity tracking and the optional recording for a connected cluster."""
        self._exporter = MetricsExporter(
            cluster,
            self.orders.name,
            each_partition=self.orders.each_partition,
            interval_s=self.orders.interval_s,
            is_alone=self.orders.is_alone,
            log=self.orders.log,
        )
        cluster.groups.use_ledger(self._active_groups.ledger)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._active_groups.run(lambda: cluster.publisher.state))
            tasks.create_task(supervise_watch("metrics", self._exporter.run, cluster.publisher))
            if (recording := self.orders.recording) is not None:
                tasks.create_task(
                    supervise_watch("recording", partial(recording.run, cluster), cluster.publisher)
                )

    def tick(self, now: float) -> None:
        """Evaluate the latest cluster state once, and update the alerts, health history and health metrics."""
        state = self.supervisor.state
        unavailable_reason = self.supervisor.unavailable_reason
        if unavailable_reason is not None:
            self._unavailable_at = time.monotonic()
        watched_s = time.monotonic() - self._unavailable_at
        observations = [
            *self._current_observations(state, unavailable_reason),
            *self._check_replacement(state, now),
        ]

        def is_recovered(kind: str, subject: str | None) -> bool:
            # A problem that is still listed keeps its alert anyway, and must be able to downgrade it.
            detail = state.groups.details.get(subject or "")
            if (
                is_still_lagging(kind, detail, self._limits)
                and f"{kind}:{subject}" not in state.problems.by_key
            ):
                return False
            hidden = self.supervisor.hidden_topics
            return unavailable_reason is None and causes.is_confirmed_recovered(
                kind, subject, state, watched_s, hidden
            )

        changed_alerts = [*self._resolve_ignored(now), *self._tracker.update(observations, is_recovered, now)]
        self._tracker.prune_delivered(self.dispatch.receiver_ids, now)
        self._save_alerts()
        for alert in changed_alerts:
            self.orders.on_alert(alert)
        if changed_alerts:
            self.dispatch.wake()
        if unavailable_reason is not NO_RESPONSE_YET:
            self._update_history(observations, now, is_unreadable=unavailable_reason is not None)
        self._update_health(state, unavailable_reason, now)

    def _check_replacement(self, state: ClusterState, now: float) -> Iterator[Observation]:
        """Report a change of the cluster ID, and yield its observation while it is recent."""
        if (message := self._replacement.update(state.snapshot.cluster_id, now)) is not None:
            self.orders.log(message)
        observation = self._replacement.observation(now)
        limits = self.supervisor.limits
        if observation is not None and not (
            limits.ignores_key(observation.kind) or limits.ignores_key(observation.key)
        ):
            yield observation

    def _resolve_ignored(self, now: float) -> list[Alert]:
        """Resolve the alerts that fired before their problem was added to `ignore`."""
        before = self._limits
        self._limits = self.supervisor.limits
        return [] if before == self._limits else self._tracker.resolve_ignored(self._limits.ignores_key, now)

    def _current_observations(
        self, state: ClusterState, unavailable_reason: str | None
    ) -> Iterator[Observation]:
        """Yield the conditions to alert on: the cluster's problems, and any gaps in the watcher's view of it."""
        if self._cached_observations[0] is not state.problems:
            self._cached_observations = (
                state.problems,
                list(causes.problem_observations(state, self.orders.annotate)),
            )
        has_access_error = self.supervisor.access_error is not None
        if not has_access_error:
            yield from (each for each in self._cached_observations[1] if not _rests_on_old_data(each, state))
        if unavailable_reason is None:
            gaps = list(causes.partly_blind_observations(state))
        else:
            is_explained = not has_access_error and bool(state.problems.of(*_UNREACHABLE_KINDS))
            gaps = [replace(causes.blind_observation(unavailable_reason), is_explained=is_explained)]
        limits = self.supervisor.limits
        yield from (gap for gap in gaps if not (limits.ignores_key(BLIND) or limits.ignores_key(gap.key)))

    def _save_alerts(self) -> None:
        """Save the alert state if it changed. This must happen before any new alert is printed or sent."""
        if self._tracker.is_changed and self._store.write(ALERTS_FILE, self._tracker.document()):
            self._tracker.is_changed = False
            self._store.delete_journal(RECEIPTS_JOURNAL)

    def _save_receipts(self) -> None:
        """Append new deliveries to the journal. Rewriting the alert state for each one would take quadratic time."""
        receipts = self._tracker.receipts
        self._tracker.receipts = []
        if receipts and not self._store.append(RECEIPTS_JOURNAL, receipts):
            # the next tick saves them with the alerts, or reports why it cannot
            self._tracker.is_changed = True

    def _update_history(
        self, observations: Sequence[Observation], now: float, *, is_unreadable: bool
    ) -> None:
        """Add the current health and worst problem to the health history, and save it when due.

        Active alerts count too, because after a restart they know of a stuck group before the problem list
        does.
        """
        problems: list[Observation | Alert] = [
            problem for problem in observations if not problem.is_explained
        ]
        problems += self._tracker.active_alerts
        relevant = (problem for problem in problems if is_unreadable or problem.kind != BLIND)
        worst = min(relevant, key=lambda problem: problem.severity is not Severity.RED, default=None)
        has_gap = any(problem.kind == BLIND for problem in observations) or self._has_gap_without_alert()
        quiet_state = HealthState.PARTLY_KNOWN if has_gap else HealthState.HEALTHY
        state = (
            HealthState.BLIND
            if is_unreadable
            else quiet_state
            if worst is None
            else HealthState(worst.severity)
        )
        details = () if worst is None else (worst.key, worst.annotations.get("summary"))
        self._history = self._history.with_observation(now, state, *details)
        if (
            self._history.periods[-1].since == now
            or not 0 <= now - self._history_saved_at < day.SAVE_INTERVAL_S
        ):
            self._history_saved_at = now
            self._store.write(day.FILE, self._history.document())

    def _has_gap_without_alert(self) -> bool:
        """Return whether something is unknown that has no `watcher-blind` alert, such as the controller."""
        gaps = set(self.supervisor.state.problems.not_known).difference(*causes.PARTS.values())
        gaps |= causes.unsupported_gaps(self.supervisor.state)
        return bool(gaps) and not self._limits.ignores_key(BLIND)

    def _update_health(self, state: ClusterState, unavailable_reason: str | None, now: float) -> None:
        """Update the watcher's health metrics, and report when outages and write failures begin or end."""
        recording = self.orders.recording
        is_up = unavailable_reason is None
        failures = {"memory": self._store.failure, **({"recording": recording.failure} if recording else {})}
        self._health = WatcherHealth(
            is_up=is_up,
            looked_at=now - self.supervisor.silent_s if is_up else self._health.looked_at,
            problems=() if self.supervisor.access_error else state.problems.problems,
            not_known=(*state.problems.not_known, *(self._exporter.not_known if self._exporter else ())),
            firing=sum(entry.alert.ends_at is None for entry in self._tracker.entries),
            waiting=self.dispatch.waiting,
            write_fails=[(store, failure is not None) for store, failure in failures.items()],
            unreadable_receivers=len(self.dispatch.errors),
        )
        self._report_transition("connection", unavailable_reason, "the cluster is responding")
        for store, failure in failures.items():
            name = "state directory" if store == "memory" else store
            self._report_transition(store, failure, f"the {name} is writable again")

    def _report_transition(self, component: str, problem: str | None, recovery_message: str) -> None:
        """Print a message once when a problem begins and once when it ends, even if its text changes in between."""
        before = self._reported.get(component)
        self._reported[component] = problem
        if problem is None and before is not None:
            self.orders.log(recovery_message)
        elif problem is not None and problem != before and (before is None or before is NO_RESPONSE_YET):
            self.orders.log(problem)
