"""The check of the room on a reassignment's destinations."""

import pytest

from ktui.adapters.changes.reassignments.batched.disks import DiskReadings, require_room
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.cluster.model import LogDirUsage
from ktui.adapters.common.errors import RequestError
from ktui.adapters.partitions.model import Move

EMPTY_DISKS = tuple(LogDirUsage(f"/disk{number}", None, 100, 100) for number in range(3))
NEW_BROKER = DiskReadings({4: LogDirs(EMPTY_DISKS, {})}, errors={})


def moves(count: int) -> list[Move]:
    return [Move(("orders", index), (1,), (4,), 40) for index in range(count)]


def test_equally_full_log_directories_count_as_one_disk() -> None:
    with pytest.raises(RequestError, match=r"orders-2.*count as one disk"):
        require_room(NEW_BROKER, moves(3), 1.0)


def test_log_directories_that_are_assumed_to_be_separate_refuse_only_what_cannot_fit() -> None:
    require_room(NEW_BROKER, moves(6), 1.0, assumes_separate=True)
    with pytest.raises(RequestError, match=r"orders-6.*Choose another broker\.$"):
        require_room(NEW_BROKER, moves(7), 1.0, assumes_separate=True)
