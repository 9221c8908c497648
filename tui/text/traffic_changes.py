"""The words for a change in a topic's traffic. They inform, so they never take the tone of a warning."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.changes import Changes, is_recent
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.text.formats import age, rate
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import TextRun, Tone

MARK_WIDTH: Final = len(" stopped 14m ago, was 1.2k")
SHORT_MARK_WIDTH: Final = len(" stopped ≥14m")
TINY_MARK_WIDTH: Final = len(" stop 14m")
_WIDTHS: Final = ((MARK_WIDTH, 12), (SHORT_MARK_WIDTH, 7), (TINY_MARK_WIDTH, 3), (len(" stop 4m"), 2))
"""The widths of marks, each with the cells that it must leave to a sparkline."""
_MARK_VERBS: Final = {"surge": "surged", "drop": "dropped", "stop": "stopped", "new": "started"}
_TINY_VERBS: Final = {"surge": "surge", "drop": "drop", "stop": "stop", "new": "start"}
_RANKS: Final = {"stop": 0, "drop": 1, "surge": 1, "new": 2, "pause": 3}
_VERBS: Final = {"surge": "surged", "drop": "slowed down", "stop": "stopped", "new": "became active"}


def marked_changes(rates: RatesSnapshot, topics: TopicMap) -> Changes:
    """Return the changes of applications' topics, each of which has a mark on its row."""
    return {
        name: change
        for name, change in (rates.changes or {}).items()
        if (topic := topics.get(name)) is not None and not topic.belongs_to_kafka
    }


def notable_changes(rates: RatesSnapshot, topics: TopicMap) -> Changes:
    """Return the recent marked changes: stops first, then changes of level, new traffic and pauses, each by size."""
    recent = [item for item in marked_changes(rates, topics).items() if is_recent(item[1], rates.at)]
    return dict(sorted(recent, key=lambda item: (_RANKS[item[1].kind], -abs(item[1].after - item[1].before))))


def leading_changes(rates: RatesSnapshot, topics: TopicMap) -> Changes:
    """Return the notable changes that move their rows up. A pause is over, so it does not."""
    return {name: change for name, change in notable_changes(rates, topics).items() if change.kind != "pause"}


def describe_change(change: TrafficChange) -> str:
    """Return what a topic did, such as `stopped` or `paused for 40s`."""
    verb = f"paused for {age(change.lasted_s)}" if change.kind == "pause" else _VERBS[change.kind]
    return f"{verb} by then" if change.may_be_earlier else verb


def mark_width_within(room: int) -> int:
    """Return the cells that a mark gets of the room that it shares with a sparkline."""
    return next((mark for mark, sparkline in _WIDTHS if mark + sparkline <= room), len(" paused"))


def change_mark(change: TrafficChange, now: float, width: int, times: TimeFormatter | None = None) -> TextRun:
    """Return as much of ` stopped 6m ago, was 12` or ` paused 40s, 6m ago` as fits, down to ` stop`.

    With `times`, the longest form is ` stopped 6m ago at 09:58:15, was 12`, if that time is exact. In the first
    minute, it is ` stopped at 09:58:15, was 12`.
    """
    seconds = round(now - change.at)
    # Rounded down like other ages, so that events keep their order.
    ago = age(seconds) if seconds >= 60 else "<1m"
    if change.may_be_earlier:
        ago = f"≥{ago}" if seconds >= 60 else ""  # A lower bound of less than a minute says nothing.
    if change.kind == "pause":
        lasted = f" paused {age(change.lasted_s)}"
        return TextRun(
            _longest_that_fits((f"{lasted}, {ago} ago" if ago else lasted, lasted, " paused"), width),
            Tone.MUTED,
        )
    short = f" {_MARK_VERBS[change.kind]} {ago}".rstrip()
    long = f"{short} ago" if ago else short
    was = f", was {rate(change.before)}" if change.before else ""
    at = f" at {times.clock(change.at)}" if times and not change.may_be_earlier else ""
    timed = f" {_MARK_VERBS[change.kind]}{at}" if at and seconds < 60 else f"{long}{at}"
    # The width chooses the wording, so that all marks in a column use the same one.
    whole = (f"{timed}{was}", f"{long}{was}", long, short)
    verbs = whole if width >= SHORT_MARK_WIDTH else ()
    tiny = f" {_TINY_VERBS[change.kind]}"
    forms = (*verbs, f"{tiny} {ago}".rstrip(), tiny)
    return TextRun(_longest_that_fits(forms, width), Tone.ACCENT)


def ageless_mark(change: TrafficChange) -> TextRun:
    """Return only the verb of a mark, such as ` stopped`."""
    if change.kind == "pause":
        return TextRun(" paused", Tone.MUTED)
    return TextRun(f" {_MARK_VERBS[change.kind]}", Tone.ACCENT)


def _longest_that_fits(forms: Sequence[str], width: int) -> str:
    return next((text for text in forms if len(text) <= width), "")
