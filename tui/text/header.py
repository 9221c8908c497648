"""Builds the header line, which shows the cluster's name, its health and the age of the data."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.connections.config import is_production
from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import Problem
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.text.application_rate import split_produce_rate
from ktui.tui.text.formats import UNKNOWN, age, spaced_rate
from ktui.tui.text.labels import CONTROLLER_SYMBOL
from ktui.tui.text.sanitise import safe
from ktui.tui.text.verdict import CONNECTING, OK_SYMBOL, HealthIndicator
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut, cut_middle, text_width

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
_MIN_NAME_WIDTH: Final = 13
"""Twelve characters and an ellipsis."""
_MIN_ENVIRONMENT_WIDTH: Final = 7
_MIN_VERDICT_WIDTH: Final = 18
_MIN_OUTAGE_WIDTH: Final = len("broker 2: 12 offline")
_STANDARD_WIDTH: Final = 80
_LIVE: Final = f"{OK_SYMBOL} live"


@frozen
class HeaderContext:
    """The information that the header shows in addition to the cluster snapshot."""

    name: str
    environment: str | None = None
    color: str | None = None
    """The badge colour for the name and environment. If None, only production clusters get a badge."""
    is_read_only: bool = False
    is_locked: bool = False
    unlocked_s: float | None = None
    """The time until changes are locked again, or None if they are locked or never were."""
    age: Line = ()
    verdict: HealthIndicator = CONNECTING
    rates: RatesSnapshot = EMPTY_RATES
    problems: Sequence[Problem] = ()
    width: int = 0
    """The width of the header, or 0 if it is unknown."""


def header_segments(
    snapshot: ClusterSnapshot, around: HeaderContext, *, keeps_name: bool = False
) -> tuple[StatusSegment, ...]:
    """Build the header's segments, ranked by the order in which they give way on a narrow screen.

    The cluster's name, its environment and its health are shortened but never dropped. With `keeps_name`, the
    name is shortened last. The lock and the data's age always stay, and so does the broker count in an outage.
    """
    may_detail = around.width >= _STANDARD_WIDTH
    details_outage = may_detail and count_brokers_up(snapshot, around.problems) < len(snapshot.brokers)
    verdict = _verdict_segment(around.verdict, _MIN_OUTAGE_WIDTH if details_outage else _MIN_VERDICT_WIDTH)
    parts = [*_identity_segments(around, keeps_name=keeps_name), verdict]
    lock = _lock_indicator(around)
    if lock is not None:
        parts.append(StatusSegment((lock,), grow_right=True))
    if snapshot.brokers_loaded or snapshot.is_loaded:
        count = _broker_count(snapshot, around.problems)
        parts.append(_count_segment(count, is_kept=details_outage, yields_to_name=keeps_name))
    if snapshot.controller is not None and not snapshot.is_unanswered:
        parts.append(_controller_segment(snapshot.controller.id, is_kept=details_outage and not keeps_name))
    if snapshot.knows_topics:
        topics = len(snapshot.topics)
        partitions = snapshot.topics.partition_count
        parts.append(StatusSegment(_muted_line(counted(topics, "topic")), rank=6, grow_right=True))
        parts.append(StatusSegment(_muted_line(counted(partitions, "partition")), rank=7, grow_right=True))
    if around.rates is not EMPTY_RATES and not snapshot.sees_no_topic:
        total = f"{spaced_rate(split_produce_rate(around.rates).by_applications)} msg/s"
        parts.append(StatusSegment((TextRun(total, Tone.TITLE),), rank=4, grow_right=True))
    age_now = _qualified_age(snapshot, around.age)
    is_live = details_outage and bool(age_now) and age_now[0].text == _LIVE
    dot = (lambda _: (TextRun(OK_SYMBOL, age_now[0].tone),)) if is_live else None
    parts.append(StatusSegment(age_now, grow_right=True, shorten=dot))
    return tuple(parts)


def _qualified_age(snapshot: ClusterSnapshot, age_now: Line) -> Line:
    """Return the data's age, without a claim of `live` that the state of the brokers contradicts."""
    if snapshot.is_unanswered and snapshot.sources == (SourceName.POLL,):
        # After an outage, the first response can arrive seconds before the poll that clears the fault.
        return tuple(run for run in age_now if run.text != _LIVE)
    if snapshot.is_unanswered or snapshot.listener_fault:  # Metadata alone is not enough for green.
        return tuple(TextRun(run.text, Tone.MUTED) if run.tone is Tone.GOOD else run for run in age_now)
    return age_now


