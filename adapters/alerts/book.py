"""Hold and heal: which causes have an alert, and which receiver knows of it. No I/O and no clock of its own."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field, fields, replace
from typing import Any, Final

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

IsSeenWell = Callable[[str, str | None], bool]
"""From the kind and the subject of a cause that is not sighted."""


@dataclass(slots=True, eq=False)
class Entry:
    """An alert, and the receivers that took it, by their ids."""

    alert: Alert
    knows_start: set[str] = field(default_factory=set)
    knows_end: set[str] = field(default_factory=set)

    def is_owed_to(self, receiver: str) -> bool:
        return receiver not in (self.knows_start if self.alert.ends_at is None else self.knows_end)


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
        self.is_changed = False
        """Since it was kept last."""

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
        news = [alert for sighting in seen.values() if (alert := self._wrong(sighting, now)) is not None]
        for name, cause in list(self._causes.items()):
            if name in seen:
                continue
            if is_seen_well(cause.kind, cause.subject):
                news += self._well(name, cause, now)
            else:
                self._steady.pop(name, None)
        return news

    def forget_told(self, receivers: Collection[str], now: float) -> None:
        """Alerts that are over, once all of these know it."""
        owed = [
            entry
            for entry in self._ended
            if any(map(entry.is_owed_to, receivers)) and now - (entry.alert.ends_at or 0.0) < OWED_S
        ]
        self.is_changed |= len(owed) < len(self._ended)
        self._ended = owed

    def _wrong(self, sighting: Sighting, now: float) -> Alert | None:
        cause = self._followed(sighting, now)
        if cause.held_from is None:
            self._steady.pop(sighting.cause, None)
            return None
        steady_s = self._steady_s(sighting.cause, sighting.severity, now)
        for entry in cause.entries:
            entry.alert = replace(entry.alert, annotations=sighting.annotations)
        is_red = sighting.severity is Severity.RED
        if cause.entries:
            is_worse = is_red and cause.entries[-1].alert.severity is not Severity.RED
            is_due = is_worse and steady_s >= min(sighting.hold_s, WORSE_HOLD_S)
        else:
            hold_s = PLANNED_HOLD_S if cause.is_planned and not is_red else sighting.hold_s
            is_due = now - cause.held_from >= hold_s and steady_s >= SETTLE_S
        if not is_due:
            return None
        starts_at = now - steady_s if cause.entries else min(cause.since, now)
        alert = Alert(
            self._cluster, sighting.key, sighting.kind, sighting.severity, starts_at, sighting.annotations
        )
        cause.entries.append(Entry(alert))
        self.is_changed = True
        return alert

    def _followed(self, sighting: Sighting, now: float) -> _Cause:
        """The times in which it was well, or explained, do not count for its hold."""
        cause = self._causes.get(sighting.cause)
        if cause is None:
            since, held_from = sighting.since or now, sighting.held_from or now
            cause = self._causes[sighting.cause] = _Cause(sighting.kind, sighting.subject, since, held_from)
            self.is_changed = True
        before = cause.held_from, cause.well_from, cause.is_planned
        well_s = 0.0 if cause.well_from is None else max(0.0, now - cause.well_from)
        held_from = now if cause.held_from is None else min(cause.held_from + well_s, now)
        cause.held_from, cause.well_from = None if sighting.is_explained else held_from, None
        cause.is_planned |= sighting.is_planned
        self.is_changed |= before != (cause.held_from, cause.well_from, cause.is_planned)
        return cause

    def _well(self, name: str, cause: _Cause, now: float) -> list[Alert]:
        if cause.well_from is None or cause.well_from > now:
            cause.well_from, self.is_changed = now, True
        if self._steady_s(name, None, now) < SETTLE_S or now - cause.well_from < HEAL_S:
            return []
        del self._causes[name], self._steady[name]
        for entry in cause.entries:
            entry.alert = replace(entry.alert, ends_at=max(cause.well_from, entry.alert.starts_at))
        self._ended += cause.entries
        self.is_changed = True
        return [entry.alert for entry in cause.entries]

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
        return {"causes": causes, "ended": list(map(_kept, self._ended))}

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
            )
        return book


def _values(one: Alert | _Cause) -> dict[str, Any]:
    """`asdict` copies deeply, which is too slow for a book that is written after each delivery."""
    return {name: getattr(one, name) for name in _NAMES[type(one)]}


def _kept(entry: Entry) -> object:
    return {**_values(entry.alert), "knows_start": [*entry.knows_start], "knows_end": [*entry.knows_end]}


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
    return Entry(alert, set(told["knows_start"]), set(told["knows_end"]))


def _moment(told: Any) -> float | None:
    return None if told is None else float(told)
