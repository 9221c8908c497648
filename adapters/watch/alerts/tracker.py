"""Decides when alerts fire and resolve, and tracks which receivers have them. No I/O and no clock of its own.

An alert that fires again replaces its undelivered resolution. One that is already firing can change its severity
even at `MAX_ALERTS_PER_KIND`.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple
from uuid import uuid4

from ktui.adapters.common.formats import plural
from ktui.adapters.problems.model import ProblemKind, Severity
from ktui.adapters.watch.alerts.episodes import Episodes
from ktui.adapters.watch.alerts.model import Alert, Observation

RESOLVE_AFTER_S: Final = 60.0
"""How long a problem must be gone before its alert resolves. An earlier recurrence is the same alert."""
PLANNED_PENDING_S: Final = 600.0
"""The pending period for a broker that was shut down cleanly, as long as the problem is not critical."""
ESCALATION_PENDING_S: Final = 30.0
"""The longest pending period for a warning that has become critical."""
SETTLE_S: Final = 3.0
"""The minimum time to observe a problem, however old it is, since its explanation may appear slightly later."""
MAX_UNDELIVERED_AGE_S: Final = 86_400.0
"""The time after which a resolved alert is dropped, even if a receiver has not accepted it."""
FORGET_S: Final = 900.0
"""A cause that has no alert yet starts a new pending period after it has been absent for this long."""
MAX_ALERTS_PER_KIND: Final = 50
"""The limit of alerts per kind and severity for groups and connectors. One summary alert covers the rest."""
_DROPS: Final = (ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED, ProblemKind.BROKER_CUT_OFF)
"""The kinds whose episodes outlast an alert. A broker in a crash loop can stay up for minutes."""
_SUMMARY: Final = " summary"
"""The suffix that turns a kind into the cause name of its summary alert. No problem has such a key."""

type IsRecovered = Callable[[str, str | None], bool]
"""A function that takes a cause's kind and subject, and returns whether it is confirmed gone or less severe."""


@dataclass(slots=True, eq=False)
class AlertEntry:
    """An alert, with the IDs of the receivers that have accepted its start and its resolution."""

    alert: Alert
    firing_sent_to: set[str] = field(default_factory=set)
    resolved_sent_to: set[str] = field(default_factory=set)
    repeat_until: float = 0.0
    """The time until which the resolved alert is resent to Alertmanagers."""
    id: str = field(default_factory=lambda: uuid4().hex)

    def is_undelivered_to(self, receiver: str) -> bool:
        """Return whether the receiver has yet to accept the alert's current state, firing or resolved."""
        return receiver not in (self.firing_sent_to if self.alert.ends_at is None else self.resolved_sent_to)


class Receipt(NamedTuple):
    """A record that a receiver accepted an alert or its resolution. Applying it twice changes nothing."""

    entry_id: str
    receiver_id: str
    is_resolved: bool
    repeat_until: float = 0.0

    def apply_to(self, entry: AlertEntry) -> None:
        """Mark the entry as delivered to this receipt's receiver."""
        (entry.resolved_sent_to if self.is_resolved else entry.firing_sent_to).add(self.receiver_id)
        entry.repeat_until = max(entry.repeat_until, self.repeat_until)


@dataclass(slots=True)
class _Cause:
    """The tracked state of one cause: its pending period, its recovery and the alerts that it has fired."""

    kind: str
    subject: str | None
    since: float
    pending_since: float | None
    """The start of the pending period, or None while another problem explains this one."""
    recovered_from: float | None = None
    """The time since which the cause has been confirmed gone, or None."""
    is_planned: bool = False
    entries: list[AlertEntry] = field(default_factory=list)
    """The firing alerts. A warning stays when a critical alert follows, as resolving it would look like good news."""
    absent_from: float | None = None
    """The time since which the cause has not been observed, whether or not it is confirmed gone."""
    is_over_limit: bool = False
    """Whether the cause's alert is due but is covered by the summary alert of its kind."""
    state: str | None = None
    """The `state` of the latest observation, or None if an earlier release saved the cause."""

    @property
    def is_pending(self) -> bool:
        """Return whether the cause has neither an alert of its own nor a summary alert."""
        return not self.entries and not self.is_over_limit


