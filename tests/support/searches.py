"""Runs a tail's filter over record batches, without a broker."""

from collections.abc import Sequence
from dataclasses import replace

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, RecordFormats
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.scan import scan
from ktui.adapters.records.reading.start import make_filter_adapter, registry_for
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.cli.records.tail import build_tail_spec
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
    spec = TailSpec(topic, filter=parse_filter(text, 0), formats=formats, checks_every_key=all_partitions)
    return await search_with(spec, records, target, registry_for(target or ConnectionConfig()))


def key_option(topic: str, key: str, key_format: str | None = None) -> TailSpec:
    """Return the spec of `ktui tail TOPIC --key KEY`."""
    return build_tail_spec(
        topic=topic, key=key, key_regex=None, key_format=key_format, where=(), start=None, partitions=(),
        all_partitions=False, most=None, bytes_per_s=None, follows=False, isolation="read_committed",
    )  # fmt: skip


async def search_with(
    spec: TailSpec,
    records: Sequence[Record],
    target: ConnectionConfig | None,
    registry: SchemaRegistry | None,
) -> TailContext:
    run = TailContext(spec, RecordBuffer(1 << 26, None))
    run.spec = replace(spec, filter=make_filter_adapter(registry, run, target)(spec.filter))
    await scan_records(run, records)
    return run


async def scan_records(run: TailContext, records: Sequence[Record], topic: str = "t") -> None:
    made = [SampleRecord(each.offset, 1, each.key, each.value, list(each.headers)) for each in records]
    fetched = job(b"".join(batch(made[at : at + 4]) for at in range(0, len(made), 4)))
    fetched.topic = topic
    fetched.sampler = run.sampler
    run.sample_formats(fetched.data, fetched.batches)
    for step in scan(fetched, run):
        if step.missing is not None:
            await step.missing.over()
        await run.deliver(step.matched)


def offsets(run: TailContext) -> list[int]:
    return [record.offset for record in run.receiver.window()]
