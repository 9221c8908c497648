"""Scanning an offsets log with gaps, other groups and transactions."""

import struct

import pytest

from ktui.adapters.client.batches.record_batch import parse_batches
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.history.batch_index import BatchIndex
from ktui.adapters.groups.history.commits import Commit, Commits
from ktui.adapters.groups.history.log_scan import LogScan
from ktui.adapters.groups.history.offsets_topic import partition_of
from tests.adapters.records.reading.batch_builders import SampleRecord, batch

TRANSACTIONAL = 0x10
CONTROL = 0x30
COMMIT = 1
ABORT = 0


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def commit(at: int, offset: int, group: str = "g", partition: int = 0) -> SampleRecord:
    """Return the record at log offset `at`, committed at time `10 * at`."""
    key = struct.pack(">h", 1) + text(group) + text("t") + struct.pack(">i", partition)
    value = struct.pack(">hqi", 3, offset, -1) + text("") + struct.pack(">q", at * 10)
    return SampleRecord(at, at * 10, key, value, [])


def transaction_marker(at: int, kind: int, producer: int) -> bytes:
    record = SampleRecord(at, at * 10, struct.pack(">hh", 0, kind), struct.pack(">hi", 0, 0), [])
    return batch([record], attributes=CONTROL, producer_id=producer)


def read(*batches: bytes, end: int, pieces: int = 1) -> tuple[LogScan, dict[TopicPartition, Commits]]:
    data = b"".join(batches)
    scan = LogScan("g", end)
    walked = parse_batches(data, 0, len(data))
    step = -(-len(walked) // pieces)
    for first in reversed(range(0, len(walked), step)):
        run_steps_sync(scan.take(BatchIndex(data, walked[first : first + step + 1])))
    return scan, run_steps_sync(scan.commits())


@pytest.mark.parametrize("pieces", [1, 2, 3])
def test_commit_history_before_a_gap_in_the_offsets_log_is_treated_as_incomplete(pieces: int) -> None:
    """Of older commits, only the newest counts, because it was current at that time."""
    of_others = batch([commit(6, 1, "other")])
    scan, result = read(
        batch([commit(1, 3)]), batch([commit(3, 5)]), of_others, batch([commit(7, 8)]), batch([commit(8, 9)]),
        end=9, pieces=pieces,
    )  # fmt: skip
    assert (scan.whole_offset, scan.whole_from, scan.newest_ms) == (6, 60, 80)
    assert result == {("t", 0): (Commit(30, 5), Commit(70, 8), Commit(80, 9))}


def test_commit_history_up_to_a_compacted_batch_is_treated_as_incomplete() -> None:
    left = batch([commit(2, 4)], base=0, last=3)
    scan, result = read(left, batch([commit(4, 5)]), end=5)
    assert scan.whole_offset == 4
    assert result == {("t", 0): (Commit(20, 4), Commit(40, 5))}


def test_latest_commit_is_found_in_a_fully_compacted_offsets_log() -> None:
    """Nothing was written for days: the newest batch has gaps, and nothing is missing since."""
    scan, result = read(batch([commit(4, 5)], base=0, last=4), end=5)
    assert (scan.whole_offset, scan.whole_from) == (5, 40)
    assert result == {("t", 0): (Commit(40, 5),)}
    assert read(batch([commit(3, 5)]), end=5)[0].whole_from is None


def test_transactional_offset_commit_applies_only_at_its_commit_marker() -> None:
    def inside(at: int, producer: int) -> bytes:
        return batch([commit(at, at)], attributes=TRANSACTIONAL, producer_id=producer)

    _, result = read(
        inside(0, 7), transaction_marker(1, COMMIT, 7), inside(2, 7), inside(3, 8),
        transaction_marker(4, ABORT, 7), transaction_marker(5, COMMIT, 8),
        inside(6, 7), end=7,
    )  # fmt: skip
    assert result == {("t", 0): (Commit(10, 0), Commit(50, 3))}


def test_transactional_commit_begun_before_a_plain_commit_does_not_override_it() -> None:
    begun = batch([commit(0, 100)], attributes=TRANSACTIONAL, producer_id=7)
    _, result = read(begun, batch([commit(1, 5)]), transaction_marker(2, COMMIT, 7), end=3)
    assert result == {("t", 0): (Commit(10, 5),)}


@pytest.mark.parametrize("codec", [1, 2, 3, 4])
def test_commits_are_read_from_compressed_batches(codec: int) -> None:
    _, result = read(batch([commit(0, 4), commit(1, 5, "gg"), commit(2, 6)], codec=codec), end=3)
    assert result == {("t", 0): (Commit(0, 4), Commit(20, 6))}


def test_a_tombstone_is_read_as_a_deleted_offset() -> None:
    gone = commit(1, 0)._replace(value=None)
    _, result = read(batch([commit(0, 4), gone]), end=2)
    assert result == {("t", 0): (Commit(0, 4), Commit(10, None))}


@pytest.mark.parametrize(("group", "partition"), [("reports", 49), ("billing", 9), ("lag-g1", 41), ("", 0)])
def test_group_id_hashes_to_the_same_offsets_topic_partition_as_in_kafka(group: str, partition: int) -> None:
    """Two of the names have a negative hash, of which Kafka takes the absolute value."""
    assert partition_of(group, 50) == partition
