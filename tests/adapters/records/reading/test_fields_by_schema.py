"""Field conditions on values that are encoded with a registry schema."""

import asyncio
from collections.abc import Iterator
from dataclasses import replace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.scan import ScanJob, scan
from ktui.adapters.records.reading.start import LiveTail, make_filter_adapter
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.adapters.records.reading.unconnected import Unconnected
from tests.support.patience import PATIENCE_S

ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": "customer", "type": "string"}, {"name": "amount", "type": "int"}],
}
WANTED = '.customer == "c2" and .amount > 1'


@pytest.fixture
def registry() -> Iterator[StubRegistry]:
    with StubRegistry() as stub:
        stub.add(7, ORDER)
        yield stub


def values() -> list[bytes]:
    """Return Avro values, a plain JSON value and a value with an unknown schema."""
    made = [framed(7, avro(ORDER, {"customer": f"c{n % 3}", "amount": n})) for n in range(9)]
    return [*made, b'{"customer": "c2", "amount": 99}', framed(8, b"\x04c2\x10")]


def record_set() -> bytes:
    return batch([SampleRecord(n, 1, b"k", value, []) for n, value in enumerate(values())])


async def matching_offsets(run: TailContext) -> list[int]:
    """Scan as a reader does and return the matching offsets."""
    from ktui.adapters.client.batches.record_batch import parse_batches

    data = record_set()
    for found in scan(ScanJob("t", 0, data, parse_batches(data, 0, len(data)), 0, None, None), run):
        if found.missing is not None:
            await asyncio.wait_for(found.missing.over(), 20)
        if found.matched:
            await run.deliver(found.matched)
    return [record.offset for record in run.receiver.window()]


async def test_field_filter_matches_schema_encoded_values_and_warns_about_missing_schemas(
    registry: StubRegistry,
) -> None:
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    by_schema = make_filter_adapter(SchemaRegistry(registry.url), run)
    run.spec = TailSpec("t", filter=by_schema(parse_filter(WANTED, 0)))
    assert await matching_offsets(run) == [2, 5, 8, 9]
    assert run.view().notes == (
        "Some values could not be decoded and are compared as bytes: schema 8 is not in the registry.",
    )
    run.spec = TailSpec("t", filter=by_schema(parse_filter(f"!({WANTED})", 0)))
    run.receiver.restart(None)
    assert await matching_offsets(run) == [0, 1, 3, 4, 6, 7, 10]


async def test_field_filter_matches_only_plain_json_values_if_no_registry_is_configured() -> None:
    run = TailContext(TailSpec("t", filter=parse_filter(WANTED, 0)), RecordBuffer(1 << 20, None))
    assert await matching_offsets(run) == [9]


async def test_buffered_records_are_refiltered_once_the_schema_is_loaded(
    registry: StubRegistry,
) -> None:
    registry.pause.clear()
    tail = LiveTail(Unconnected(ConnectionConfig(schema_registry=registry.url)), TailSpec("t"), None)
    await matching_offsets(tail._context)
    tail.want(replace(tail.spec, filter=parse_filter('.customer == "c1"', 0)))
    tail.want(replace(tail.spec, filter=parse_filter(WANTED, 0)))
    await asyncio.sleep(0.01)
    assert len(tail._context.receiver.window()) == len(values())
    assert tail._context.filter == Filter()
    registry.pause.set()
    async with asyncio.timeout(PATIENCE_S):
        while tail._context.filter == Filter():  # noqa: ASYNC110 - a thread of the registry's client comes between
            await asyncio.sleep(0.005)
    assert tail._context.filter == parse_filter(WANTED, 0)
    assert [record.offset for record in tail._context.receiver.window()] == [2, 5, 8, 9]
