"""Runs a tail's filter over record batches, without a broker."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, RecordFormats
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.scan import scan
from ktui.adapters.records.reading.start import make_filter_adapter, registry_for
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.adapters.records.reading.scan_helpers import job


async def search(
    text: str,
    records: Sequence[Record],
    formats: RecordFormats = AUTO_FORMATS,
    target: ConnectionConfig | None = None,
    *,
    all_partitions: bool = False,
    topic: str = "orders",
) -> TailContext:
    """Scan the records in batches of four, and return the tail's state."""
    spec = TailSpec(topic, formats=formats, reads_all_partitions=all_partitions)
    run = TailContext(spec, RecordBuffer(1 << 26, None))
    adapt = make_filter_adapter(registry_for(target or ConnectionConfig()), run, target)
    run.spec = TailSpec(topic, filter=adapt(parse_filter(text, 0)), formats=formats)
    made = [SampleRecord(each.offset, 1, each.key, each.value, list(each.headers)) for each in records]
    for step in scan(job(b"".join(batch(made[at : at + 4]) for at in range(0, len(made), 4))), run):
        if step.missing is not None:
            await step.missing.over()
        await run.deliver(step.matched)
    return run


def offsets(run: TailContext) -> list[int]:
    return [record.offset for record in run.receiver.window()]
