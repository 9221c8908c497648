"""A damaged segment or snapshot, on disk or live, gives either the whole state or a report of the damage."""

import asyncio
import random
from collections.abc import Iterator, Sequence
from itertools import accumulate
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from ktui.adapters.common.errors import ConfigError, ProtocolError
from ktui.adapters.kraft.decoding import reader
from ktui.adapters.polling.log_coverage import LogState
from ktui.adapters.recordings.metadata_tape import MetadataLogTape
from ktui.adapters.recordings.player import Player
from tests.adapters.kraft.followers import Following, running, until
from tests.adapters.kraft.quorum import Quorum
from tests.adapters.kraft.record_builders import partition, topic
from tests.adapters.kraft.reference_log import batch_bytes, batch_of
from tests.support.sweeps import sweep

BEGAN: Final = 1_700_000_000
NAMES: Final = [f"topic-{number}" for number in range(5)]
HEADER_BYTES: Final = 61
SECTOR_BYTES: Final = 512
each_place = pytest.mark.parametrize("index", [0, 2, -1], ids=["first", "middle", "last"])


def creation(number: int, offset: int) -> bytes:
    """Return a batch of two records that creates a topic."""
    topic_id = bytes([number + 1]) * 16
    records = [topic(NAMES[number], topic_id), partition(topic_id=topic_id)]
    return batch_of(records, offset, at_ms=1000 * (BEGAN + number))


def snapshot_of(topics: int) -> list[bytes]:
    at_ms = 1000 * (BEGAN + topics - 1)
    return [
        batch_bytes([bytes(11)], 0, keys=[b"\0\0\0\3"], at_ms=at_ms),
        *(creation(number, 1 + 2 * number) for number in range(topics)),
        batch_bytes([bytes(3)], 1 + 2 * topics, keys=[b"\0\0\0\4"], at_ms=at_ms),
    ]


LOG: Final = [creation(number, 2 * number) for number in range(5)]
END: Final = 10
SNAPSHOT: Final = snapshot_of(5)


def damaged(batches: Sequence[bytes], index: int) -> Iterator[tuple[str, bytes]]:
    """Yield the file with each bit of one header flipped, and with blocks of that batch zeroed or cut off."""
    data = b"".join(batches)
    start = sum(map(len, batches[:index]))
    rng = random.Random(index)
    end = start + len(batches[index])
    for bit in sweep(range(8 * HEADER_BYTES), one_in=8, seed=index):
        at = start + bit // 8
        yield f"flip {bit}", data[:at] + bytes([data[at] ^ 1 << bit % 8]) + data[at + 1 :]
    blocks = [(rng.randrange(start, end), rng.choice([4, 16, 200])) for _ in range(15)]
    for at, size in [(start, HEADER_BYTES), (start, end - start), (start + 8, 13), (end, 1), *blocks]:
        yield f"zero {at}+{size}", (data[:at] + bytes(size) + data[at + size :])[: len(data)]
        yield f"overwrite {at}+{size}", (data[:at] + b"\2" * size + data[at + size :])[: len(data)]
        yield f"truncate {at}", data[:at]


def write_segment(directory: Path, offset: int, data: bytes) -> None:
    (directory / f"{offset:020}.log").write_bytes(data)


def write_checkpoint(directory: Path, offset: int, data: bytes) -> None:
    (directory / f"{offset:020}-{1:010}.checkpoint").write_bytes(data)


class Result(NamedTuple):
    topics: list[str]
    is_damaged: bool


WHOLE: Final = Result(NAMES, False)


def replay(directory: Path) -> Result:
    try:
        player = Player(tape := MetadataLogTape(directory))
        player.seek(tape.ends_at)
    except ConfigError, ProtocolError:
        return Result([], True)
    assert BEGAN <= tape.begins_at <= tape.ends_at < BEGAN + len(NAMES)
    return Result([one.name for one in player.snapshot.topics], tape.is_damaged)


async def load(quorum: Quorum) -> Result:
    following = Following(quorum)
    try:
        async with asyncio.timeout(30):
            await following.load()
    except ProtocolError:
        return Result([], True)
    return Result(following.names(), False)


@pytest.mark.slow
@pytest.mark.extended(unless=["plain-first", "plain-middle", "preallocated-last"])
@each_place
@pytest.mark.parametrize(("padding", "window"), [(0, 10_000), (2_000, 300)], ids=["plain", "preallocated"])
def test_active_segment_is_whole_or_reported_unless_only_its_end_is_missing(
    index: int, padding: int, window: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "WINDOW_BYTES", window)
    intact = b"".join(LOG)
    for name, data in damaged(LOG, index):
        write_segment(tmp_path, 0, stored := data + bytes(padding))
        expected = NAMES
        if intact.startswith(data.rstrip(b"\0")):  # No reader can tell this from a shorter log.
            expected = NAMES[: sum(map(stored.startswith, accumulate(LOG)))]
        elif name == f"overwrite {len(intact) - len(LOG[-1]) + 8}+13":
            expected = NAMES[:-1]  # Without its checksum, a last batch with a larger length looks unfinished.
        result = replay(tmp_path)
        assert result.is_damaged or result.topics == expected, name


