"""The line editor of `ktui produce`, the checks of its first record, and its first partition."""

import termios
from io import BytesIO
from random import Random
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.schema_ids import ID_HEADERS
from ktui.adapters.records.writing.buffered_writer import BufferedWriter
from ktui.adapters.records.writing.lines import TextLineParser
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords
from ktui.adapters.schemas.plain_records import TopicSchemas
from ktui.tui.cli.records.line_editor import LineEditor
from ktui.tui.cli.records.produce_check import ProduceCheck
from ktui.tui.cli.records.produce_runner import InputRecords
from tests.support.random_text import random_text

KEYS = {
    "\x03": termios.VINTR, "\x04": termios.VEOF, "\x7f": termios.VERASE, "\x15": termios.VKILL,
    "\x16": termios.VLNEXT, "\x17": termios.VWERASE,
}  # fmt: skip
PLAIN = TextLineParser()
KEYED = TextLineParser(separator=b":", null=b"null")
VALUE = (RecordPart.VALUE,)


@pytest.mark.parametrize("size", [1, 2, 5, 7, 4096])
def test_editor_edits_typed_text_and_keeps_pasted_text_wherever_reads_end(size: int) -> None:
    text = random_text(Random(size), 500).encode()
    data = b"gone\x15one two \x17\xc3\xa9\x7f\x16\x03\xff\r\x1b[200~%b\r\x1b[201~\x1b[Ax\x04\x04\x03" % text
    results: list[object] = []
    echoed: list[str] = []
    editor = LineEditor(KEYS, echo=echoed.append, deliver=results.append, interrupt=results.append)
    for start in range(0, len(data), size):
        editor.feed(data[start : start + size])
    assert results == [b"one \x03\xff\n", text + b"\n", b"x", b"", termios.VINTR]
    assert {each for each in "".join(echoed) if not each.isprintable()} == {"\b", "\n"}


@pytest.mark.parametrize(
    ("data", "lines", "subjects", "option"),
    [
        (b'{\n "a": 1\n}', PLAIN, (), "--single-record"),
        (b'[{"a": 1},\r\n{}]', PLAIN, (), "--single-record"),
        (b'{"id":1,"q":1}', KEYED, (), "--key-separator"),
        (b'{"id":1}:{"q":1}', KEYED, (), "JSON key"),
        (b"[1,2],x", TextLineParser(separator=b","), (), "JSON key"),
        (b"[12:30] started", KEYED, (), None),
        (b"{}\n{}", PLAIN, VALUE, "--schema-registry"),
        (b"a:null\nb:null", KEYED, (RecordPart.KEY,), "--schema-registry"),
        (b'{"a": 1}\n{', PLAIN, (), None),
        (b'{"broken":\n', PLAIN, (), None),
        (b'{"a": 1\n{"a": 2}', PLAIN, (), None),
        (b"x\n{\ny", PLAIN, (), None),
        (b'started\nconfig:\n{\n "a": 1\n}\nready', PLAIN, (), None),
        (b'k:{\n "a": 1}', KEYED, (), "--single-record"),
        (b"[INFO] started", PLAIN, (), None),
        (b'[1]:{"a": 1}', KEYED, (), None),
        (b"a:null", KEYED, VALUE, None),
        (b"\0\0\0\0\1\2", TextLineParser(keeps_bytes=True), VALUE, None),
        (b"\2", TextLineParser(headers=((ID_HEADERS[RecordPart.VALUE], b"\1"),)), VALUE, None),
    ],
)
async def test_likely_mistake_is_reported_once_before_the_first_record(
    data: bytes,
    lines: TextLineParser,
    subjects: tuple[RecordPart, ...],
    option: str | None,
) -> None:
    check = ProduceCheck("orders", TopicSchemas(subjects), lines)
    records = InputRecords(lines, Mock(side_effect=[data, b""]), check=check)
    items = [item async for item in records if item]
    harms = [item for item in items if isinstance(item, tuple)]
    assert harms == items[:1] if option else not harms
    assert all(option in harm.message for (harm,) in harms)
    assert [record.number for item in items[len(harms) :] for record in item] == [
        *range(1, len(data.splitlines()) + 1)
    ]


async def test_later_mistake_is_reported_before_its_line() -> None:
    data = b"\0\0\0\0\1\2\ntext"
    lines = TextLineParser(keeps_bytes=True)
    check = ProduceCheck("orders", TopicSchemas(VALUE), lines)
    records = InputRecords(lines, Mock(side_effect=[data, b""]), check=check)
    first, (harm,), second, *_ = [item async for item in records if item]
    assert ([*first.numbers], harm.message[:7], second.numbers[0]) == ([1], "line 2:", 2)


@pytest.mark.parametrize("data", [b"a\x04\x04", b"a\r\x04"])
def test_echo_ends_with_one_line_break(data: bytes) -> None:
    echoed: list[str] = []
    LineEditor(KEYS, echo=echoed.append, deliver=Mock(), interrupt=Mock()).feed(data)
    assert "".join(echoed) == "a\n"


async def test_keyless_records_can_start_at_any_partition_with_a_leader() -> None:
    topic = Mock(partitions=range(4), leaderless=(2,))
    producer = Mock(send=AsyncMock(side_effect=AdapterError("stop")))
    for _ in range(100):
        writer = BufferedWriter(producer, topic)
        await writer.put(NewRecords.of([NewRecord(b"x")]), [None])
        with pytest.raises(AdapterError):
            await writer.flush()
    assert {batch.partition for call in producer.send.mock_calls for batch in call.args[0]} == {0, 1, 3}


@pytest.mark.parametrize("chunk_bytes", [1, 7, 1 << 20])
async def test_lines_before_an_invalid_one_are_yielded_with_their_numbers(chunk_bytes):
    data = b"a:1\r\n\nb:null\n" * 700 + b"no separator\nc:3\nnone here\n"
    data = data[-60:].partition(b"null\n")[2] if chunk_bytes < 100 else data
    file = BytesIO(data)
    records = []

    async def read_all():
        async for item in InputRecords(KEYED, lambda _: file.read(chunk_bytes)):
            records.extend(item or ())

    with pytest.raises(ConfigError, match=f"^line {data.splitlines().index(b'no separator') + 1}: the key"):
        await read_all()
    lines = data.splitlines()[:-3]
    assert [(record.number, record.key, record.value) for record in records] == [
        (number, line[:1], b"1" if line == b"a:1" else None) for number, line in enumerate(lines, 1) if line
    ]


async def test_single_record_with_windows_line_endings_reaches_the_encoder() -> None:
    document = b'{\r\n "a": 1\r\n}\r\n'
    encoders = Mock(encode_value=bytes.upper)
    records = InputRecords(
        TextLineParser(encoders=encoders), Mock(side_effect=[document, b""]), is_single_record=True
    )
    assert [item.values async for item in records if item] == [[document.upper()]]
