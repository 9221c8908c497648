"""What `ktui tail` writes under key and value formats."""

from __future__ import annotations

import gzip
import json

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.cli.output import AsyncStdout
from ktui.tui.cli.records import tail_runner
from ktui.tui.cli.records.decoding import create_decoder
from ktui.tui.exports.record_json import json_lines
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.tui.scripted_tail import record


class Recorded(AsyncStdout):
    def __init__(self) -> None:
        self.writes: list[bytes] = []

    async def write_bytes(self, data: bytes) -> None:
        self.writes.append(data)


async def json_writes(
    records: list[Record], formats: RecordFormats, registry: str | None = None
) -> list[bytes]:
    formats = tail_runner._output_formats(TailSpec("orders", formats=formats), (), as_json=True)
    decoder = create_decoder(ConnectionConfig(schema_registry=registry), formats)
    output = Recorded()
    await tail_runner._RecordPrinter(output, lambda each: json_lines(each, decoder), decoder).print(records)
    return output.writes


async def test_tail_json_includes_the_decoded_avro_key_even_if_the_key_format_is_hex() -> None:
    schema = {"type": "record", "name": "Key", "fields": [{"name": "id", "type": "int"}]}
    with StubRegistry() as registry:
        registry.add(1, schema)
        records = [record(0, framed(1, avro(schema, {"id": 7})))]
        (line,) = await json_writes(records, RecordFormats(DataFormat.HEX), registry.url)
    assert json.loads(line)["decoded"]["key"] == {"id": 7}


async def test_tail_writes_records_with_large_decompressed_values_one_at_a_time() -> None:
    value = gzip.compress(b"x" * (2 << 20))
    writes = await json_writes([record(n, value=value) for n in range(3)], AUTO_FORMATS)
    assert [json.loads(data)["offset"] for data in writes] == [0, 1, 2]