class AlertTracker:
    """A tracker that fires and resolves the alerts of one cluster, and records their delivery."""

    def __init__(self, cluster: str) -> None:
        self._cluster = cluster
        self._causes: dict[str, _Cause] = {}
        self._ended: list[AlertEntry] = []
        """The resolved alerts, kept until every receiver has accepted them."""
        self._steady: dict[str, tuple[Severity | None, float]] = {}
        """Each cause's last severity seen by this process (None if healthy), and the time since which it has held."""
        self._warning_since: dict[str, float] = {}
        """The time since which each cause with a critical alert is known to be only a warning."""
        self._critical: dict[str, tuple[float, float]] = {}
        """How long each cause with a `critical_hold_s` has been critical in total, and when it last was."""
        self._episodes: dict[str, Episodes] = {}
        self._restored: set[str] = set()
        """The causes that were active when the previous process stopped, and that have not been evaluated since."""
        self._firing: Counter[tuple[str, Severity]] = Counter()
        """The number of causes that have an alert of their own, by kind and severity."""
        self.is_changed = False
        """Whether the state has changed since it was last saved. Deliveries do not count: they are in `receipts`."""
        self.receipts: list[Receipt] = []
        """Deliveries that have not been saved yet."""

    @property
    def entries(self) -> list[AlertEntry]:
        """Return all alert entries in delivery order: resolved alerts first, then firing ones."""
        return [*self._ended, *(entry for cause in self._causes.values() for entry in cause.entries)]

    @property
    def active_alerts(self) -> list[Alert]:
        """Return the firing alerts whose problem has not been confirmed gone."""
        causes = (cause for cause in self._causes.values() if cause.recovered_from is None)
        return [entry.alert for cause in causes for entry in cause.entries]

    def update(
        self, observations: Iterable[Observation], is_recovered: IsRecovered, now: float
    ) -> list[Alert]:
        """Update the tracker with the problems observed now, and return the alerts that fire or resolve as a result."""
        # If several problems share a cause, one that nothing explains represents it.
        seen = {each.cause: each for each in sorted(observations, key=lambda each: not each.is_explained)}
        self._forget_absent(now)
        over_limit = self._causes_over_limit()
        for kind, names in over_limit.items():
            if covered := [seen[name] for name in names if name in seen and not seen[name].is_explained]:
                unknown = tuple((kind, self._causes[name].subject) for name in names if name not in seen)
                seen[kind + _SUMMARY] = replace(_summary_observation(kind, covered), related=unknown)
        self._firing = Counter(
            (cause.kind, cause.entries[-1].alert.severity)
            for name, cause in self._causes.items()
            if cause.entries and name != cause.kind + _SUMMARY
        )
        changed = [
            alert
            for observation in seen.values()
            for alert in self._handle_observation(observation, is_recovered, now)
        ]
        for name, cause in list(self._causes.items()):
            if name in seen:
                continue
            if cause.absent_from is None:
                cause.absent_from = now
                self.is_changed = True
            is_summary = name == cause.kind + _SUMMARY
            is_gone = cause.kind not in over_limit if is_summary else is_recovered(cause.kind, cause.subject)
            if is_gone:
                changed += self._handle_recovery(name, cause, now)
            else:
                self._steady.pop(name, None)
                self._warning_since.pop(name, None)
        return changed

    def shift_clock(self, step_s: float) -> None:
        """Move the running periods along with a step of the wall clock, so that they measure only observed time."""
        if not step_s:
            return

        def shifted(at: float | None) -> float | None:
            return None if at is None else at + step_s

        for cause in self._causes.values():
            cause.pending_since = shifted(cause.pending_since)
            cause.recovered_from = shifted(cause.recovered_from)
            cause.absent_from = shifted(cause.absent_from)
            self.is_changed = True
        for episodes in self._episodes.values():
            episodes.ended_at = shifted(episodes.ended_at)
        self._steady = {name: (severity, at + step_s) for name, (severity, at) in self._steady.items()}
        self._warning_since = {name: at + step_s for name, at in self._warning_since.items()}
        self._critical = {name: (total_s, at + step_s) for name, (total_s, at) in self._critical.items()}

    def resolve_ignored(self, is_ignored: Callable[[str], bool], now: float) -> list[Alert]:
        """Resolve and return the alerts whose kind or key the user ignores."""
        changed: list[Alert] = []
        for name, cause in list(self._causes.items()):
            ignored = [
                entry
                for entry in cause.entries
                if is_ignored(entry.alert.kind) or is_ignored(entry.alert.key)
            ]
            changed += self._resolve(cause, ignored, now, "now ignored")
            if not cause.entries and (ignored or is_ignored(cause.kind) or is_ignored(name)):
                self._drop(name)
        return changed

    def prune_delivered(self, receivers: Collection[str], now: float) -> None:
        """Drop resolved alerts once all of these receivers have them and they are no longer repeated."""
        retained = [
            entry
            for entry in self._ended
            if (any(map(entry.is_undelivered_to, receivers)) or now < entry.repeat_until)
            and now - (entry.alert.ends_at or 0.0) < MAX_UNDELIVERED_AGE_S
        ]
        self.is_changed |= len(retained) < len(self._ended)
        self._ended = retained

    def mark_delivered(self, entry: AlertEntry, receipt: Receipt) -> None:
        """Record a delivery, unless it only repeated an earlier one."""
        if receipt.receiver_id not in (
            entry.resolved_sent_to if receipt.is_resolved else entry.firing_sent_to
        ):
            receipt.apply_to(entry)
            self.receipts.append(receipt)

    def _forget_absent(self, now: float) -> None:
        """Drop the pending causes that have been absent for `FORGET_S` or longer, and old episodes."""
        for name, cause in list(self._causes.items()):
            if cause.is_pending and cause.absent_from is not None and now - cause.absent_from >= FORGET_S:
                self._drop(name)
        self._episodes = {
            name: each
            for name, each in self._episodes.items()
            if name in self._causes or not each.is_over(now)
        }

    def _causes_over_limit(self) -> Mapping[str, Sequence[str]]:
        """Return the causes that a summary alert covers and that are not known to be gone, by kind."""
        names: defaultdict[str, list[str]] = defaultdict(list)
        for name, cause in self._causes.items():
            if cause.is_over_limit and cause.recovered_from is None:
                names[cause.kind].append(name)
        return dict(names)

    def _handle_observation(
        self, observation: Observation, is_recovered: IsRecovered, now: float
    ) -> list[Alert]:
        """Update a cause that is currently observed, and return the alerts that fire or resolve as a result."""
        cause = self._track_cause(observation, now)
        observation = self._track_episodes(cause, observation, now)
        if cause.pending_since is None:
            self._steady.pop(observation.cause, None)
            self._warning_since.pop(observation.cause, None)
            return []
        steady_s = self._track_severity(observation.cause, observation.severity, now)
        for entry in cause.entries:
            entry.alert = replace(entry.alert, annotations=observation.annotations)
        is_critical_due = self._is_critical_due(observation, steady_s, now)
        if not cause.entries:
            is_due = (
                now - cause.pending_since >= _pending_period_s(cause, observation) and steady_s >= SETTLE_S
            )
            is_due = is_due if is_critical_due is None else is_critical_due
            return self._fire_first(cause, observation, now) if is_due else []
        if cause.entries[-1].alert.severity is Severity.RED:
            return self._downgrade(cause, observation, is_recovered, now)
        is_due = observation.severity is Severity.RED and steady_s >= min(
            observation.hold_s, ESCALATION_PENDING_S
        )
        return [self._fire(cause, observation, now - steady_s)] if is_due or is_critical_due else []

    def _is_critical_due(self, observation: Observation, steady_s: float, now: float) -> bool | None:
        """Return whether a cause has been critical for its `critical_hold_s`, or None if that does not apply.

        Like any pending period, this one pauses during a short break and resets after `RESOLVE_AFTER_S`.
        """
        if observation.critical_hold_s is None or observation.severity is not Severity.RED:
            return None
        total_s, seen_at = self._critical.get(observation.cause, (0.0, now))
        is_same_episode = 0 <= now - seen_at < RESOLVE_AFTER_S
        total_s = max(steady_s, total_s + min(steady_s, now - seen_at) if is_same_episode else 0.0)
        self._critical[observation.cause] = total_s, now
        return total_s >= observation.critical_hold_s and steady_s >= SETTLE_S

    def _fire_first(self, cause: _Cause, observation: Observation, now: float) -> list[Alert]:
        """Fire and return a cause's first alert, or return nothing if its kind has reached the alert limit."""
        is_over_limit = (
            observation.is_capped and self._firing[cause.kind, observation.severity] >= MAX_ALERTS_PER_KIND
        )
        self.is_changed |= is_over_limit != cause.is_over_limit
        cause.is_over_limit = is_over_limit
        if is_over_limit:
            return []
        self._firing[cause.kind, observation.severity] += 1
        return [self._fire(cause, observation, min(cause.since, now))]

    def _downgrade(
        self, cause: _Cause, observation: Observation, is_recovered: IsRecovered, now: float
    ) -> list[Alert]:
        """Resolve a critical alert once its cause has been only a warning for a minute, so that it can fire again.

        Fire a warning if the cause has no other alert. Return the alerts that changed.
        """
        before = self._warning_since.pop(observation.cause, now)
        checked = ((observation.kind, observation.subject), *observation.related)
        if observation.severity is Severity.RED or not all(is_recovered(*problem) for problem in checked):
            return []
        if now - before < RESOLVE_AFTER_S:
            self._warning_since[observation.cause] = min(before, now)
            return []
        changed = self._resolve(cause, cause.entries[-1:], before, "downgraded to a warning")
        return changed if cause.entries else [*changed, self._fire(cause, observation, before)]

    def _fire(self, cause: _Cause, observation: Observation, starts_at: float) -> Alert:
        """Create an alert from an observation, add it to the cause and return it."""
        alert = Alert(
            self._cluster,
            observation.key,
            observation.kind,
            observation.severity,
            starts_at,
            observation.annotations,
        )
        cause.entries.append(AlertEntry(alert))
        self.is_changed = True
        return alert

    def _resolve(
        self, cause: _Cause, entries: Sequence[AlertEntry], ends_at: float, reason: str = ""
    ) -> list[Alert]:
        """Resolve and return some alerts of a cause. Pass `reason` if the problem is not gone: it is added to
        the summary.
        """
        for entry in entries:
            alert = entry.alert
            note = {"summary": f"{alert.annotations.get('summary', alert.key)} ({reason})"} if reason else {}
            entry.alert = replace(
                alert, ends_at=max(ends_at, alert.starts_at), annotations={**alert.annotations, **note}
            )
            self.is_changed = True
        self._ended += entries
        cause.entries = [entry for entry in cause.entries if entry not in entries]
        return [entry.alert for entry in entries]

    def _drop(self, name: str) -> None:
        """Remove all state of the named cause."""
        cause = self._causes.pop(name)
        if cause.kind not in _DROPS or cause.is_planned or cause.recovered_from is None:
            self._episodes.pop(name, None)
        self._steady.pop(name, None)
        self._warning_since.pop(name, None)
        self._critical.pop(name, None)
        self._restored.discard(name)
        self.is_changed = True

    def _track_cause(self, observation: Observation, now: float) -> _Cause:
        """Create or update the observation's cause, and return it.

        Time in which the cause was absent or explained is not part of its pending period.
        """
        cause = self._causes.get(observation.cause)
        if cause is not None and observation.cause in self._restored:
            # A short restart counts as time observed, since finding a problem again takes time. A long one does
            # not.
            self._restored.remove(observation.cause)
            cause.absent_from = None
            self.is_changed = True
            if (
                cause.is_pending
                and now - (cause.pending_since or now) >= _pending_period_s(cause, observation) + FORGET_S
            ):
                cause = None
        if cause is None or (cause.is_pending and _is_another_state(cause, observation)):
            since = observation.since or now
            pending_since = observation.pending_since or now
            cause = self._causes[observation.cause] = _Cause(
                observation.kind, observation.subject, since, pending_since
            )
            self.is_changed = True
        before = cause.pending_since, cause.absent_from, cause.is_planned
        absent_s = 0.0 if cause.absent_from is None else max(0.0, now - cause.absent_from)
        pending_since = now if cause.pending_since is None else min(cause.pending_since + absent_s, now)
        since = observation.since or now
        if observation.kind == ProblemKind.GROUP_STUCK and (absent_s or since < cause.since):
            # What passed for a deployment has turned out to be part of the stall.
            cause.since = min(since, cause.since)
            pending_since = min(pending_since, observation.pending_since or now)
        cause.pending_since = None if observation.is_explained else pending_since
        cause.recovered_from = cause.absent_from = None
        cause.state = observation.state
        cause.is_planned |= observation.is_planned
        self.is_changed |= before != (cause.pending_since, cause.absent_from, cause.is_planned)
        return cause

    def _track_episodes(self, cause: _Cause, observation: Observation, now: float) -> Observation:
        """Count a new episode of a cause, and return the observation with their number in its summary."""
        episodes = self._episodes.get(observation.cause)
        is_new_cause = episodes is not None and cause.kind not in _DROPS and episodes.since < cause.since
        # A flapping broker's problem counts the drops itself, and lasts until they have stopped.
        if (
            episodes is None
            or is_new_cause
            or cause.is_planned
            or observation.kind == ProblemKind.BROKER_FLAPPING
        ):
            episodes = self._episodes[observation.cause] = Episodes(cause.since)
        episodes.resume(now, SETTLE_S)
        summary = observation.annotations.get("summary")
        if summary is None or not (times := episodes.describe(now)):
            return observation
        return replace(
            observation, annotations={**observation.annotations, "summary": f"{summary} ({times})"}
        )

    def _handle_recovery(self, name: str, cause: _Cause, now: float) -> list[Alert]:
        """Record that a cause is gone. Once it has been gone long enough, drop it and return its resolved alerts."""
        self._restored.discard(name)
        if cause.recovered_from is None or cause.recovered_from > now:
            cause.recovered_from = now
            self.is_changed = True
        wait_s = RESOLVE_AFTER_S
        if (episodes := self._episodes.get(name)) is not None:
            episodes.ended_at = cause.recovered_from
            if cause.entries and cause.kind in _DROPS:
                wait_s = max(wait_s, episodes.convincing_uptime_s)
        if self._track_severity(name, None, now) < SETTLE_S or now - cause.recovered_from < wait_s:
            return []
        self._drop(name)
        return self._resolve(cause, cause.entries, cause.recovered_from)

    def _track_severity(self, name: str, severity: Severity | None, now: float) -> float:
        """Record a cause's current severity, and return for how many seconds it has been unchanged."""
        known = self._steady.get(name)
        if known is None or known[0] is not severity or known[1] > now:
            known = self._steady[name] = severity, now
        return now - known[1]

    # Persistence across restarts

    def document(self) -> object:
        """Return the tracker's state as a JSON-serializable object."""
        return {
            "causes": {name: _serialize_cause(cause) for name, cause in self._causes.items()},
            "ended": list(map(_serialize_entry, self._ended)),
            "restored": sorted(self._restored),
            "episodes": {name: each.document() for name, each in self._episodes.items()},
        }

    @classmethod
    def from_document(cls, cluster: str, document: Any) -> AlertTracker:
        """Restore a tracker from the output of `document()`.

        Raises LookupError, TypeError, ValueError or AttributeError if the document is malformed.
        """
        tracker = cls(cluster)
        tracker._ended = list(map(_parse_entry, document["ended"]))
        for name, stored in document["causes"].items():
            tracker._causes[name] = _Cause(
                kind=str(stored["kind"]),
                subject=stored["subject"] and str(stored["subject"]),
                since=float(stored["since"]),
                pending_since=_optional_float(stored["held_from"]),
                recovered_from=_optional_float(stored["well_from"]),
                is_planned=bool(stored["is_planned"]),
                entries=list(map(_parse_entry, stored["entries"])),
                absent_from=_optional_float(stored.get("absent_from", stored["well_from"])),
                is_over_limit=bool(stored.get("is_over_limit")),
                state=stored.get("state"),
            )
        stored_episodes = document.get("episodes", {})
        tracker._episodes = {name: Episodes.from_document(each) for name, each in stored_episodes.items()}
        observed = (name for name, cause in tracker._causes.items() if cause.absent_from is None)
        tracker._restored = {*observed, *document.get("restored", ())}
        for position, entry in enumerate(tracker.entries):
            entry.id = entry.id or str(position)  # earlier releases stored no ids
        return tracker

    def replay(self, receipts: Iterable[Receipt]) -> None:
        """Apply the receipts that were saved after `document()`."""
        entries = {entry.id: entry for entry in self.entries}
        for receipt in receipts:
            if receipt.entry_id in entries:
                receipt.apply_to(entries[receipt.entry_id])


