"""Decides when alerts fire and resolve, and tracks which receivers have them. No I/O and no clock of its own."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any, Final, NamedTuple
from uuid import uuid4

from ktui.adapters.alerts.model import Alert, Sighting
from ktui.adapters.problems.model import Severity

HEAL_S: Final = 60.0
"""What breaks again sooner is the same alert."""
PLANNED_HOLD_S: Final = 600.0
"""For a broker that was shut down, while nobody is stopped by it."""
WORSE_HOLD_S: Final = 30.0
"""At most, for what was amber and is red."""
SETTLE_S: Final = 3.0
"""However old it is said to be: what explains it may be seen a moment later."""
OWED_S: Final = 86_400.0
"""An alert that ended this long ago is dropped, even if a receiver has not taken it."""
FORGET_S: Final = 900.0
"""A cause that has no alert yet starts a new pending period after it has been absent for this long."""
MOST_OF_A_KIND: Final = 50
"""The limit of alerts per kind and severity for groups and connectors. One summary alert covers the rest."""
_SUMMARY: Final = " summary"
"""Appended to a kind, it names the cause of that summary alert. No problem has such a key."""

IsSeenWell = Callable[[str, str | None], bool]
"""Given the kind and subject of a cause, returns whether enough is known to say that it is gone or less severe."""


@dataclass(slots=True, eq=False)
class Entry:
    """An alert, and the receivers that took it, by their ids."""

    alert: Alert
    knows_start: set[str] = field(default_factory=set)
    knows_end: set[str] = field(default_factory=set)
    repeat_until: float = 0.0
    """Until then, Alertmanagers are sent the resolved alert again."""
    id: str = field(default_factory=lambda: uuid4().hex)

    def is_owed_to(self, receiver: str) -> bool:
        return receiver not in (self.knows_start if self.alert.ends_at is None else self.knows_end)


class Receipt(NamedTuple):
    """Records that a receiver accepted an alert or its resolution. Applying it twice changes nothing."""

    entry_id: str
    receiver_id: str
    is_resolved: bool
    repeat_until: float = 0.0

    def apply_to(self, entry: Entry) -> None:
        (entry.knows_end if self.is_resolved else entry.knows_start).add(self.receiver_id)
        entry.repeat_until = max(entry.repeat_until, self.repeat_until)


@dataclass(slots=True)
class _Cause:
    kind: str
    subject: str | None
    since: float
    held_from: float | None
    """None: another one explains it."""
    well_from: float | None = None
    is_planned: bool = False
    entries: list[Entry] = field(default_factory=list)
    """The amber one stays when a red one follows: its end would read as good news."""
    absent_from: float | None = None
    """Since when it has not been sighted, whether it is known to be gone or not."""
    is_over_limit: bool = False
    """Whether its alert is due, and covered by the summary alert of its kind."""

    @property
    def is_pending(self) -> bool:
        return not self.entries and not self.is_over_limit


_NAMES: Final = {kind: [one.name for one in fields(kind)] for kind in (Alert, _Cause)}


class AlertBook:
    """Of one cluster."""

    def __init__(self, cluster: str) -> None:
        self._cluster = cluster
        self._causes: dict[str, _Cause] = {}
        self._ended: list[Entry] = []
        """Until every receiver knows."""
        self._steady: dict[str, tuple[Severity | None, float]] = {}
        """How each cause was seen last by this process (None: well), and since when."""
        self._amber_from: dict[str, float] = {}
        """Since when each cause that has a red alert is known to be no worse than amber."""
        self._restored: set[str] = set()
        """Causes that were sighted when the previous process stopped, and that this one has not judged yet."""
        self._firing: Counter[tuple[str, Severity]] = Counter()
        """The number of causes that have an alert of their own, by kind and severity."""
        self.is_changed = False
        """Since it was kept last. Deliveries do not count: they are in `receipts`."""
        self.receipts: list[Receipt] = []
        """Deliveries that have not been saved yet."""

    @property
    def entries(self) -> list[Entry]:
        """In the order in which they are to be told."""
        return [*self._ended, *(entry for cause in self._causes.values() for entry in cause.entries)]

    @property
    def unhealed(self) -> list[Alert]:
        """Those that were not seen to be well."""
        causes = (cause for cause in self._causes.values() if cause.well_from is None)
        return [entry.alert for cause in causes for entry in cause.entries]

    def take(self, sightings: Iterable[Sighting], is_seen_well: IsSeenWell, now: float) -> list[Alert]:
        """What is wrong now; gives the alerts that begin or end with it."""
        seen = {sighting.cause: sighting for sighting in sightings}
        self._forget_absent(now)
        over_limit = self._over_limit()
        for kind, names in over_limit.items():
            if covered := [seen[name] for name in names if name in seen and not seen[name].is_explained]:
                unknown = tuple((kind, self._causes[name].subject) for name in names if name not in seen)
                seen[kind + _SUMMARY] = replace(_summary(kind, covered), related=unknown)
        self._firing = Counter(
            (cause.kind, cause.entries[-1].alert.severity)
            for name, cause in self._causes.items()
            if cause.entries and name != cause.kind + _SUMMARY
        )
        news = [alert for sighting in seen.values() for alert in self._wrong(sighting, is_seen_well, now)]
        for name, cause in list(self._causes.items()):
            if name in seen:
                continue
            if cause.absent_from is None:
                cause.absent_from, self.is_changed = now, True
            is_summary = name == cause.kind + _SUMMARY
            is_gone = cause.kind not in over_limit if is_summary else is_seen_well(cause.kind, cause.subject)
            if is_gone:
                news += self._well(name, cause, now)
            else:
                self._steady.pop(name, None)
                self._amber_from.pop(name, None)
        return news

    def resolve_ignored(self, is_ignored: Callable[[str], bool], now: float) -> list[Alert]:
        """Resolve and return the alerts whose kind or key the user ignores."""
        news: list[Alert] = []
        for name, cause in list(self._causes.items()):
            ignored = [
                one for one in cause.entries if is_ignored(one.alert.kind) or is_ignored(one.alert.key)
            ]
            news += self._resolve(cause, ignored, now, "now ignored")
            if not cause.entries and (ignored or is_ignored(cause.kind) or is_ignored(name)):
                self._drop(name)
        return news

    def forget_told(self, receivers: Collection[str], now: float) -> None:
        """Drop resolved alerts once all of these receivers have them and they are no longer repeated."""
        owed = [
            entry
            for entry in self._ended
            if (any(map(entry.is_owed_to, receivers)) or now < entry.repeat_until)
            and now - (entry.alert.ends_at or 0.0) < OWED_S
        ]
        self.is_changed |= len(owed) < len(self._ended)
        self._ended = owed

    def mark_delivered(self, entry: Entry, receipt: Receipt) -> None:
        """Record a delivery, unless it only repeated an earlier one."""
        if receipt.receiver_id not in (entry.knows_end if receipt.is_resolved else entry.knows_start):
            receipt.apply_to(entry)
            self.receipts.append(receipt)

    def _forget_absent(self, now: float) -> None:
        for name, cause in list(self._causes.items()):
            if cause.is_pending and cause.absent_from is not None and now - cause.absent_from >= FORGET_S:
                self._drop(name)

    def _over_limit(self) -> Mapping[str, Sequence[str]]:
        """Return the causes that a summary alert covers and that are not known to be gone, by kind."""
        names: defaultdict[str, list[str]] = defaultdict(list)
        for name, cause in self._causes.items():
            if cause.is_over_limit and cause.well_from is None:
                names[cause.kind].append(name)
        return dict(names)

    def _wrong(self, sighting: Sighting, is_seen_well: IsSeenWell, now: float) -> list[Alert]:
        cause = self._followed(sighting, now)
        if cause.held_from is None:
            self._steady.pop(sighting.cause, None)
            self._amber_from.pop(sighting.cause, None)
            return []
        steady_s = self._steady_s(sighting.cause, sighting.severity, now)
        for entry in cause.entries:
            entry.alert = replace(entry.alert, annotations=sighting.annotations)
        if not cause.entries:
            is_due = now - cause.held_from >= _hold_s(cause, sighting) and steady_s >= SETTLE_S
            return self._fire_first(cause, sighting, now) if is_due else []
        if cause.entries[-1].alert.severity is Severity.RED:
            return self._downgrade(cause, sighting, is_seen_well, now)
        is_due = sighting.severity is Severity.RED and steady_s >= min(sighting.hold_s, WORSE_HOLD_S)
        return [self._fire(cause, sighting, now - steady_s)] if is_due else []

    def _fire_first(self, cause: _Cause, sighting: Sighting, now: float) -> list[Alert]:
        is_over_limit = sighting.is_capped and self._firing[cause.kind, sighting.severity] >= MOST_OF_A_KIND
        self.is_changed |= is_over_limit != cause.is_over_limit
        cause.is_over_limit = is_over_limit
        if is_over_limit:
            return []
        self._firing[cause.kind, sighting.severity] += 1
        return [self._fire(cause, sighting, min(cause.since, now))]

    def _downgrade(
        self, cause: _Cause, sighting: Sighting, is_seen_well: IsSeenWell, now: float
    ) -> list[Alert]:
        """Resolve the red alert after a minute of amber, so that the next red episode can fire again."""
        before = self._amber_from.pop(sighting.cause, now)
        checked = ((sighting.kind, sighting.subject), *sighting.related)
        if sighting.severity is Severity.RED or not all(is_seen_well(*one) for one in checked):
            return []
        if now - before < HEAL_S:
            self._amber_from[sighting.cause] = min(before, now)
            return []
        news = self._resolve(cause, cause.entries[-1:], before, "downgraded to a warning")
        return news if cause.entries else [*news, self._fire(cause, sighting, before)]

    def _fire(self, cause: _Cause, sighting: Sighting, starts_at: float) -> Alert:
        alert = Alert(
            self._cluster, sighting.key, sighting.kind, sighting.severity, starts_at, sighting.annotations
        )
        cause.entries.append(Entry(alert))
        self.is_changed = True
        return alert

    def _resolve(self, cause: _Cause, entries: Sequence[Entry], at: float, why: str = "") -> list[Alert]:
        """Resolve some alerts of a cause. Give `why` if the problem is not gone: it is added to the summary."""
        for entry in entries:
            alert = entry.alert
            note = {"summary": f"{alert.annotations.get('summary', alert.key)} ({why})"} if why else {}
            entry.alert = replace(
                alert, ends_at=max(at, alert.starts_at), annotations={**alert.annotations, **note}
            )
            self.is_changed = True
        self._ended += entries
        cause.entries = [entry for entry in cause.entries if entry not in entries]
        return [entry.alert for entry in entries]

    def _drop(self, name: str) -> None:
        del self._causes[name]
        self._steady.pop(name, None)
        self._amber_from.pop(name, None)
        self._restored.discard(name)
        self.is_changed = True

    def _followed(self, sighting: Sighting, now: float) -> _Cause:
        """Return the sighting's cause. Time in which it was absent or explained is not part of its pending period."""
        cause = self._causes.get(sighting.cause)
        if cause is not None and sighting.cause in self._restored:
            # A short restart counts as sighted, since finding a problem again takes time. A long one does not.
            self._restored.remove(sighting.cause)
            cause.absent_from, self.is_changed = None, True
            if cause.is_pending and now - (cause.held_from or now) >= _hold_s(cause, sighting) + FORGET_S:
                cause = None
        if cause is None:
            since, held_from = sighting.since or now, sighting.held_from or now
            cause = self._causes[sighting.cause] = _Cause(sighting.kind, sighting.subject, since, held_from)
            self.is_changed = True
        before = cause.held_from, cause.absent_from, cause.is_planned
        absent_s = 0.0 if cause.absent_from is None else max(0.0, now - cause.absent_from)
        held_from = now if cause.held_from is None else min(cause.held_from + absent_s, now)
        cause.held_from = None if sighting.is_explained else held_from
        cause.well_from = cause.absent_from = None
        cause.is_planned |= sighting.is_planned
        self.is_changed |= before != (cause.held_from, cause.absent_from, cause.is_planned)
        return cause

    def _well(self, name: str, cause: _Cause, now: float) -> list[Alert]:
        self._restored.discard(name)
        if cause.well_from is None or cause.well_from > now:
            cause.well_from, self.is_changed = now, True
        if self._steady_s(name, None, now) < SETTLE_S or now - cause.well_from < HEAL_S:
            return []
        self._drop(name)
        return self._resolve(cause, cause.entries, cause.well_from)

    def _steady_s(self, name: str, severity: Severity | None, now: float) -> float:
        known = self._steady.get(name)
        if known is None or known[0] is not severity or known[1] > now:
            known = self._steady[name] = severity, now
        return now - known[1]

    # Over a restart

    def document(self) -> object:
        causes = {
            name: {**_values(cause), "entries": list(map(_kept, cause.entries))}
            for name, cause in self._causes.items()
        }
        return {"causes": causes, "ended": list(map(_kept, self._ended)), "restored": sorted(self._restored)}

    @classmethod
    def of(cls, cluster: str, document: Any) -> AlertBook:
        """LookupError, TypeError, ValueError or AttributeError for what `document()` did not give."""
        book = cls(cluster)
        book._ended = list(map(_entry, document["ended"]))
        for name, told in document["causes"].items():
            book._causes[name] = _Cause(
                str(told["kind"]),
                told["subject"] and str(told["subject"]),
                float(told["since"]),
                _moment(told["held_from"]),
                _moment(told["well_from"]),
                bool(told["is_planned"]),
                list(map(_entry, told["entries"])),
                _moment(told.get("absent_from", told["well_from"])),
                bool(told.get("is_over_limit")),
            )
        sighted = (name for name, cause in book._causes.items() if cause.absent_from is None)
        book._restored = {*sighted, *document.get("restored", ())}
        for position, entry in enumerate(book.entries):
            entry.id = entry.id or str(position)  # earlier releases stored no ids
        return book

    def replay(self, receipts: Iterable[Receipt]) -> None:
        """Apply the receipts that were saved after `document()`."""
        entries = {entry.id: entry for entry in self.entries}
        for receipt in receipts:
            if receipt.entry_id in entries:
                receipt.apply_to(entries[receipt.entry_id])


