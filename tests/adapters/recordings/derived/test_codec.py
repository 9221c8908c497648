"""Groups, connectors and problems are replayed as they were displayed."""

import json
import random
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED, ConnectorsSnapshot
from ktui.adapters.events.kinds import EventKind as Happening
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.schedule import PARTITIONS_PER_S
from ktui.adapters.groups.snapshot import EMPTY_GROUPS
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import (
    TRANSACTION_KINDS,
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.recordings.derived import codec
from ktui.adapters.recordings.derived.codec import UNREADABLE, DerivedState, DerivedStateWriter
from ktui.adapters.recordings.derived.group_codec import decode_group, encode_group
from ktui.adapters.recordings.derived.pacing import BURST_S, GroupPacer
from ktui.adapters.recordings.payload import Blobs
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from tests.adapters.cluster.histories import BEGAN
from tests.adapters.recordings.derived.recorded_cluster import (
    RecordedCluster,
    comparable,
    connectors,
    group,
    groups,
    incident,
)
from tests.adapters.recordings.first_release import FIRST_RELEASE


def counted_keys(player: Player) -> list[str]:
    problems = player.shown.problems()
    assert problems is not None
    return [each.key for each in problems.counted_problems if each.subject.group or each.subject.connector]


@pytest.mark.slow
def test_seeking_in_a_replay_restores_the_groups_connectors_and_problems_at_the_target_time(
    tmp_path: Path,
) -> None:
    rng = random.Random(3)
    cluster = RecordedCluster(tmp_path / "r")
    there = dict[str, GroupDetail]()
    for second in range(130):
        name = f"group-{rng.randrange(12)}"
        there.pop(name, None)
        if rng.random() < 0.8:
            there[name] = group(name, cluster.now, partitions=rng.randrange(30), is_stuck=rng.random() < 0.3)
        view = groups(*there.values())
        if second % 50 > 40:
            silent = (ReadFailure("list", "broker 1", "no answer", BEGAN),)
            view = replace(view, faults=silent, stale_coordinators=frozenset({1}))
        cluster.second(groups=view, connectors=connectors(has_failed=second % 30 > 20))
    cluster.close()
    tape = Recording(tmp_path / "r")
    assert len(tape.index.chapters) > 2
    player = Player(tape)
    for at, lived in rng.sample(cluster.lived, 10):
        player.seek(at)
        problems = player.shown.problems()
        assert comparable(player.shown.groups()) == comparable(lived.groups)
        assert player.shown.connectors() == lived.connectors
        assert problems is not None
        assert (problems.problems, problems.not_known) == (lived.problems.problems, lived.problems.not_known)
    kinds = {problem.kind for _, lived in cluster.lived for problem in lived.problems.problems}
    assert {ProblemKind.GROUP_STUCK, ProblemKind.TASK_FAILED} <= kinds


@pytest.mark.slow
def test_seeking_restores_groups_and_connectors_without_replaying_earlier_events(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.recordings.player.HISTORY_S", 0.0)
    cluster = incident(tmp_path / "r")
    tape = Recording(tmp_path / "r")
    player = Player(tape)
    at = tape.index.chapters[1].at
    player.seek(at)
    lived = dict(cluster.lived)[at]
    assert (comparable(player.shown.groups()), player.shown.connectors()) == (
        comparable(lived.groups),
        lived.connectors,
    )
    assert counted_keys(player) == ["task-failed:warehouse"]


@pytest.mark.parametrize(
    "changed",
    [
        {"partitions": None},
        {"partitions": ()},
        {"description": None},
        {"reason": "not permitted", "is_partial": True},
    ],
    ids=str,
)
def test_groups_with_missing_data_round_trip_through_the_recording_codec(changed: dict[str, object]) -> None:
    detail = replace(group("g", BEGAN), **changed)  # type: ignore[arg-type]
    again = decode_group(json.loads(json.dumps(encode_group(detail))))
    assert comparable(groups(again)) == comparable(groups(detail))


def test_ignored_problems_stay_ignored_in_a_replay(tmp_path: Path) -> None:
    cluster = RecordedCluster(tmp_path / "r")
    cluster.judge.limits = ProblemLimits(ignore=("group-stuck:nightly",))
    cluster.second(groups=groups(*(group(name, BEGAN, is_stuck=True) for name in ("nightly", "reports"))))
    cluster.close()
    assert counted_keys(Player(Recording(tmp_path / "r"))) == ["group-stuck:reports"]


@pytest.mark.slow
def test_replay_can_jump_to_group_and_connector_problems(tmp_path: Path) -> None:
    incident(tmp_path / "r")
    player = Player(Recording(tmp_path / "r"))
    assert player.find_next_problem()
    assert (player.at - BEGAN, counted_keys(player)) == (20, ["group-stuck:reports"])
    assert player.find_next_problem()
    assert (player.at - BEGAN, counted_keys(player)) == (40, ["group-stuck:reports", "task-failed:warehouse"])
    assert [event_group.entry(0).kind for event_group in player.timeline()] == [Happening.CONNECTOR_FAILED]
    assert player.step()
    assert (player.at - BEGAN, counted_keys(player)) == (60, ["task-failed:warehouse"])
    assert player.step_back()
    assert player.at - BEGAN == 40


def test_connector_configs_are_not_recorded() -> None:
    [sink] = connectors(has_failed=True).connectors or ()
    config: dict[str, str | Secret] = {"connection.password": Secret("planted-1"), "harmless": "planted-2"}
    writer = DerivedStateWriter()
    blobs = Blobs()
    news = writer.encode_delta(
        ClusterState(connectors=ConnectorsSnapshot((replace(sink, config=config),))), blobs, 0.0
    )
    written = json.dumps([news, writer.encode_full(blobs)]).encode() + b"".join(blobs)
    assert b"warehouse" in written
    assert b"planted" not in written


def test_unchanged_groups_are_written_to_a_recording_only_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    decoded: list[object] = []
    monkeypatch.setattr(codec, "decode_group", lambda plain: (decoded.append(plain), decode_group(plain))[1])
    writer = DerivedStateWriter()
    state = DerivedState()
    quiet = [group(f"quiet-{number}", BEGAN) for number in range(20)]
    for second in range(50):
        blobs = Blobs()
        state.apply_delta(
            writer.encode_delta(
                ClusterState(groups=groups(*quiet, group("z", BEGAN + second))), blobs, second
            ),
            blobs,
        )
        assert len(blobs) == (1 if second else 42)
    assert state.groups() is state.groups()
    assert len(decoded) == 21


@pytest.mark.parametrize("kind", TRANSACTION_KINDS)
def test_transaction_problem_round_trips_through_the_recording_codec(kind: ProblemKind) -> None:
    about = ProblemSubject(topic="orders", partitions=(0,), start_offset=12, waiting_groups=("billing",))
    problem = Problem(kind, about, Severity.RED, 1.0, ProblemImpact(held_back=28), SuggestedAction.ABORT)
    blobs = Blobs()
    state = DerivedState()
    written = DerivedStateWriter().encode_delta(
        ClusterState(problems=ProblemsSnapshot((problem,))), blobs, 0.0
    )
    state.apply_delta(written, list(blobs))
    played = state.problems()
    assert played is not None
    assert played.problems == (problem,)


def test_replayed_health_is_unknown_if_the_recording_has_an_unrecognized_problem_kind() -> None:
    problems = ProblemsSnapshot((Problem(ProblemKind.DISK_FULL, ProblemSubject(broker=1), Severity.RED),))
    blobs = Blobs()
    state = DerivedState()
    written = DerivedStateWriter().encode_delta(ClusterState(problems=problems), blobs, 0.0)
    state.apply_delta(written, [blob.replace(b"disk-full", b"on-fire") for blob in blobs])
    played = state.problems()
    assert played is not None
    assert (played.problems, played.not_known, played.is_healthy) == ((), (UNREADABLE,), False)


@pytest.mark.slow
def test_recording_from_the_first_ktui_release_replays_without_groups_connectors_or_problems() -> None:
    player = Player(Recording(FIRST_RELEASE))
    player.seek(player.tape.ends_at)
    assert player.snapshot.brokers
    assert (player.shown.groups(), player.shown.connectors()) == (EMPTY_GROUPS, CONNECT_NOT_CONFIGURED)
    assert player.shown.problems() is None


@pytest.mark.slow
def test_recorder_throttles_consumer_group_updates_but_records_a_stuck_group_at_once() -> None:
    pacer = GroupPacer()
    made = group("any", BEGAN, partitions=99)
    count = 0
    before = dict[str, GroupDetail]()
    for second in range(40):
        read = {f"g{n}": replace(made, name=f"g{n}", read_at=second) for n in range(30)}
        if second == 39:
            read["g7"] = group("g7", second, is_stuck=True)
        written = {detail.name: detail for detail in pacer.throttle(read, second)}
        count += sum(detail is not before.get(name) for name, detail in written.items()) if second else 0
        before = written
    assert 100 * count <= (BURST_S + 40) * PARTITIONS_PER_S
    assert min(detail.read_at or 0 for detail in before.values()) >= 39 - 3_000 / PARTITIONS_PER_S
    assert (before["g7"], pacer.is_behind) == (read["g7"], True)
    assert set(pacer.throttle(read, 60)) == set(read.values())
