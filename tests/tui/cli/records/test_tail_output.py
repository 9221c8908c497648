"""What `ktui tail` writes under key and value formats, and what it escapes."""

import gzip
import json
import sys
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.cli import exits
from ktui.tui.cli.output import AsyncStdout
from ktui.tui.cli.records import tail_runner
from ktui.tui.cli.records.decoding import create_decoder
from ktui.tui.exports.record_json import json_lines
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.change_runner import run
from tests.tui.scripted_tail import record

CONTROLS = ("\x1b[2J", "\x07", "\r", "\x7f", "\x9b", "\u202e")
"""An escape sequence, other C0 controls, DEL, a C1 control and a direction override."""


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


@pytest.mark.slow
async def test_tail_writes_records_with_large_decompressed_values_one_at_a_time() -> None:
    value = gzip.compress(b"x" * (2 << 20))
    writes = await json_writes([record(n, value=value) for n in range(3)], AUTO_FORMATS)
    assert [json.loads(data)["offset"] for data in writes] == [0, 1, 2]


@pytest.mark.parametrize("control", [CONTROLS[0], "".join(CONTROLS)], ids=["escape", "all"])
@pytest.mark.parametrize("output", ["", "--json", "--csv"], ids=["text", "json", "csv"])
@pytest.mark.parametrize(
    "selection",
    [
        "orders",
        "ord*",
        "orders --latest-per-key",
        "orders --value-format json",
        "orders --fields .note",
        "orders --fields key,value,header.trace,.note",
        "orders --count-by key --count-by header.trace --count-by .note",
    ],
)
def test_no_output_format_passes_a_records_control_characters_to_a_terminal(
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
    selection: str,
    output: str,
    control: str,
) -> None:
    text = f"begin{control}end"
    value = json.dumps({"note": text, text: 1}, ensure_ascii=False).encode()
    headers = [("trace", text.encode()), (text, b"1")]
    cluster = SimulatedCluster()
    (log,) = cluster.create("orders")
    log.append_encoded(batch([SampleRecord(0, 1, text.encode(), value, headers)]))
    log.append([(b"plain", text.encode())])
    brokers = SimpleNamespace(
        target=cluster.target, pool=cluster.pool, find_once=AsyncMock(), close=AsyncMock()
    )
    monkeypatch.setattr(tail_runner, "create_broker_lookup", lambda _: brokers)
    monkeypatch.setattr(tail_runner, "settle_masks", AsyncMock(return_value=cluster.target))
    monkeypatch.setattr(exits, "exit_process", sys.exit)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "1000")

    assert run(f"tail {selection} {output} --allow-incomplete") == 0

    printed = capfd.readouterr()
    assert "begin" in printed.out
    assert {each for each in printed.out + printed.err if not each.isprintable()} <= {"\n", "\t"}
