"""The bundled demo recording shows incidents and their recovery."""

import re
from collections import Counter
from pathlib import Path

import pytest

from ktui.adapters import recordings
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.recordings.player import Player, problem_keys
from ktui.adapters.recordings.recording import Recording
from tests.adapters.recordings.payloads import payloads

DEMO = Path(recordings.__file__).with_name("demo.ktui")


@pytest.fixture
def player() -> Player:
    return Player(Recording(DEMO))


@pytest.mark.slow
def test_demo_recording_is_small_and_intact(player: Player) -> None:
    player.seek(player.tape.ends_at)
    assert DEMO.stat().st_size < 200_000
    assert (player.tape.damage, player.unknown, player.tape.name) == (None, 0, "demo")
    assert 100 < player.tape.ends_at - player.tape.begins_at < 240


@pytest.mark.slow
def test_demo_recording_starts_and_ends_healthy_with_problems_in_between(player: Player) -> None:
    assert problem_keys(player.snapshot) == frozenset()
    seen: set[str] = set()
    controllers: set[int] = set()
    while not player.is_at_end:
        player.play_until(player.at + 0.25)
        seen |= problem_keys(player.snapshot)
        if player.snapshot.controller is not None:
            controllers.add(player.snapshot.controller.id)
    assert {"broker 2 missing", "broker 3 missing", "under_replicated", "under_min_isr", "offline"} <= seen
    assert len(controllers) > 1
    assert problem_keys(player.snapshot) == frozenset()
    assert player.snapshot.faults == ()


@pytest.mark.slow
def test_timeline_of_the_demo_recording_shows_broker_failures_and_recoveries(player: Player) -> None:
    player.seek(player.tape.ends_at)
    kinds: Counter[EventKind] = Counter()
    for event_group in player.timeline():
        kinds.update(event_group.counts)
    for kind in (
        EventKind.TOPIC_CREATED, EventKind.BROKER_FENCED, EventKind.CONTROLLER_MOVED, EventKind.LEADER_MOVED,
        EventKind.LEADER_LOST,
        EventKind.ISR_SHRANK, EventKind.ISR_EXPANDED, EventKind.BROKER_UNFENCED,
    ):  # fmt: skip
        assert kinds[kind] > 0, kind
    healed = [s for s in player.timeline() if s.broker in (2, 3) and s.healed_at is not None]
    assert {event_group.broker for event_group in healed} == {2, 3}


@pytest.mark.slow
def test_demo_recording_has_cluster_topic_and_partition_throughput(player: Player) -> None:
    player.seek(player.tape.ends_at)
    rates = player.rates()
    assert (rates.per_s(CLUSTER) or 0) > 100
    assert len(rates.busiest(10)) >= 4
    assert len(rates.history("payments", 300)) > 100
    assert rates.bytes_per_s("payments") is not None
    assert rates.per_s(("payments", 0)) is not None


@pytest.mark.slow
def test_demo_recording_shows_a_stuck_group_and_a_failed_connector_that_both_recover(player: Player) -> None:
    seen: set[str] = set()
    while not player.is_at_end:
        player.play_until(player.at + 1)
        problems = player.shown.problems()
        assert problems is not None
        seen |= {problem.key for problem in problems.counted_problems}
    assert {"group-stuck:billing", "task-failed:orders-to-warehouse"} <= seen
    assert problems is not None
    assert problems.is_healthy


def test_demo_recording_contains_no_path_or_host_of_the_recording_machine() -> None:
    content = b"".join(payload for _, payload in payloads(DEMO))
    assert set(re.findall(rb'"(/[a-z]+/[a-z]+)', content)) == {b"/var/lib"}
    assert set(re.findall(rb'"host":"/?([^"]*)"', content)) == {b"127.0.0.1"}
    assert set(re.findall(rb"\b\d+\.\d+\.\d+\.\d+\b", content)) == {b"127.0.0.1"}