def parse_receipt(row: Any) -> Receipt:
    """Parse a stored receipt. Raises TypeError or ValueError."""
    entry_id, receiver_id, is_resolved, repeat_until = row
    return Receipt(str(entry_id), str(receiver_id), bool(is_resolved), float(repeat_until))


def _is_another_state(cause: _Cause, observation: Observation) -> bool:
    """Return whether a group has changed its state, or has left it and entered it again since the last observation."""
    if cause.state not in (None, observation.state):
        return True
    has_begun_again = (observation.since or 0.0) >= cause.since + observation.hold_s
    return bool(observation.state) and cause.absent_from is not None and has_begun_again


def _pending_period_s(cause: _Cause, observation: Observation) -> float:
    """Return the pending period of an observation, which is longer for a planned shutdown that is not critical."""
    return (
        PLANNED_PENDING_S
        if cause.is_planned and observation.severity is not Severity.RED
        else observation.hold_s
    )


def _summary_observation(kind: str, covered: Sequence[Observation]) -> Observation:
    """Build the one observation that represents all problems of a kind beyond the limit."""
    severity = (
        Severity.RED
        if any(observation.severity is Severity.RED for observation in covered)
        else Severity.AMBER
    )
    annotations = {
        "summary": f"{len(covered):,} more {kind} {plural(len(covered), 'problem')}",
        "description": f"At most {MAX_ALERTS_PER_KIND} alerts fire per kind and severity. "
        "The ktui_problem metric lists all "
        "problems.",
    }
    # The pending period lets a problem that has become critical fire its own alert first.
    return Observation(kind + _SUMMARY, f"{kind}:*", kind, severity, ESCALATION_PENDING_S, annotations)