def receipt_of(row: Any) -> Receipt:
    """Parse a stored receipt. Raises TypeError or ValueError."""
    entry_id, receiver_id, is_resolved, repeat_until = row
    return Receipt(str(entry_id), str(receiver_id), bool(is_resolved), float(repeat_until))


def _hold_s(cause: _Cause, sighting: Sighting) -> float:
    return PLANNED_HOLD_S if cause.is_planned and sighting.severity is not Severity.RED else sighting.hold_s


def _summary(kind: str, covered: Sequence[Sighting]) -> Sighting:
    """Build the one sighting that represents all problems of a kind beyond the limit."""
    severity = Severity.RED if any(one.severity is Severity.RED for one in covered) else Severity.AMBER
    words = {
        "summary": f"{len(covered):,} more {kind} problem{'' if len(covered) == 1 else 's'}",
        "description": f"Only {MOST_OF_A_KIND} alerts fire per kind and severity; ktui_problem lists all problems",
    }
    # The pending period lets a problem that has turned red fire its own alert first.
    return Sighting(kind + _SUMMARY, f"{kind}:*", kind, severity, WORSE_HOLD_S, words)


def _values(one: Alert | _Cause) -> dict[str, Any]:
    """`asdict` copies deeply, which is too slow for a book with thousands of causes."""
    return {name: getattr(one, name) for name in _NAMES[type(one)]}


def _kept(entry: Entry) -> object:
    return {
        **_values(entry.alert),
        "knows_start": [*entry.knows_start],
        "knows_end": [*entry.knows_end],
        "repeat_until": entry.repeat_until,
        "id": entry.id,
    }


def _entry(told: Any) -> Entry:
    alert = Alert(
        str(told["cluster"]),
        str(told["key"]),
        str(told["kind"]),
        Severity(told["severity"]),
        float(told["starts_at"]),
        {name: str(text) for name, text in told["annotations"].items()},
        _moment(told["ends_at"]),
    )
    repeat_until, entry_id = float(told.get("repeat_until", 0.0)), str(told.get("id", ""))
    return Entry(alert, set(told["knows_start"]), set(told["knows_end"]), repeat_until, entry_id)


def _moment(told: Any) -> float | None:
    return None if told is None else float(told)
