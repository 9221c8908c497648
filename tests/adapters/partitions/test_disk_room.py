"""The free space in a broker's log directories."""

from ktui.adapters.cluster.model import LogDirUsage
from ktui.adapters.partitions.disk_room import DiskRoom
from tests.adapters.partitions.layouts import disk


def test_placed_replica_must_fit_in_a_single_log_directory() -> None:
    space = DiskRoom((disk(100, 45, "/a"), disk(100, 55, "/b")), 0.85)
    assert (space.largest, space.fits(40, "/a"), space.fits(40, "/b")) == (40, True, False)
    assert [space.take(25), space.take(25), space.largest] == ["/a", "/b", 15]
    space.release(25, "/b")
    assert space.largest == 30


def test_overfull_log_directory_reduces_the_space_available_in_its_sibling_directory() -> None:
    assert DiskRoom((disk(100, 99, "/a"), disk(100, 65, "/b")), 0.85).largest == 6


def test_log_directories_on_one_volume_share_their_free_space() -> None:
    space = DiskRoom((disk(10**6, 500_000, "/a"), disk(10**6, 500_010, "/b")), 0.85)
    assert [space.take(100_000), space.take(100_000), space.largest] == ["/a", "/b", 149_990]


def test_cordoned_and_offline_log_directories_receive_no_replicas() -> None:
    offline = LogDirUsage("/x", "KAFKA_STORAGE_ERROR", None, None)
    cordoned = disk(900, 0, is_cordoned=True)
    assert not DiskRoom((offline, cordoned), 0.85).fits(0)
    space = DiskRoom((offline, cordoned, disk(100, 0, "/open")), 0.85)
    assert (space.largest, space.take(1)) == (85, "/open")


def test_incoming_replicas_reduce_the_free_space_of_a_disk_of_known_size() -> None:
    assert DiskRoom((disk(100, 10),), 0.85, arriving_bytes=30).largest == 45
    assert DiskRoom((LogDirUsage("/data", None, None, None),), 0.85).fits(10**15)
