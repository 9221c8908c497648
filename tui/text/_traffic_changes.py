"""The words for a change in a topic's traffic. They inform, so they never take the tone of a warning."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates._change_rule import TrafficChange
from ktui.adapters.rates._changes import Changes, is_recent
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.text.formats import age, rate
from ktui.widgets.text.cells import TextRun, Tone

MARK_WIDTH: Final = len(" ▲ surge 14m ago, was 1.2k")
SHORT_MARK_WIDTH: Final = len(" ▲ surge 14m")
TINY_MARK_WIDTH: Final = len("▲14m")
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


def change_symbol(change: TrafficChange) -> str:
    return "▲" if change.after > change.before else "▼"


def change_mark(change: TrafficChange, now: float, width: int) -> TextRun:
    """Return as much of ` ▼ stop 6m ago, was 12` or ` paused 40s, 6m ago` as fits."""
    seconds = round(now - change.at)
    # Rounded down like other ages, so that events keep their order.
    ago = age(seconds) if seconds >= 60 else "<1m"
    if change.may_be_earlier:
        ago = f"≥{ago}" if seconds >= 60 else "?m"
    if change.kind == "pause":
        lasted = f" paused {age(change.lasted_s)}"
        return TextRun(_longest_that_fits((f"{lasted}, {ago} ago", lasted, " paused"), width), Tone.MUTED)
    symbol = change_symbol(change)
    short = f" {symbol} {change.kind} {ago}"
    full = f"{short} ago, was {rate(change.before)}" if change.before else f"{short} ago"
    tiny = f" {symbol} {ago}", f" {symbol}{ago}", f"{symbol}{ago}", symbol
    forms = (full, f"{short} ago", short, f" {symbol}{change.kind} {ago}", *tiny)
    return TextRun(_longest_that_fits(forms, width), Tone.ACCENT)


def _longest_that_fits(forms: Sequence[str], width: int) -> str:
    return next((text for text in forms if len(text) <= width), "")