@pytest.mark.slow
@pytest.mark.extended(unless=["middle"])
@each_place
def test_closed_segment_is_whole_or_reported(index: int, tmp_path: Path) -> None:
    write_segment(tmp_path, END, b"")
    for name, data in damaged(LOG, index):
        write_segment(tmp_path, 0, data)
        assert (result := replay(tmp_path)).is_damaged or result == WHOLE, name


@pytest.mark.slow
@pytest.mark.extended(unless=["middle"])
@each_place
def test_checkpoint_is_whole_or_reported(index: int, tmp_path: Path) -> None:
    for name, data in damaged(SNAPSHOT, index):
        write_checkpoint(tmp_path, END, data)
        assert (result := replay(tmp_path)).is_damaged or result == WHOLE, name


@pytest.mark.slow
@pytest.mark.extended(unless=["middle"])
@each_place
async def test_live_log_is_whole_or_reported(index: int) -> None:
    starts = [0, *accumulate(map(len, LOG))]
    for name, data in damaged(LOG, index):
        log = [(2 * n, data[starts[n] : starts[n + 1]]) for n in range(len(LOG))]
        result = await load(Quorum(log=log, high_watermark=END))
        assert result.is_damaged or result == WHOLE, name


@pytest.mark.slow
@pytest.mark.extended(unless=["middle"])
@each_place
async def test_live_snapshot_is_whole_or_reported(index: int) -> None:
    rng = random.Random(index)
    for name, data in damaged(SNAPSHOT, index):
        quorum = Quorum(snapshot=(END, 1, data), high_watermark=END, slice_bytes=rng.randrange(300, 1_500))
        assert (result := await load(quorum)).is_damaged or result == WHOLE, name


def test_intact_files_are_not_reported(tmp_path: Path) -> None:
    write_checkpoint(tmp_path, END, b"".join(SNAPSHOT))
    assert replay(tmp_path) == WHOLE
    write_segment(tmp_path, 0, b"".join(LOG[:2]) + bytes(100_000))
    write_segment(tmp_path, 4, b"".join(LOG[2:]) + bytes(100_000))
    assert replay(tmp_path) == WHOLE


def test_checkpoint_with_only_its_header_is_not_an_empty_cluster(tmp_path: Path) -> None:
    write_checkpoint(tmp_path, END, SNAPSHOT[0])
    assert replay(tmp_path).is_damaged


@pytest.mark.slow
def test_torn_last_write_is_harmless(tmp_path: Path) -> None:
    for size in range(len(LOG[-1])):
        write_segment(tmp_path, 0, b"".join(LOG[:-1]) + LOG[-1][:size])
        assert replay(tmp_path) == Result(NAMES[:-1], False), size


@pytest.mark.slow
def test_torn_last_write_in_a_preallocated_segment_is_harmless(tmp_path: Path) -> None:
    data = b"".join(LOG) + batch_of([partition(index) for index in range(50)], END)
    for size in range(3 * SECTOR_BYTES, len(data), SECTOR_BYTES):
        write_segment(tmp_path, 0, data[:size].ljust(100_000, b"\0"))
        assert replay(tmp_path) == WHOLE, size


def test_replay_resumes_at_a_checkpoint_within_the_damaged_segment(tmp_path: Path) -> None:
    write_checkpoint(tmp_path, 6, b"".join(snapshot_of(3)))
    write_segment(tmp_path, 0, b"".join([LOG[0], bytes(len(LOG[1])), *LOG[2:]]))
    assert replay(tmp_path) == Result(NAMES, True)


@pytest.mark.slow
@pytest.mark.parametrize("byte", [5, 9, 12, 70], ids=["offset", "length", "epoch", "record"])
async def test_damage_while_following_falls_back_to_polling(
    byte: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.kraft.source.FALLBACK_AFTER_S", 0.1)
    quorum = Quorum()
    batch = bytearray(LOG[1])
    batch[byte] ^= 1
    quorum.append(LOG[0], 2)
    async with running(quorum) as source:
        await until(lambda: source.health_hint.is_live)
        quorum.append(bytes(batch), 2)
        quorum.append(LOG[2], 2)
        await until(lambda: source.health_hint.state is LogState.STALE)
        assert source.fault() is not None
