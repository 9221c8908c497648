import asyncio
import os
import signal
import threading
import time
from collections.abc import Iterable

import pytest

from ktui.adapters.changes.operations.produce import ProduceProgress
from ktui.adapters.client.protocol.compression import MAX_DECOMPRESSED_BYTES
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.records.writing.lines import JsonLineParser, TextLineParser
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import record_size_limit
from ktui.tui.cli.exits import exit_code_for
from ktui.tui.cli.records import produce
from ktui.tui.cli.records.produce import build_line_parser
from ktui.tui.cli.records.produce_runner import InputRecords
from ktui.tui.cli.records.registry_options import RegistryOptions
from ktui.tui.cli.root import command_line
from ktui.tui.profiles.config import config_path
from tests.adapters.records.writing.singly import parse_line
from tests.support.patience import PATIENCE_S

DEFAULTS = {
    "as_json": False, "key": None, "key_separator": None, "headers": (), "partition": None,
    "keep_partition": False, "keep_timestamp": False,
}  # fmt: skip


def test_produce_configures_its_line_parser_from_the_command_line_options() -> None:
    assert build_line_parser(**DEFAULTS) == TextLineParser()  # type: ignore[arg-type]
    given = {**DEFAULTS, "key": "k\udcff", "headers": ("a=1", "a="), "partition": 3}
    assert build_line_parser(**given) == TextLineParser(b"k\xff", None, (("a", b"1"), ("a", b"")), 3)  # type: ignore[arg-type]
    assert build_line_parser(**{**DEFAULTS, "key_separator": r"\t", "keep_bytes": True}) == TextLineParser(  # type: ignore[arg-type]
        separator=b"\t", keeps_bytes=True
    )
    given = {**DEFAULTS, "as_json": True, "keep_partition": True, "keep_timestamp": True}
    assert build_line_parser(**given) == JsonLineParser(keeps_partition=True, keeps_timestamp=True)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    "given",
    [
        {"key": "k", "key_separator": ":"},
        {"key_separator": ""},
        {"as_json": True, "key_separator": ":"},
        {"as_json": True, "partition": 1, "keep_partition": True},
        {"as_json": True, "keep_bytes": True},
        {"keep_partition": True},
        {"keep_timestamp": True},
        {"headers": ("a",)},
    ],
)
def test_conflicting_or_invalid_produce_options_are_refused(given: dict[str, object]) -> None:
    with pytest.raises(ConfigError):
        build_line_parser(**{**DEFAULTS, **given})  # type: ignore[arg-type]


class Chunks:
    """A stream that returns the given chunks and then ends."""

    def __init__(self, pieces: Iterable[bytes]) -> None:
        self._pieces = iter(pieces)

    def __call__(self, most: int) -> bytes:
        return next(self._pieces, b"")


async def values(records: InputRecords) -> list[bytes | None]:
    return [value async for batch in records if batch is not None for value in batch.values]


@pytest.mark.slow
async def test_produce_splits_input_lines_regardless_of_chunk_boundaries() -> None:
    text = b"\xef\xbb\xbfone\ntwo\r\n\nfour\xff\nlast"
    expected = [b"one", b"two", b"", b"four\xff", b"last"]
    for size in range(1, len(text) + 1):
        pieces = [text[at : at + size] for at in range(0, len(text), size)]
        assert await values(InputRecords(TextLineParser(), Chunks(pieces))) == expected
    assert await values(InputRecords(TextLineParser(), Chunks([b"one\n"]))) == [b"one"]
    assert await values(InputRecords(TextLineParser(), Chunks([]))) == []


async def test_produce_counts_blank_json_input_lines_when_numbering_lines() -> None:
    records = InputRecords(JsonLineParser(), Chunks([b'\n{"value":"a"}\n\n{"value":"b"}']))
    assert [number async for batch in records if batch is not None for number in batch.numbers] == [2, 4]


async def test_interrupted_produce_discards_a_truncated_last_input_line() -> None:
    loop = asyncio.get_running_loop()
    chunks = [b"whole\ntrunc"]
    seen = []

    def read(_: int) -> bytes:
        if not chunks:
            signal.raise_signal(signal.SIGUSR1)
        return chunks.pop() if chunks else b""

    async def consume() -> None:
        async for record in InputRecords(TextLineParser(), read):
            if record is not None:
                seen.extend(record.values)
                time.sleep(0.05)  # noqa: ASYNC251 - the loop is busy while the signal and the end of input arrive

    task = asyncio.ensure_future(consume())
    loop.add_signal_handler(signal.SIGUSR1, task.cancel)
    try:
        await asyncio.wait([task])
    finally:
        loop.remove_signal_handler(signal.SIGUSR1)
    assert (task.cancelled(), seen) == (True, [b"whole"])


