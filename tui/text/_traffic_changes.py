"""The words for a change in a topic's traffic. They inform, so they never take the tone of a warning."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates._change_rule import TrafficChange
from ktui.adapters.rates._changes import Changes
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.text.formats import rate
from ktui.widgets.text.cells import TextRun, Tone

MARK_WIDTH: Final = len(" ▲ surge 14m ago, was 1.2k")
SHORT_MARK_WIDTH: Final = len(" ▲ surge 14m")
TINY_MARK_WIDTH: Final = len("▲14m")
_RANKS: Final = {"stop": 0, "drop": 1, "surge": 1, "new": 2}
VERBS: Final = {"surge": "surged", "drop": "slowed down", "stop": "stopped", "new": "became active"}


def notable_changes(rates: RatesSnapshot, topics: TopicMap) -> Changes:
    """Return the changes of applications' topics: stops first, new traffic last, and otherwise largest first."""
    ranked = sorted(
        (rates.changes or {}).items(),
        key=lambda item: (_RANKS[item[1].kind], -abs(item[1].after - item[1].before)),
    )
    return {
        name: change
        for name, change in ranked
        if (topic := topics.get(name)) is not None and not topic.belongs_to_kafka
    }


def change_symbol(change: TrafficChange) -> str:
    return "▲" if change.after > change.before else "▼"


def change_mark(change: TrafficChange, now: float, width: int) -> TextRun:
    """Return as much of ` ▼ stop 6m ago, was 12` as fits."""
    minutes = round(now - change.at) // 60  # Rounded down like other ages, so that events keep their order.
    symbol, age = change_symbol(change), f"{minutes}m" if minutes > 0 else "<1m"
    if change.may_be_earlier:
        age = f"≥{age}" if minutes > 0 else "?m"
    short = f" {symbol} {change.kind} {age}"
    full = f"{short} ago, was {rate(change.before)}" if change.before else f"{short} ago"
    tiny = f" {symbol} {age}", f" {symbol}{age}", f"{symbol}{age}", symbol
    forms = (full, f"{short} ago", short, f" {symbol}{change.kind} {age}", *tiny)
    return TextRun(next((text for text in forms if len(text) <= width), ""), Tone.ACCENT)
