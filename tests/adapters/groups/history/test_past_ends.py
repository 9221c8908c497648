"""The end offsets of partitions at past times."""

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.history.past_ends import PastEnds
from tests.adapters.rates.past.logs import FakeLogs
from tests.tui.builders import topic


async def test_historical_end_offsets_of_an_idle_partition_need_only_one_lookup() -> None:
    logs = FakeLogs(orders=[[5, 15, 25], [5], [5, 15, 25]])
    logs.firsts["orders", 2] = 1
    keys = [("orders", index) for index in range(3)]
    ends = PastEnds(logs, TopicMap.of([topic("orders", 3)]), keys)  # type: ignore[arg-type]
    await ends.fetch([10, 20, 30])
    assert [[ends.at(at).get(key) for at in (10, 20, 30)] for key in keys] == [
        [1, 2, 3],
        [1, 1, 1],
        [None, 2, 3],
    ]
    assert ends.lookups == sum(at_ms >= 0 for _, _, at_ms in logs.lookups) == 7
    assert len(logs.lookups) == 7 + len(keys)  # Each partition's largest timestamp is read once.
