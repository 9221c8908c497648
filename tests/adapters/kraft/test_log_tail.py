"""The log tail releases only committed batches, and drops those that a new leader lacks."""

import pytest

from ktui.adapters.kraft.decoding.batches import CorruptLogBatchError
from ktui.adapters.kraft.follower import LogTail
from tests.adapters.kraft.reference_log import Record, batch_of

NO_OP = Record(20, {})


def batch(base: int, size: int = 1, *, epoch: int = 1) -> bytes:
    return batch_of([NO_OP] * size, base, epoch=epoch)


def committed_ranges(tail: LogTail, high_watermark: int) -> list[tuple[int, int]]:
    return [(b.base_offset, b.last_offset) for b in tail.pop_committed(high_watermark)]


def test_uncommitted_metadata_log_batches_are_held_back() -> None:
    tail = LogTail(0, 0)
    tail.read(batch(0, 2) + batch(2) + batch(3, 2))
    assert (tail.next_offset, tail.last_epoch, tail.applied) == (5, 1, 0)
    assert committed_ranges(tail, -1) == []
    assert committed_ranges(tail, 3) == [(0, 1), (2, 2)]
    assert (tail.next_offset, tail.applied) == (5, 3)
    assert committed_ranges(tail, 4) == []
    assert committed_ranges(tail, 5) == [(3, 4)]


def test_duplicate_and_incomplete_batches_in_a_fetch_response_are_skipped() -> None:
    tail = LogTail(3, 1)
    tail.read(batch(0, 3) + batch(3) + batch(4)[:-1])
    assert committed_ranges(tail, 10) == [(3, 3)]
    assert tail.next_offset == 4


@pytest.mark.parametrize(
    "records", [batch(5), batch(2, 3), batch(4, epoch=0)], ids=["hole", "overlap", "epoch"]
)
def test_out_of_sequence_metadata_log_batch_is_rejected_as_corrupt(records: bytes) -> None:
    with pytest.raises(CorruptLogBatchError, match="does not follow offset 4"):
        LogTail(4, 1).read(records)


def test_metadata_log_divergence_drops_uncommitted_batches() -> None:
    tail = LogTail(3, 1)
    tail.read(batch(3) + batch(4, 2) + batch(6, epoch=2))
    assert tail.truncate(6, 1)
    assert (tail.next_offset, tail.last_epoch) == (6, 1)
    assert tail.truncate(5, 1)
    assert (tail.next_offset, tail.last_epoch) == (4, 1)
    tail.read(batch(4, 2, epoch=3))
    assert committed_ranges(tail, 6) == [(3, 3), (4, 5)]


@pytest.mark.parametrize(("end_offset", "epoch"), [(2, 1), (9, 0)])
def test_metadata_log_cannot_be_truncated_below_batches_that_were_already_applied(
    end_offset: int, epoch: int
) -> None:
    tail = LogTail(0, 0)
    tail.read(batch(0, 4))
    tail.pop_committed(4)
    assert not tail.truncate(end_offset, epoch)
