"""The reassignment plan states how many bytes each broker receives."""

from ktui.adapters.changes.reassignments.copy_size import describe_copy_size
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.cluster.model import LogDirUsage

GIB = 1 << 30
NOW = {("orders", 0): (1, 2), ("orders", 1): (1, 2)}


def disk(free: int | None, *sizes: int) -> LogDirs:
    return LogDirs((LogDirUsage("/data", None, None, free),), {"orders": dict(enumerate(sizes))})


def test_reassignment_plan_estimates_the_bytes_to_copy_from_each_partitions_largest_replica() -> None:
    disks = {1: disk(None, GIB, 100), 2: disk(None, 5, GIB // 2), 3: disk(20 * GIB), 4: disk(None)}
    assert describe_copy_size(NOW, {("orders", 0): (3, 2), ("orders", 1): (3, 4)}, disks) == (
        "This copies 2.0 GiB in total: 1.5 GiB to broker 3 (20.0 GiB free), 512.0 MiB to broker 4.",
    )


def test_reassignment_plan_warns_if_a_destination_lacks_enough_free_disk_space() -> None:
    assert describe_copy_size(NOW, {("orders", 0): (3, 2)}, {1: disk(None, 2048), 3: disk(900)}) == (
        "This copies 2.0 KiB to broker 3 (900 bytes free).",
        "Broker 3 does not have enough free disk space.",
    )


def test_amount_of_data_to_copy_is_unknown_if_no_broker_reports_the_partitions_size() -> None:
    assert describe_copy_size(NOW, {("orders", 1): (3, 2)}, {1: disk(None, 2048), 3: disk(GIB)}) == (
        "The amount of data to copy is unknown: no broker reports the size of orders-1.",
    )


def test_reassignment_plan_warns_if_a_destination_would_become_the_fullest_broker() -> None:
    moves = {("orders", 0): (3, 2)}
    disks = {1: disk(None, 2048)}
    description = describe_copy_size(NOW, moves, disks, {1: 3_000, 2: 2_048, 3: 1_024})
    assert description[1:] == ("Broker 3 will store 3.0 KiB, more than broker 1 does now.",)
    assert describe_copy_size(NOW, moves, disks, {1: 9_000, 2: 2_048, 3: 1_024})[1:] == ()
