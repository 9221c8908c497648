"""Commits stored in numeric columns."""

import struct

import pytest

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.groups.history.commits import Commit, CommitColumns, read_commit

KEY = b"\0\1\0\1g\0\1t\0\0\0\7"


@pytest.mark.parametrize(
    "value",
    [
        struct.pack(">hqh3sq", 0, 42, 3, b"abc", 99),
        struct.pack(">hqh3sqq", 1, 42, 3, b"abc", 99, 100),
        struct.pack(">hqh3sq", 2, 42, 3, b"abc", 99),
        struct.pack(">hqih3sq", 3, 42, 6, 3, b"abc", 99),
        struct.pack(">hqib3sqb", 4, 42, 6, 4, b"abc", 99, 0),
    ],
)
def test_offset_and_timestamp_are_decoded_from_every_version_of_the_commit_record(value: bytes) -> None:
    assert read_commit(KEY, value) == (42, 99, False)
    with pytest.raises(ProtocolError):
        read_commit(KEY, value[:12])


def test_transactional_offset_commit_is_ordered_by_the_position_of_its_commit_marker() -> None:
    columns = CommitColumns()
    columns.add(9, 90, 4, written=6)
    for log_offset, at_ms, offset in ((5, 50, 7), (3, 30, 2), (1, 10, 1)):
        columns.add(log_offset, at_ms, offset)
    assert columns.commits(0) == (Commit(10, 1), Commit(30, 2), Commit(50, 7), Commit(90, 4))
    assert columns.commits(6) == (Commit(50, 7), Commit(90, 4))


def test_plain_commit_is_not_overridden_by_an_earlier_transactional_commit() -> None:
    columns = CommitColumns()
    columns.add(5, 50, 7)
    columns.add(9, 90, 4, written=3)
    columns.add(1, 10, 1)
    assert columns.commits(0) == (Commit(10, 1), Commit(50, 7))
