from ktui.adapters.groups.log_offsets import offsets_in_partitions
from ktui.adapters.groups.model import PartitionOffset

PARTITIONS = 1_000


class Index(int):
    """A partition index that counts comparisons."""

    compared = 0

    def __eq__(self, other: object) -> bool:
        Index.compared += 1
        return int(self) == other

    __hash__ = int.__hash__


async def test_filtering_offsets_by_partition_takes_linear_time() -> None:
    places = [PartitionOffset("t", Index(at), 5) for at in range(PARTITIONS)]
    here = {"t": list(range(0, PARTITIONS, 2)), "u": [1]}
    assert sorted(place.partition for place in await offsets_in_partitions(here, places)) == here["t"]
    assert Index.compared < 10 * PARTITIONS
