"""Text is found in schema-decoded values, not only in their bytes."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.batches.compiled_reader import has_schema_values_in
from ktui.adapters.client.batches.record_batch import HEADER_BYTES
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.scan import scan
from ktui.adapters.records.reading.start import make_filter_adapter, registry_for
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.adapters.records.reading.scan_helpers import job

ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID"]}},
        {"name": "amount", "type": "long"},
    ],
}
PAID, NEW = ({"status": status, "amount": 4_711} for status in ("PAID", "NEW"))


@pytest.fixture(scope="module")
def registry() -> Iterator[StubRegistry]:
    with StubRegistry() as stub:
        stub.add(1, ORDER)
        yield stub


async def found(text: str, target: ConnectionConfig, values: list[bytes | None], codec: int) -> list[int]:
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    run.spec = TailSpec("t", filter=make_filter_adapter(registry_for(target), run)(parse_filter(text, 0)))
    data = b"".join(
        batch([SampleRecord(n, 1, b"k" * 200, value, [])], codec=codec) for n, value in enumerate(values)
    )
    for step in scan(job(data), run):
        if step.missing is not None:
            await step.missing.over()
        await run.deliver(step.matched)
    return [record.offset for record in run.receiver.window()]


WANTED = [
    ("PAID", [0, 2]), ("value*=PAID", [0, 2]), ("value~^.*PAID", [0, 2]), ("4711", [0, 1]), ("!PAID", [1, 3]),
    ('value={"status":"NEW","amount":4711}', [1]), ("PAID or NEW", [0, 1, 2]),
]  # fmt: skip


@pytest.mark.parametrize("codec", [0, 4])
@pytest.mark.parametrize(("text", "offsets"), WANTED)
async def test_text_filter_matches_values_decoded_with_their_registry_schema(
    registry: StubRegistry, text: str, offsets: list[int], codec: int
) -> None:
    values = [framed(1, avro(ORDER, PAID)), framed(1, avro(ORDER, NEW)), b"PAID", None]
    assert await found(text, ConnectionConfig(schema_registry=registry.url), values, codec) == offsets


@pytest.mark.parametrize("text", ["PAID", "value*=4711"])
async def test_text_filter_matches_values_decoded_with_a_schema_file(tmp_path: Path, text: str) -> None:
    (tmp_path / "order.avsc").write_text(json.dumps(ORDER))
    target = ConnectionConfig(schema_files=(SchemaFile("t", str(tmp_path / "order.avsc")),))
    assert await found(text, target, [avro(ORDER, PAID)], 0) == [0]


def test_schema_encoded_values_are_detected_in_a_batch_by_their_prefix_or_header() -> None:
    def has(value: bytes | None, key: bytes | None = None, header: str = "a") -> bool:
        data = batch([SampleRecord(300, 1, key, value, [(header, b"x")])])
        return has_schema_values_in(data, HEADER_BYTES, len(data))

    assert has(framed(1, b"x"))
    assert has(framed(1, b"x"), b"k" * 300)
    assert has(None)
    assert has(b"plain", header="__value_schema_id")
    assert not has(b"plain")
    assert not has(b"plain", framed(1, b"x"))
