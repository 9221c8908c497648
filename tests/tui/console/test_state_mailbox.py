from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.console.state_mailbox import MAX_GAP_S, MIN_GAP_S, StateMailbox, UpdateThrottle


def test_burst_of_cluster_updates_wakes_the_ui_once_and_delivers_only_the_newest() -> None:
    woken: list[int] = []
    crossing = StateMailbox(lambda: woken.append(1))
    states = [ClusterState(ClusterSnapshot(cluster_id=str(number))) for number in range(4)]
    for state in states[:3]:
        crossing.put(state)
    assert woken == [1]
    assert crossing.take() == (states[2], False)
    assert crossing.take() is None
    crossing.put(states[3])
    assert woken == [1, 1]


@pytest.mark.parametrize("wakes_always", [False, True])
def test_cluster_update_that_changes_only_the_timestamp_does_not_wake_the_ui_by_default(
    wakes_always: bool,
) -> None:
    woken: list[int] = []
    crossing = StateMailbox(lambda: woken.append(1), wakes_always=wakes_always)
    first = ClusterState()
    crossing.put(first)
    crossing.take()
    later = replace(first, rates=replace(first.rates, at=5.0))
    crossing.put(later)
    assert len(woken) == 1 + wakes_always
    assert crossing.take() == (later, not wakes_always)
    crossing.put(ClusterState())
    crossing.put(replace(later, rates=replace(first.rates, at=6.0)))
    arrived = crossing.take()
    assert arrived is not None
    assert not arrived.is_only_later, "the first of the two was not"


def test_screen_update_interval_grows_while_rendering_is_slow() -> None:
    gap = UpdateThrottle()
    gap.record_lag(0.01)
    assert gap.seconds == 0
    seen = []
    for _ in range(6):
        gap.record_lag(0.5)
        seen.append(gap.seconds)
    assert seen == [MIN_GAP_S, 0.25, 0.5, 1.0, MAX_GAP_S, MAX_GAP_S]
    for _ in range(5):
        gap.record_lag(0.0)
    assert gap.seconds == 0
