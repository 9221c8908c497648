"""The first line of the screen: is it OK, in which cluster, and how old is what is shown."""

from __future__ import annotations

from typing import Final

from ktui.adapters.client.connections.config import is_production
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.frozen import frozen
from ktui.tui.text.application_rate import written
from ktui.tui.text.formats import UNKNOWN, age, counted, rate
from ktui.tui.text.sanitise import safe
from ktui.tui.text.verdict import CONNECTING, OK_SIGN, Verdict
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, Run, Tone

BADGES: Final = {
    "red": Tone.BADGE_RED,
    "yellow": Tone.BADGE_YELLOW,
    "green": Tone.BADGE_GREEN,
    "blue": Tone.BADGE_BLUE,
    "magenta": Tone.BADGE_MAGENTA,
    "cyan": Tone.BADGE_CYAN,
    "grey": Tone.BADGE_GREY,
}
PRODUCTION_COLOR: Final = "red"


@frozen
class Surroundings:
    """What the header says besides the snapshot."""

    name: str
    environment: str | None = None
    color: str | None = None
    """Of the badge with name and environment; None: no badge, except in production."""
    is_read_only: bool = False
    is_locked: bool = False
    unlocked_s: float | None = None
    """How long changes stay unlocked; None: they are locked, or were never."""
    age: Line = ()
    verdict: Verdict = CONNECTING
    rates: RatesView = EMPTY_VIEW


def segments(snapshot: ClusterSnapshot, around: Surroundings) -> tuple[StatusSegment, ...]:
    """Rank 0 never goes: health, brokers and age; partitions and topics go first."""
    parts = [StatusSegment((_badge(around.name, around),), rank=1)]
    if around.environment:
        parts.append(StatusSegment((_badge(around.environment, around),), rank=3))
    parts.append(StatusSegment((around.verdict.run,)))
    lock = _lock(around)
    if lock is not None:
        parts.append(StatusSegment((lock,), rank=2, grow_right=True))
    if snapshot.brokers_loaded or snapshot.is_loaded:
        parts.append(StatusSegment(_brokers(snapshot), grow_right=True))
    if snapshot.knows_topics:
        topics, partitions = len(snapshot.topics), snapshot.topics.partition_count
        parts.append(StatusSegment(_muted(counted(topics, "topic")), rank=5, grow_right=True))
        parts.append(StatusSegment(_muted(counted(partitions, "partition")), rank=6, grow_right=True))
    if around.rates is not EMPTY_VIEW and not snapshot.sees_no_topic:
        total = f"{rate(written(around.rates).by_applications)} msg/s"
        parts.append(StatusSegment((Run(total, Tone.TITLE),), rank=4, grow_right=True))
    age_now = around.age
    if snapshot.is_unanswered or snapshot.listener_fault:  # Metadata alone is not enough for green.
        age_now = tuple(Run(run.text, Tone.MUTED) if run.tone is Tone.GOOD else run for run in age_now)
    parts.append(StatusSegment(age_now, grow_right=True))
    return tuple(parts)


def _muted(text: str) -> Line:
    return (Run(text, Tone.MUTED),)


def age_line(heard_s: float | None, period_s: float, *, paused_s: float | None = None) -> Line:
    """`live` while the data is younger than two periods, its age beyond; `PAUSED` and the age of the picture."""
    if paused_s is not None:
        return (Run(f"PAUSED {age(paused_s)}", Tone.WARN),)
    if heard_s is None:
        return ()
    if heard_s < 2 * period_s:
        return (Run(f"{OK_SIGN} live", Tone.GOOD),)
    return (Run(f"{age(heard_s)} old", Tone.WARN),)


def silence(heard_s: float | None, period_s: float) -> float | None:
    """The age of the data once it is too old to be called the present."""
    return heard_s if heard_s is not None and heard_s >= max(5.0, 4 * period_s) else None


def _lock(around: Surroundings) -> Run | None:
    """Whether the cluster can be changed, where that is not a matter of course."""
    if around.is_read_only:
        return Run("read-only", Tone.ACCENT)
    if around.is_locked:
        return Run("locked", Tone.ACCENT)
    return None if around.unlocked_s is None else Run(f"UNLOCKED {age(around.unlocked_s)}", Tone.WARN)


def _badge(text: str, around: Surroundings) -> Run:
    """Name and environment of a cluster that must not be taken for another stand on a colour of their own."""
    color = around.color or (PRODUCTION_COLOR if is_production(around.environment) else None)
    if color is not None:
        return Run(f" {safe(text)} ", BADGES[color])
    return Run(safe(text), Tone.ACCENT if around.environment else Tone.TITLE)


def _brokers(snapshot: ClusterSnapshot) -> Line:
    if not snapshot.brokers_loaded:
        return _muted(f"{UNKNOWN} brokers")
    known = len(snapshot.brokers)
    if snapshot.is_unanswered or snapshot.listener_fault:
        return (Run(f"{UNKNOWN}/{known} brokers", Tone.BAD),)
    up = sum(1 for broker in snapshot.brokers if broker.state is BrokerState.UP)
    return (Run(f"{up}/{known} brokers", Tone.MUTED if up == known else Tone.BAD),)
