"""A following tail reads what was written while a partition was unavailable at the start."""

import asyncio
import time
from typing import Any

import pytest

from ktui.adapters.common.errors import ConnectionLostError
from ktui.adapters.records.reading.start import start_tail
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords, Latest, Start
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.slow

HOUR_MS = 3_600_000


@pytest.mark.parametrize("fault", ["no leader", "unreachable", "hung"])
@pytest.mark.parametrize(
    ("start", "age_ms", "first", "has_gap"),
    [
        (Latest(), 0, 5, True),
        (Latest(), 2_000, 5, True),
        (Latest(), -HOUR_MS, 5, True),
        (Latest(), HOUR_MS, 9, True),
        (LastRecords(2), 0, 3, True),
        (LastRecords(5), 0, 0, False),
    ],
)
def test_tail_reads_the_records_written_while_a_partition_was_unavailable_at_startup(
    fault: str, start: Start, age_ms: int, first: int, has_gap: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        cluster = TwoBrokerCluster()
        now_ms = time.time_ns() // 1_000_000
        late, healthy = cluster.create("t", 2)
        healthy.leader = 2
        respond = cluster.respond
        for log in (late, healthy):
            log.append_at(*[now_ms - HOUR_MS] * 5)

        async def hang(broker: int, *request: Any) -> Any:
            if broker == 1:
                await asyncio.sleep(10)
                raise ConnectionLostError("broker 1 did not respond")
            return await respond(broker, *request)

        if fault == "hung":
            monkeypatch.setattr(cluster, "respond", hang)
        late.leader = -1 if fault == "no leader" else 1
        cluster.unreachable = {1}
        tail = await start_tail(cluster, TailSpec("t", start))
        await asyncio.sleep(3)
        for log in (late, healthy):
            log.append_at(*[now_ms - age_ms] * 4)
        late.leader = 2
        late.leader_epoch = 1
        await asyncio.sleep(30)
        offsets = [[one.offset for one in tail.view.window if one.partition == index] for index in (0, 1)]
        assert offsets == [list(range(first, 9)), list(range(5 - getattr(start, "count", 0), 9))]
        gaps = [(gap.kind, gap.partitions) for gap in tail.view.account.gaps]
        assert gaps == ([("start-unknown", (0,))] if has_gap else [])

    run_virtual(run(), monkeypatch)


def test_running_tail_shows_the_last_n_records_after_its_start_position_is_changed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        cluster = TwoBrokerCluster()
        cluster.create("t")[0].append([(b"k", b"v")] * 5)
        tail = await start_tail(cluster, TailSpec("t"))
        await asyncio.sleep(60)
        tail.want(tail.spec.beginning_at(LastRecords(2)))
        await asyncio.sleep(5)
        assert (len(tail.view.window), tail.view.is_complete, cluster.lookups) == (2, True, [])

    run_virtual(run(), monkeypatch)
