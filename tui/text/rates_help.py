"""The help's words about throughput: what is counted, what is estimated, and what asking costs."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.rates.partition_history import MOST_PARTITIONS
from ktui.adapters.rates.view import RatesView
from ktui.tui.text.formats import counted, number, rate, size
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, Run, Tone, line
from ktui.widgets.text.fitting import wrap_line

WORDS: Final = (
    "Messages a second are how fast the end offsets grow: records that all in-sync replicas have. "
    "Markers of transactions and records of aborted ones count too. Compaction, retention and "
    "deleting records take nothing away: a rate is never negative.",
    "The rate of a broker and the chart of the cluster count internal topics too; the header does not.",
    "The number is the mean of the last five seconds and begins anew on a step of more than half.",
    "Bytes a second marked est. are messages times the mean size of a record on disk, compressed as it is, "
    "found from the growth of the leaders' logs. Without the mark they are the brokers' own counters.",
    "Topics on the screen, marked topics and topics that move are asked for every second, the others in turn. "
    "Partitions keep five minutes of history while they are on the screen, marked, or in a chart.",
)
_WIDTH: Final = 74


def rates_lines(rates: RatesView) -> Iterator[Line]:
    yield (Run("Throughput", Tone.TITLE),)
    for sentence in (*WORDS, *_now(rates)):
        for piece in wrap_line(line(sentence), _WIDTH):
            yield (Run("  "), *piece)


def left_out_words(rates: RatesView) -> str | None:
    """What of the marked has no history, for there is no room; None: all of it has."""
    if not rates.pins_left_out:
        return None
    left_out = counted(rates.pins_left_out, "partition")
    return f"{left_out} in charts or marked keep no history: there is room for {number(MOST_PARTITIONS)}"


def _now(rates: RatesView) -> Iterator[str]:
    if rates.active_period_s > 1:
        yield f"So many topics move that each is asked for every {rates.active_period_s:g} s."
    if rates.shortened:
        yield safe(rates.shortened)
    if words := left_out_words(rates):
        yield f"{words[0].upper()}{words[1:]}."
    if rates.own is not None:
        asked, moved = rate(rates.own.requests_per_s), size(round(rates.own.bytes_per_s))
        yield f"ktui itself, just before this page: {asked} requests/s, {moved} bytes/s both ways."