def _count_segment(count: Line, *, is_kept: bool, yields_to_name: bool) -> StatusSegment:
    """Return the broker count. If it `is_kept`, it shrinks to `2/3 up` or `2/3` instead of being dropped."""
    if not is_kept:
        return StatusSegment(count, rank=1, grow_right=True)

    def shorten(width: int) -> Line:
        ratio = count[0].text.removesuffix(" brokers")
        return (TextRun(f"{ratio} up" if len(f"{ratio} up") <= width else ratio, count[0].tone),)

    rank, drop_rank = (2, 1) if yields_to_name else (1, 0)
    return StatusSegment(count, rank, grow_right=True, shorten=shorten, drop_rank=drop_rank)


def _identity_segments(context: HeaderContext, *, keeps_name: bool) -> list[StatusSegment]:
    """Return the badges with the cluster's name and environment."""
    name = safe(context.name)
    environment = safe(context.environment or "")

    def short_name(width: int) -> Line:
        padding = text_width(_badge("", context).text)
        return (_badge(cut_middle(name, max(_MIN_NAME_WIDTH, width - padding)), context),)

    def short_environment(_width: int) -> Line:
        is_long_production = is_production(environment) and len(environment) > len("PROD")
        return (_badge("PROD" if is_long_production else cut(environment, _MIN_ENVIRONMENT_WIDTH), context),)

    # A short name has little to give, so the verdict goes first.
    rank = 0 if keeps_name else 2 if text_width(name) <= 2 * _MIN_NAME_WIDTH else 3
    parts = [StatusSegment((_badge(name, context),), rank=rank, shorten=short_name)]
    if environment:
        parts.append(StatusSegment((_badge(environment, context),), rank=3, shorten=short_environment))
    return parts


def _controller_segment(controller: int, *, is_kept: bool) -> StatusSegment:
    """Return the active controller. If it `is_kept`, it outlasts the rate, and shrinks to its symbol first."""
    whole, short = (_muted_line(f"{label} {controller}") for label in ("controller", CONTROLLER_SYMBOL))
    if is_kept:
        return StatusSegment(whole, rank=3, grow_right=True, shorten=lambda _: short, drop_rank=1)
    return StatusSegment(whole, rank=5, grow_right=True)


def _verdict_segment(verdict: HealthIndicator, min_width: int) -> StatusSegment:
    def shorten(width: int) -> Line:
        room = max(min_width, width - text_width(f"{verdict.sign} "))
        words = verdict.shorten(room) if verdict.shorten else cut(verdict.words, room)
        return (replace(verdict, words=words).run,)

    return StatusSegment((verdict.run,), rank=2, shorten=shorten)


def _muted_line(text: str) -> Line:
    return (TextRun(text, Tone.MUTED),)


def age_line(heard_s: float | None, period_s: float, *, paused_s: float | None = None) -> Line:
    """Return the freshness indicator: `live` within two poll periods, the data's age after that, or `PAUSED`
    with its age.
    """
    if paused_s is not None:
        return (TextRun(f"PAUSED {age(paused_s)}", Tone.WARN),)
    if heard_s is None:
        return ()
    if heard_s < 2 * period_s:
        return (TextRun(_LIVE, Tone.GOOD),)
    return (TextRun(f"{age(heard_s)} old", Tone.WARN),)


def stale_age(heard_s: float | None, period_s: float) -> float | None:
    """Return the age of the data if it is too old to count as current, and None otherwise."""
    return heard_s if heard_s is not None and heard_s >= max(5.0, 4 * period_s) else None


def _lock_indicator(context: HeaderContext) -> TextRun | None:
    """Return the `read-only`, `locked` or `UNLOCKED` indicator, or None if changes are unrestricted."""
    if context.is_read_only:
        return TextRun("read-only", Tone.ACCENT)
    if context.is_locked:
        return TextRun("locked", Tone.ACCENT)
    return None if context.unlocked_s is None else TextRun(f"UNLOCKED {age(context.unlocked_s)}", Tone.WARN)


def _badge(text: str, context: HeaderContext) -> TextRun:
    """Style the cluster's name or environment, on a coloured background if it has a colour or is production."""
    color = context.color or (PRODUCTION_COLOR if is_production(context.environment) else None)
    if color is not None:
        return TextRun(f" {safe(text)} ", BADGES[color])
    return TextRun(safe(text), Tone.ACCENT if context.environment else Tone.TITLE)


def _broker_count(snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> Line:
    """Format the number of live and known brokers, such as `2/3 brokers`, highlighted if any are down or unknown."""
    if not snapshot.brokers_loaded:
        return _muted_line(f"{UNKNOWN} brokers")
    known = len(snapshot.brokers)
    if snapshot.is_unanswered or snapshot.listener_fault:
        return (TextRun(f"{UNKNOWN}/{known} brokers", Tone.BAD),)
    up = count_brokers_up(snapshot, problems)
    return (TextRun(f"{up}/{known} brokers", Tone.MUTED if up == known else Tone.BAD),)
