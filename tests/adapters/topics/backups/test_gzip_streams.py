"""The threaded gzip writer and reader agree with the standard library."""

import gzip
import io
import random
import zlib
from collections.abc import Callable
from contextlib import closing
from typing import BinaryIO

import pytest

from ktui.adapters.topics.backups import gzip_reader, gzip_writer
from ktui.adapters.topics.backups.gzip_reader import open_gzip
from ktui.adapters.topics.backups.gzip_writer import GzipState, GzipWriter

GZIP_HEADER_BYTES = 10


def random_parts(chance: random.Random) -> list[bytes]:
    return [
        chance.randbytes(chance.choice((0, 1, 10, 50))) * chance.choice((1, 2, 30))
        for _ in range(chance.randint(1, 4))
    ]


def content_or_none(open_stream: Callable[[BinaryIO], io.BufferedIOBase], data: bytes) -> bytes | None:
    try:
        with open_stream(io.BytesIO(data)) as stream:
            return stream.read()
    except EOFError, zlib.error, gzip.BadGzipFile:
        return None


@pytest.mark.slow
def test_pieces_form_one_gzip_member_whose_end_can_be_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gzip_writer, "_PIECE_BYTES", 50)
    for seed in range(50):
        parts = random_parts(random.Random(seed))
        file = io.BytesIO()
        with closing(GzipWriter(file.write)) as writer:
            for part in parts:
                writer.write(part)
            state = writer.flush()
        for end in (b"first", b"second"):
            assert zlib.decompress(file.getvalue() + state.end_with(end), 31) == b"".join(parts) + end, seed


def test_the_stored_size_wraps_around_at_4_gib() -> None:
    assert GzipState(size=2**32 - 1).end_with(b"abc")[-4:] == (2).to_bytes(4, "little")


@pytest.mark.slow
def test_reader_accepts_and_rejects_the_same_files_as_the_gzip_module(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for seed in range(100):
        chance = random.Random(seed)
        monkeypatch.setattr(gzip_reader, "_INPUT_BYTES", chance.choice((1, 7, 1_000)))
        monkeypatch.setattr(gzip_reader, "_PIECE_BYTES", chance.choice((50, 10_000)))
        members = [
            gzip.compress(part, mtime=0) + bytes(chance.choice((0, 9))) for part in random_parts(chance)
        ]
        intact = b"".join(members)
        flipped = bytearray(intact)
        flipped[chance.randrange(GZIP_HEADER_BYTES, len(members[0]))] ^= 1 << chance.randrange(8)
        truncated = intact[: chance.randrange(1, len(intact))]
        for data in (intact, bytes(flipped), truncated, intact + b"x", intact + b"garbage"):
            assert content_or_none(open_gzip, data) == content_or_none(gzip.open, data), seed
