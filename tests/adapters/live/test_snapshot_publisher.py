"""The snapshots of one-shot commands are those of the console."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.live.snapshot_publisher import SnapshotPublisher
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from tests.adapters.cluster.histories import history, snapshot_content


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
async def test_cli_and_console_build_equivalent_snapshots_from_the_same_events(
    seed: int,
) -> None:
    maker = SnapshotPublisher()
    reducer = TimelineReducer()
    for batch in history(seed):
        maker(batch)
        maker.flush()
        assert snapshot_content(maker.snapshot()) == snapshot_content(
            replace(reducer.apply(batch), unclean_elections={})
        )


async def test_snapshot_publisher_applies_events_without_a_flush() -> None:
    changed = asyncio.Event()
    maker = SnapshotPublisher(changed.set)
    for batch in history(1):
        maker(batch)
    await changed.wait()
    assert maker.snapshot().is_loaded


async def test_flushing_the_snapshot_raises_the_error_of_an_earlier_failed_update() -> None:
    failed = asyncio.Event()

    class FailsOnce(SnapshotReducer):
        def apply(self, events: Sequence[ClusterEvent]) -> ClusterSnapshot:
            if not failed.is_set():
                failed.set()
                raise ZeroDivisionError
            return super().apply(events)

    maker = SnapshotPublisher(reducer=FailsOnce())
    maker([event for batch in history(1) for event in batch])
    await failed.wait()
    with pytest.raises(ZeroDivisionError):
        maker.flush()
