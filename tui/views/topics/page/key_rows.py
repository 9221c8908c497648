"""The rows for the most frequent keys of one topic."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.key_stats.model import KeyShare
from ktui.tui.text.formats import number
from ktui.tui.text.key_stats import format_key, format_key_partitions, format_share
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone
lazy from ktui.adapters.records.decoding.decoder import Decoder

COLUMNS: Final = (
    ColumnSpec("share", "SHARE", 7, Align.RIGHT),
    ColumnSpec("sampled", "SAMPLED", 9, Align.RIGHT),
    ColumnSpec("partition", "PARTITION", 10, Align.RIGHT),
    ColumnSpec("key", "KEY", 40, grow=True, min_width=16),
)


def rows(keys: Sequence[KeyShare], decoder: Decoder) -> list[Row]:
    """Build a row for each key, keyed by its index. The cells hold only the masked text of a key."""
    return [Row(index, _cells(key, decoder)) for index, key in enumerate(keys)]


def _cells(key: KeyShare, decoder: Decoder) -> tuple[TextRun, ...]:
    decoded = decoder.read_part(key.record, RecordPart.KEY)
    return (
        TextRun(format_share(key.share), value=key.share),
        TextRun(number(key.count), Tone.MUTED),
        TextRun(format_key_partitions(key), value=key.partition),
        TextRun(format_key(decoded), Tone.ACCENT if decoded.text else Tone.MUTED, value=decoded.text),
    )