@pytest.mark.slow
@pytest.mark.parametrize("max_message_bytes", [100, None])
async def test_produce_stops_reading_an_endless_line_and_exits_2(max_message_bytes: int | None) -> None:
    pieces = iter([b"one\n", *[b"x" * (MAX_DECOMPRESSED_BYTES * 3 // 5)] * 9])
    limit = record_size_limit("t", max_message_bytes, 100)
    records = InputRecords(TextLineParser(), lambda _: next(pieces), ProduceProgress(limit=limit))
    with pytest.raises(AdapterError, match=r"^line 2 is longer than 67,108,868 bytes$") as raised:
        await values(records)
    assert exit_code_for(raised.value) == 2
    assert len([*pieces]) == 6  # One chunk is read ahead.


async def test_produce_input_reader_yields_none_while_waiting_for_the_rest_of_a_line() -> None:
    source, sink = os.pipe()
    request_seen = threading.Event()

    def read(most: int) -> bytes:
        request_seen.set()
        return os.read(source, most)

    seen = asyncio.Queue[NewRecord | None]()

    async def gather() -> None:
        async for record in InputRecords(TextLineParser(), read):
            await seen.put(record and record.at(0))

    gathering = asyncio.create_task(gather())
    try:
        os.write(sink, b"one\ntw")
        while (record := await asyncio.wait_for(seen.get(), PATIENCE_S)) is None:
            pass
        assert record.value == b"one"
        assert await asyncio.wait_for(seen.get(), PATIENCE_S) is None
        os.write(sink, b"o\n")
        assert (await asyncio.wait_for(seen.get(), PATIENCE_S)) == NewRecord(b"two", number=2)
        os.close(sink)
        await asyncio.wait_for(gathering, PATIENCE_S)
    finally:
        gathering.cancel()
        os.close(source)


async def test_produce_raises_a_config_error_if_standard_input_cannot_be_read() -> None:
    def read(most: int) -> bytes:
        raise OSError(5, "Input/output error")

    with pytest.raises(ConfigError, match="cannot read standard input"):
        await values(InputRecords(TextLineParser(), read))


@pytest.mark.parametrize(
    ("words", "url"),
    [
        (["-p", "a", "produce", "t"], None),
        (["-p", "a", "produce", "t", "--schema-registry", "http://r:1"], "http://r:1"),
        (["-p", "a", "--schema-registry", "http://r:2", "produce", "t"], "http://r:2"),
    ],
)
def test_produce_ignores_a_schema_registry_from_the_profile_or_the_environment(
    monkeypatch: pytest.MonkeyPatch, words: list[str], url: str | None
) -> None:
    """A registry from the profile or the environment is used only for reading."""
    config_path().parent.mkdir(parents=True)
    config_path().write_text("[profiles.a]\nbootstrap_servers = 'h:1'\nschema_registry = 'http://r:3'\n")
    monkeypatch.setenv("KTUI_SCHEMA_REGISTRY", "http://r:4")
    calls: list[RegistryOptions | None] = []

    def write(*_: object, by: RegistryOptions | None, **others: object) -> None:
        calls.append(by)

    monkeypatch.setattr("ktui.tui.cli.records.produce.produce_lines", write)
    monkeypatch.setattr(produce, "run_command", lambda work: work())
    command_line().main(words, standalone_mode=False)
    assert calls == [None if url is None else RegistryOptions(url)]


def test_key_or_value_equal_to_the_null_marker_is_parsed_as_null() -> None:
    lines = build_line_parser(**{**DEFAULTS, "key_separator": ":", "null_marker": "null"})  # type: ignore[arg-type]
    assert [parse_line(lines, line, 1) for line in (b"null:nulls", b"k:null")] == [
        NewRecord(b"nulls", None),
        NewRecord(None, b"k"),
    ]


@pytest.mark.extended
async def test_line_that_spans_two_thousand_reads_is_one_record() -> None:
    records = InputRecords(TextLineParser(), Chunks([b"x" * 16_384] * 2_000))
    assert list(map(len, await values(records))) == [16_384 * 2_000]
