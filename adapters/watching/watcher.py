"""Watches one cluster: evaluates its state every second, updates alerts and metrics, and saves the results."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import field, replace
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.alerts import causes
from ktui.adapters.alerts.book import AlertBook, receipt_of
from ktui.adapters.alerts.causes import NO_ANSWER_YET
from ktui.adapters.alerts.model import BLIND, Alert, Sighting
from ktui.adapters.alerts.receivers import Receiver
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.connect import Cluster
from ktui.adapters.live.picture import ClusterPicture
from ktui.adapters.live.supervision import supervise_watch
from ktui.adapters.metrics.exporter import Exporter
from ktui.adapters.metrics.ranges import KEPT_S
from ktui.adapters.metrics.text import PackedPage, pack_page
from ktui.adapters.problems.book import ProblemsView
from ktui.adapters.problems.limits import NO_LIMITS
from ktui.adapters.problems.model import Kind, Severity
from ktui.adapters.watching import day
from ktui.adapters.watching.active_groups import ActiveGroups
from ktui.adapters.watching.day import Day, State
from ktui.adapters.watching.dispatch import Dispatch, Loaders
from ktui.adapters.watching.health import Health
from ktui.adapters.watching.memory import Memory
from ktui.adapters.watching.recording import Recording
from ktui.adapters.watching.sight import Sight
from ktui.frozen import frozen

BEAT_S: Final = 1.0
ALERTS: Final = "alerts"
RECEIPTS: Final = "receipts"
"""The journal of deliveries since the alerts were last saved."""
_SAYS_WHY: Final = (Kind.CLUSTER_UNREACHABLE, Kind.ZOOKEEPER_UNREACHABLE)
"""The problems that explain why nothing else about the cluster is known."""


@frozen
class Orders:
    """The configuration of a watcher: the cluster to watch and the receivers of its alerts."""

    name: str
    open_target: Callable[[], ConnectionConfig]
    receivers: Sequence[Receiver]
    annotate: causes.Annotate
    say: Callable[[str], None]
    """A callback for status messages about the watcher itself."""
    on_alert: Callable[[Alert], None]
    each_partition: bool = False
    recording: Recording | None = None
    receiver_loaders: Loaders = field(default_factory=dict)
    """The loaders of additional receivers, whose addresses are read while the watcher runs."""


class Watcher:
    """A monitor for one cluster that raises alerts, exports metrics and keeps a health history.

    The constructor raises ConfigError if the state directory is not writable or another watcher holds it.
    """

    def __init__(self, orders: Orders) -> None:
        self.orders = orders
        self._memory = memory = Memory(orders.name)
        self.lock = memory.claim()
        self._book = memory.read(ALERTS, partial(AlertBook.of, orders.name)) or AlertBook(orders.name)
        self._book.replay(memory.read_journal(RECEIPTS, receipt_of))
        self._limits = NO_LIMITS
        self._day = memory.read(day.FILE, day.day_of) or Day()
        self._day_kept_at = -inf
        self._active_groups = ActiveGroups(memory)
        self.sight = Sight(orders.open_target, memory, self._beside, with_rates=orders.recording is not None)
        self.dispatch = Dispatch(
            orders.receivers, orders.receiver_loaders, self._book, self._keep_receipts, orders.say
        )
        self._exporter: Exporter | None = None
        self._health = Health()
        self._sighted: tuple[ProblemsView | None, list[Sighting]] = (None, [])
        self._blind_at = time.monotonic()
        self._said: dict[str, str | None] = {"sight": NO_ANSWER_YET}

    def page(self) -> PackedPage:
        """Return the current metrics page. This is safe to call from any thread.

        After a minute without a response from the cluster, the page has only the watcher's own metrics.
        """
        exporter, health = self._exporter, self._health
        is_fresh = exporter is not None and (health.is_up or time.time() - (health.looked_at or 0.0) < KEPT_S)
        own = pack_page(health.page(), self.orders.name)
        return {**own, **(exporter.current_page() if exporter is not None and is_fresh else {})}

    async def run(self) -> None:
        """Run the supervisor and the alert dispatcher, and evaluate the cluster every second until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self.sight.run())
            tasks.create_task(self.dispatch.run())
            while True:
                await asyncio.sleep(BEAT_S)
                self.beat(time.time())

    async def _beside(self, cluster: Cluster) -> None:
        """Run the metrics exporter, group activity tracking and the optional recording for a connected cluster."""
        self._exporter = Exporter(cluster, self.orders.name, each_partition=self.orders.each_partition)
        cluster.groups.remember(self._active_groups.groups)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._active_groups.run(lambda: cluster.pictures.picture))
            tasks.create_task(supervise_watch("metrics", self._exporter.run, cluster.pictures))
            if (recording := self.orders.recording) is not None:
                tasks.create_task(
                    supervise_watch("recording", partial(recording.run, cluster), cluster.pictures)
                )

    def beat(self, now: float) -> None:
        """Evaluate the latest cluster state once, and update the alerts, health history and health metrics."""
        picture, blindness = self.sight.picture, self.sight.blindness
        if blindness is not None:
            self._blind_at = time.monotonic()
        watched_s, sighted = time.monotonic() - self._blind_at, list(self._sightings(picture, blindness))

        def is_seen_well(kind: str, subject: str | None) -> bool:
            hidden = self.sight.hidden_topics
            return blindness is None and causes.is_seen_well(kind, subject, picture, watched_s, hidden)

        news = [*self._resolve_ignored(now), *self._book.take(sighted, is_seen_well, now)]
        self._book.forget_told(self.dispatch.receiver_ids, now)
        self._keep()
        for alert in news:
            self.orders.on_alert(alert)
        if news:
            self.dispatch.wake()
        if blindness != NO_ANSWER_YET:
            self._continue_day(sighted, now, is_blind=blindness is not None)
        self._tell_health(picture, blindness, now)

    def _resolve_ignored(self, now: float) -> list[Alert]:
        """Resolve the alerts that fired before their problem was added to `ignore`."""
        before, self._limits = self._limits, self.sight.limits
        return [] if before == self._limits else self._book.resolve_ignored(self._limits.ignores_key, now)

    def _sightings(self, picture: ClusterPicture, blindness: str | None) -> Iterator[Sighting]:
        """Yield the conditions to alert on: the cluster's problems, and any gaps in the watcher's view of it."""
        if self._sighted[0] is not picture.problems:
            self._sighted = picture.problems, list(causes.sightings(picture, self.orders.annotate))
        is_shut_out = self.sight.shut_out is not None
        yield from () if is_shut_out else self._sighted[1]
        if blindness is None:
            own = list(causes.partly_blind(picture))
        else:
            is_explained = not is_shut_out and bool(picture.problems.of(*_SAYS_WHY))
            own = [replace(causes.blind(blindness), is_explained=is_explained)]
        limits = self.sight.limits
        yield from (one for one in own if not (limits.ignores_key(BLIND) or limits.ignores_key(one.key)))

    def _keep(self) -> None:
        """Save the alert state if it changed. This must happen before any new alert is printed or sent."""
        if self._book.is_changed and self._memory.write(ALERTS, self._book.document()):
            self._book.is_changed = False
            self._memory.delete_journal(RECEIPTS)

    def _keep_receipts(self) -> None:
        """Append new deliveries to the journal. Rewriting the alert state for each one would take quadratic time."""
        receipts, self._book.receipts = self._book.receipts, []
        if receipts and not self._memory.append(RECEIPTS, receipts):
            # the next tick saves them with the alerts, or reports why it cannot
            self._book.is_changed = True

    def _continue_day(self, sighted: Sequence[Sighting], now: float, *, is_blind: bool) -> None:
        """Add the current health and worst problem to the health history, and save it when due.

        Active alerts count too, because after a restart they know of a stuck group before the problem list
        does.
        """
        wrong: list[Sighting | Alert] = [one for one in sighted if not one.is_explained]
        wrong += self._book.unhealed
        of_cluster = (one for one in wrong if is_blind or one.kind != BLIND)
        worst = min(of_cluster, key=lambda one: one.severity is not Severity.RED, default=None)
        has_gap = any(one.kind == BLIND for one in sighted) or self._has_gap_without_alert()
        calm = State.PARTLY_KNOWN if has_gap else State.WELL
        state = State.BLIND if is_blind else calm if worst is None else State(worst.severity)
        named = () if worst is None else (worst.key, worst.annotations.get("summary"))
        self._day = self._day.continued(now, state, *named)
        if self._day.stretches[-1].since == now or not 0 <= now - self._day_kept_at < day.WRITTEN_S:
            self._day_kept_at = now
            self._memory.write(day.FILE, self._day.document())

    def _has_gap_without_alert(self) -> bool:
        """Return whether something is unknown that has no `watcher-blind` alert, such as the controller."""
        gaps = set(self.sight.picture.problems.not_known).difference(*causes.PARTS.values())
        return bool(gaps) and not self._limits.ignores_key(BLIND)

    def _tell_health(self, picture: ClusterPicture, blindness: str | None, now: float) -> None:
        """Update the watcher's health metrics, and report when outages and write failures begin or end."""
        recording, is_up = self.orders.recording, blindness is None
        failures = {"memory": self._memory.failure, **({"recording": recording.failure} if recording else {})}
        self._health = Health(
            is_up,
            now - self.sight.silent_s if is_up else self._health.looked_at,
            () if self.sight.shut_out else picture.problems.problems,
            (*picture.problems.not_known, *(self._exporter.not_known if self._exporter else ())),
            sum(entry.alert.ends_at is None for entry in self._book.entries),
            self.dispatch.waiting,
            [(what, failure is not None) for what, failure in failures.items()],
            len(self.dispatch.errors),
        )
        self._say_changes("sight", blindness, "the cluster is responding")
        for what, failure in failures.items():
            self._say_changes(what, failure, f"the {what} is writable again")

    def _say_changes(self, what: str, trouble: str | None, over: str) -> None:
        """Print a message once when a problem begins and once when it ends, even if its text changes in between."""
        before, self._said[what] = self._said.get(what), trouble
        if trouble is None and before is not None:
            self.orders.say(over)
        elif trouble is not None and trouble != before and before in (None, NO_ANSWER_YET):
            self.orders.say(trouble)
