"""Text files as editors and systems save them: the same text, or a message that names the cause."""

import codecs
import io
import os
import random
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import STANDARD_INPUT, decode_text_file, read_text

LETTERS = 'ab=" {}\tü€😀\n'


def test_text_is_decoded_identically_regardless_of_mark_and_line_endings() -> None:
    chance = random.Random(7)
    for _ in range(300):
        text = "x" + "".join(chance.choices(LETTERS, k=chance.randrange(40)))
        saved = text.replace("\n", chance.choice(("\n", "\r\n", "\r")))
        encoding = chance.choice(("utf-8", "utf-8-sig"))
        assert decode_text_file(saved.encode(encoding), "f") == text, (encoding, saved)


@pytest.mark.parametrize(
    ("data", "message"),
    [
        ("a=1\nb=ü".encode("latin-1"), "f: line 2: invalid UTF-8; save it as UTF-8"),
        (codecs.BOM_UTF8 + b"\n\xfc", "f: line 2: invalid UTF-8; save it as UTF-8"),
        ("a=1".encode("utf-16"), "f: line 1: invalid UTF-8; save it as UTF-8"),
        ("a=1".encode("utf-16-le"), "f: line 1: a NUL byte, as in a binary or UTF-16 file; save it as UTF-8"),
    ],
)
def test_an_undecodable_file_is_reported_with_the_cause(data: bytes, message: str) -> None:
    with pytest.raises(ConfigError) as raised:
        decode_text_file(data, "f")
    assert str(raised.value) == message


def test_error_for_an_oversized_file_states_the_size_limit(tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_bytes(b"#" * 2049)
    with pytest.raises(ConfigError, match=r"client\.properties exceeds the size limit of 2 KiB"):
        read_text(file, largest=2048)
    assert len(read_text(file, largest=2049)) == 2049


def test_text_read_from_a_pipe_is_cached_for_a_second_read() -> None:
    reading, writing = os.pipe()
    os.write(writing, b"client.rack=eu-1a")
    os.close(writing)
    try:
        assert [read_text(f"/dev/fd/{reading}") for _ in range(2)] == ["client.rack=eu-1a"] * 2
    finally:
        os.close(reading)


def test_standard_input_can_be_read_twice(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ktui.adapters.common.text_files._pipe_contents", {})
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(b"inv,0,5\r\n")))
    assert [read_text(STANDARD_INPUT) for _ in range(2)] == ["inv,0,5\n"] * 2