def _serialize_cause(cause: _Cause) -> object:
    """Return a cause as a JSON-serializable dictionary."""
    return {
        "kind": cause.kind,
        "subject": cause.subject,
        "since": cause.since,
        "held_from": cause.pending_since,
        "well_from": cause.recovered_from,
        "is_planned": cause.is_planned,
        "entries": list(map(_serialize_entry, cause.entries)),
        "absent_from": cause.absent_from,
        "is_over_limit": cause.is_over_limit,
        "state": cause.state,
    }


def _serialize_entry(entry: AlertEntry) -> object:
    """Return an alert entry as a JSON-serializable dictionary."""
    return {
        "cluster": entry.alert.cluster,
        "key": entry.alert.key,
        "kind": entry.alert.kind,
        "severity": entry.alert.severity,
        "starts_at": entry.alert.starts_at,
        "annotations": entry.alert.annotations,
        "ends_at": entry.alert.ends_at,
        "knows_start": [*entry.firing_sent_to],
        "knows_end": [*entry.resolved_sent_to],
        "repeat_until": entry.repeat_until,
        "id": entry.id,
    }


def _parse_entry(stored: Any) -> AlertEntry:
    """Restore an alert entry from its stored dictionary."""
    alert = Alert(
        str(stored["cluster"]),
        str(stored["key"]),
        str(stored["kind"]),
        Severity(stored["severity"]),
        float(stored["starts_at"]),
        {name: str(text) for name, text in stored["annotations"].items()},
        _optional_float(stored["ends_at"]),
    )
    repeat_until = float(stored.get("repeat_until", 0.0))
    entry_id = str(stored.get("id", ""))
    return AlertEntry(alert, set(stored["knows_start"]), set(stored["knows_end"]), repeat_until, entry_id)


def _optional_float(value: Any) -> float | None:
    """Convert a stored value to a float, keeping None."""
    return None if value is None else float(value)
