"""`group why` names a cause by the time that the watcher lists a group as stuck, and none for a healthy group."""

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from math import inf
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.why.finding import LagCause
from ktui.adapters.groups.why.inconclusive import MAX_INSPECTION_S
from ktui.adapters.groups.why.inspection import PERIOD_S
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.limits import NO_LIMITS
from ktui.adapters.problems.model import ProblemKind
from tests.support.pager.brokers import WorldCluster
from tests.support.pager.diagnosis import Source, diagnose, first_diagnosed_at
from tests.support.pager.real_cases import FAULT_AT
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.schedule import Expected, Schedule
from tests.support.pager.simulation import replay, simulate
from tests.support.pager.world import DAY, EPOCH, HOUR, MINUTE, Group, Phase, WatcherRun, World
from tests.support.seeds import chosen_seed

pytestmark = pytest.mark.slow

INTERVAL_S: Final = 5


def times_listed(watch: Callable[[], object]) -> dict[str, list[float]]:
    """Run a watcher, and return the times at which it listed each group as stuck."""
    listed: dict[str, list[float]] = {}
    check = ProblemDetector.check

    def note_problems(*args, **options):
        found = check(*args, **options)
        for problem in found.problems:
            if problem.kind is ProblemKind.GROUP_STUCK:
                listed.setdefault(problem.key.removeprefix("group-stuck:"), []).append(time.monotonic())
        return found

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ProblemDetector, "check", note_problems)
        watch()
    return listed


def disagreement(source: Source, name: str, began_at: float, listed: Sequence[float]) -> Iterator[str]:
    """Describe a diagnosis that is slower than the watcher, or that finds nothing while the group is still listed."""
    found_at = first_diagnosed_at(source, name, listed[0] - MAX_INSPECTION_S, listed[0] + 10 * MINUTE)
    if found_at > listed[0] + PERIOD_S:
        listed_s = listed[0] - began_at
        yield f"{name} at {began_at:.0f}: listed after {listed_s:.0f} s, diagnosed after {found_at - began_at:.0f} s"
    for at in listed[2::17]:
        facts = diagnose(name, at, source)
        is_still_listed = any(INTERVAL_S < each - (facts.now - EPOCH) <= 2 * INTERVAL_S for each in listed)
        if is_still_listed and not diagnose_lag(facts):
            yield f"{name} at {began_at:.0f}: a command finds no cause after {at - began_at:.0f} s"


def simulated_disagreement(group: Group, began_at: float, directory: Path) -> Iterator[str]:
    """Compare the two for one stall, with no broker faults and with clocks that agree."""
    run = WatcherRun(began_at - 6 * MINUTE, began_at + 6 * MINUTE, INTERVAL_S, True)
    world = World({group.name: replace(group, home=1)}, runs=[run])
    listed = times_listed(partial(simulate, world, directory, uses_sockets=False))
    if group.name in listed:
        yield from disagreement(WorldCluster(world), group.name, began_at, listed[group.name])


def stalls(seed: int, seconds: float) -> list[Expected]:
    schedule = Schedule(seed, seconds, 50, (INTERVAL_S,), 3 * HOUR)
    return [each for each in schedule.expected if each.key.startswith("group-stuck:")]


def assert_agreement(incidents: Sequence[Expected], directory: Path) -> None:
    found = [
        f"{each.incident}, commits every {each.group.commit_s} s: {text}"
        for number, each in enumerate(incidents)
        for text in simulated_disagreement(each.group, each.began_at, directory / str(number))
    ]
    assert incidents
    assert not found, "\n".join(found)


def test_diagnosis_is_not_slower_for_any_kind_of_stall_and_commit_interval(tmp_path: Path) -> None:
    kinds = {(each.incident, each.group.commit_s): each for each in stalls(1, DAY)}
    assert_agreement(list(kinds.values()), tmp_path)


@pytest.mark.parametrize("commit_s", [15, 45])
@pytest.mark.parametrize("timestamp_shift_s", [0, -15 * MINUTE])
def test_diagnosis_is_not_slower_beside_a_partition_that_keeps_up(
    tmp_path, commit_s, timestamp_shift_s
) -> None:
    group = Group(
        "billing", 1, partitions=2, per_s=10, commit_s=commit_s, timestamp_shift_s=timestamp_shift_s
    )
    group.reset(-HOUR, 0)
    group.run(-HOUR)
    group.run(HOUR, is_stuck=True)

    assert list(simulated_disagreement(group, HOUR, tmp_path)) == []


@pytest.mark.parametrize("is_stuck", [True, False])
def test_slow_attempt_to_read_the_commit_log_leaves_time_to_observe_a_stall(is_stuck, monkeypatch) -> None:
    async def time_out(name: str) -> GroupLog:
        await asyncio.sleep(8)
        return GroupLog(name, read_at=0, reason="timed out")

    group = Group("billing", 1, partitions=2, per_s=2, commit_s=5)
    group.reset(-HOUR, 0)
    group.run(-HOUR)
    group.run(-25 * MINUTE, is_stuck=is_stuck)
    source = WorldCluster(World({group.name: group}))
    monkeypatch.setattr(source, "group_log", time_out)

    found = diagnose_lag(diagnose(group.name, 0, source))

    assert [(each.cause, each.partition) for each in found] == [(LagCause.STUCK_RECORD, 0)] * is_stuck


@pytest.mark.parametrize("outage_s", [MINUTE, 10 * MINUTE])
@pytest.mark.parametrize("turn_s", [15, 20])
def test_restarted_consumer_that_reads_one_partition_after_the_other_is_not_stuck(outage_s, turn_s) -> None:
    group = Group("billing", 1, partitions=2, per_s=10, commit_s=5)
    group.reset(-HOUR, 0)
    group.run(-HOUR)
    group.stop(-outage_s)
    speed = outage_s / turn_s
    group.run(0, speed, is_stuck=True)
    group.phases.append(Phase(turn_s, group.phase(0).member, tuple(group.positions(turn_s)), (speed, 0.0)))
    group.run(2 * turn_s, speed)

    assert diagnose_lag(diagnose(group.name, 10, WorldCluster(World({group.name: group})))) == ()


@pytest.mark.extended
@pytest.mark.timeout(1_800)
def test_diagnosis_is_not_slower_for_any_stall_of_the_week(tmp_path: Path) -> None:
    assert_agreement(stalls(chosen_seed(), 7 * DAY), tmp_path)


def test_diagnosis_is_not_slower_for_real_consumers(tmp_path: Path) -> None:
    run = WatcherRun(0, FAULT_AT + 8 * MINUTE, INTERVAL_S, True)
    listed = times_listed(partial(replay, RecordedCluster(), NO_LIMITS, tmp_path, run))

    found = [
        text
        for name, times in listed.items()
        for text in disagreement(RecordedCluster(name), name, FAULT_AT, times)
    ]
    assert "poison-record" in listed
    assert not found, "\n".join(found)


@pytest.mark.parametrize("joins", [True, False])
@pytest.mark.parametrize("commit_s", [1, 5, 30, 60, 100, 290])
def test_group_that_commits_regularly_gets_no_diagnosis(commit_s: int, joins: bool) -> None:
    group = Group("billing", 1, partitions=2, per_s=10, commit_s=commit_s)
    group.reset(-HOUR, 0)
    group.run(-HOUR)
    group.run(-5 * commit_s, joins=joins)
    source = WorldCluster(World({group.name: group}))

    assert first_diagnosed_at(source, group.name, 0, 3 * commit_s + MINUTE) == inf
