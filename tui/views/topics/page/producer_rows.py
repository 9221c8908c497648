"""The rows for the producers of one topic."""

from collections.abc import Callable, Iterable
from typing import Final

from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.cells.values import time_cell
from ktui.tui.text.formats import age, number
from ktui.tui.text.open_transactions import describe_open_offsets
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone
lazy from ktui.adapters.polling.topic_producers import TopicProducer

COLUMNS: Final = (
    ColumnSpec("producer", "PRODUCER", 10, Align.RIGHT),
    ColumnSpec("transactional", "TRANSACTIONAL ID", 24, grow=True, min_width=13, holds_names=True),
    ColumnSpec("partitions", "PARTS", 5, Align.RIGHT, label="partitions"),
    ColumnSpec("last", "LAST WRITE", 12),
    ColumnSpec("open", "OPEN TRANSACTION", 54, grow=True, min_width=32),
    ColumnSpec("epoch", "EPOCH", 5, Align.RIGHT, rank=1),
)
_NONE: Final = "-"
_MAX_LISTED_PARTITIONS: Final = 3
_MIN_SPELLED_OUT_WIDTH: Final = 120
"""The terminal width below which open transactions are abbreviated, so that their start offset is not cut off."""


def rows(
    producers: Iterable[TopicProducer],
    times: TimeFormatter,
    now: float,
    matches: Callable[[str], bool],
    width: int = _MIN_SPELLED_OUT_WIDTH,
) -> list[Row]:
    """Build a row for each producer whose ID or transactional ID matches the filter, keyed by producer ID."""
    return [
        _producer_row(producer, times, now, is_short=width < _MIN_SPELLED_OUT_WIDTH)
        for producer in producers
        if matches(f"{producer.id} {_transactional_id(producer)}")
    ]


def _transactional_id(producer: TopicProducer) -> str:
    """Return the producer's transactional ID, or a dash if it has none."""
    return _NONE if producer.transaction is None else producer.transaction.transactional_id


def _producer_row(producer: TopicProducer, times: TimeFormatter, now: float, *, is_short: bool) -> Row:
    last = _NONE if producer.last_write_ms < 0 else times.exact(producer.last_write_ms / 1000, now)
    statuses = producer.open_by_status
    tone = Tone.BAD if TransactionStatus.HANGING in statuses else Tone.WARN if statuses else Tone.MUTED
    cells = (
        TextRun(str(producer.id)),
        TextRun(
            safe(_transactional_id(producer)), Tone.MUTED if producer.transaction is None else Tone.NORMAL
        ),
        TextRun(number(len(producer.on)), Tone.MUTED),
        time_cell(last, producer.last_write_ms / 1000),
        TextRun(_describe_open_transactions(producer, now, is_short=is_short), tone),
        TextRun(str(producer.epoch), Tone.MUTED),
    )
    return Row(producer.id, cells)


def _describe_open_transactions(producer: TopicProducer, now: float, *, is_short: bool) -> str:
    """Describe a producer's open transactions, as in `live for 12s on partition 1 from offset 200`.

    The short form is `live 12s: p1 from 200`.
    """
    started = None if producer.transaction is None else producer.transaction.started_at
    texts = []
    for status, offsets in producer.open_by_status.items():
        # The coordinator's start time says nothing about a transaction that the coordinator does not list.
        is_listed = status in (TransactionStatus.LIVE, TransactionStatus.COMPLETING)
        lasted = age(max(0.0, now - started)) if is_listed and started is not None else None
        places = describe_open_offsets(offsets, _MAX_LISTED_PARTITIONS, is_short=is_short)
        if is_short:
            texts.append(f"{status} {lasted}: {places}" if lasted else f"{status}: {places}")
        else:
            texts.append(f"{status} for {lasted} on {places}" if lasted else f"{status} on {places}")
    return "; ".join(texts) or _NONE
