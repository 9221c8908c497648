"""What the formats of records have in common. Each turns a batch into lines, column by column."""

from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from typing import NamedTuple

from ktui.adapters.records.lazy_records import in_batches
from ktui.adapters.records.record import Record
lazy from ktui.adapters.records.decoding.decoder import Decoder


class Lines(NamedTuple):
    """The output for consecutive records, which is written at once."""

    text: str
    records: int


type LineFormat = Callable[[Sequence[Record]], Iterator[Lines]]
"""A function that formats a batch that its decoder has prepared."""


async def format_records(
    records: Sequence[Record], format_lines: LineFormat, decoder: Decoder | None
) -> AsyncIterator[Lines]:
    """Decode and format records in batches of bounded size. Raises the error of a decoder command."""
    for batch in in_batches(records):
        if decoder is not None:
            await decoder.prepare_or_raise(batch)
        for lines in format_lines(batch):
            yield lines
