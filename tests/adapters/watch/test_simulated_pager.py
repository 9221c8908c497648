"""The watcher alerts once for each simulated incident, and never for routine work."""

from pathlib import Path

import pytest

from tests.support.pager.schedule import Schedule
from tests.support.pager.simulation import simulate
from tests.support.pager.verdict import mistakes
from tests.support.pager.world import DAY, HOUR, MINUTE, Group, WatcherRun, World
from tests.support.seeds import chosen_seed

SEED = chosen_seed()


@pytest.mark.slow
def test_three_busy_hours_on_stub_brokers_raise_exactly_the_documented_alerts(tmp_path: Path) -> None:
    schedule = Schedule(1, 3 * HOUR, groups=10, intervals=(30,), pause_s=2 * MINUTE)
    incidents = {"dead consumer", "crash loop", "stuck partition", "slow consumer", "retention"}
    assert incidents <= {each.incident for each in schedule.expected}

    assert list(mistakes(schedule, simulate(schedule.world, tmp_path, uses_sockets=True))) == []


@pytest.mark.slow
@pytest.mark.parametrize("stopped_at", [570, 610, 650])
def test_maintenance_on_old_timestamps_raises_no_alert_if_the_watcher_restarts(stopped_at, tmp_path) -> None:
    group = Group("billing", 1, partitions=1, per_s=10, commit_s=5, timestamp_shift_s=-15 * MINUTE)
    group.reset(-2 * HOUR, 0)
    group.run(-HOUR)
    group.run(stopped_at - 45, 0.0)
    group.stop(stopped_at)
    group.run(stopped_at + 7 * MINUTE)
    runs = [WatcherRun(0, 600, 60, False), WatcherRun(620, 1_500, 60, False)]

    assert simulate(World({group.name: group}, runs=runs), tmp_path, uses_sockets=False) == []


@pytest.mark.slow
@pytest.mark.parametrize("hung_at", [575, 595, 610])
def test_consumer_that_hangs_as_the_watcher_restarts_is_reported_as_stuck(hung_at, tmp_path) -> None:
    group = Group("billing", 1, partitions=2, per_s=10, commit_s=5)
    group.reset(-2 * HOUR, 0)
    group.run(-HOUR)
    group.run(hung_at, 0.0)
    group.stop(hung_at + 290)
    runs = [WatcherRun(400, 600, 5, False), WatcherRun(640, 1_000, 5, False)]

    pages = simulate(World({group.name: group}, runs=runs), tmp_path, uses_sockets=False)

    assert [page.key for page in pages] == ["group-stuck:billing"]


@pytest.mark.slow
def test_consumer_that_commits_less_often_after_a_watcher_restart_raises_no_alert(tmp_path) -> None:
    group = Group("billing", 1, partitions=2, per_s=10, commit_s=5)
    group.reset(-2 * HOUR, 0)
    group.run(-HOUR)
    group.run(605, 0.0)
    for at in (840, 1_080):
        group.run(at, 500)
        group.run(at + 6, 0.0)
    runs = [WatcherRun(400, 600, 15, False), WatcherRun(640, 1_250, 15, False)]

    assert simulate(World({group.name: group}, runs=runs), tmp_path, uses_sockets=False) == []


@pytest.mark.slow
def test_two_absences_do_not_add_up_to_one_pending_period(tmp_path: Path) -> None:
    group = Group("billing", 1, partitions=1, per_s=10, commit_s=5)
    group.reset(-2 * HOUR, 0)
    group.run(-HOUR)
    group.stop(5 * MINUTE)
    group.run(13.5 * MINUTE, 0.0)  # A failed deployment.
    group.stop(14.5 * MINUTE)
    group.run(23 * MINUTE, 60)
    world = World({group.name: group}, runs=[WatcherRun(0, 30 * MINUTE, 30, False)])

    assert simulate(world, tmp_path, uses_sockets=False) == []


@pytest.mark.slow
def test_stall_has_one_grace_period_however_often_the_members_return(tmp_path: Path) -> None:
    group = Group("billing", 1, partitions=1, per_s=10, commit_s=5)
    group.reset(-2 * HOUR, 0)
    group.run(-HOUR)
    group.stop(MINUTE)
    for at in (3 * MINUTE, 8 * MINUTE):
        group.run(at, 0.0)
        group.stop(at + 45)
    world = World({group.name: group}, runs=[WatcherRun(0, 12 * MINUTE, 10, False)])

    (page,) = simulate(world, tmp_path, uses_sockets=False)

    assert page.key == "group-stuck:billing"
    assert 8 * MINUTE < page.fired_at < 10 * MINUTE


@pytest.mark.extended
@pytest.mark.timeout(3_600)
@pytest.mark.parametrize(
    ("seconds", "intervals", "pause_s"),
    [(7 * DAY, (5, 30, *[60] * 6), 3 * HOUR), (4 * HOUR, (5,), 5 * MINUTE)],
    ids=["week", "default-interval"],
)
def test_fifty_groups_raise_exactly_the_documented_alerts(
    tmp_path: Path, seconds: float, intervals: tuple[float, ...], pause_s: float
) -> None:
    schedule = Schedule(SEED, seconds, 50, intervals, pause_s)

    pages = simulate(schedule.world, tmp_path, uses_sockets=False)

    print(f"seed {SEED}: {len(pages)} alerts, {len(schedule.expected)} due, from {dict(schedule.counts)}")  # noqa: T201
    assert not (found := list(mistakes(schedule, pages))), "\n".join(found)


@pytest.mark.slow
def test_crash_loop_that_commits_a_little_in_each_run_alerts_once(tmp_path: Path) -> None:
    group = Group("billing", 1, partitions=1, per_s=10, commit_s=5)
    group.reset(-2 * HOUR, 0)
    group.run(-HOUR)
    for at in range(100, 1_800, 50):
        group.run(at, 0.2)
        group.stop(at + 20)
    world = World({group.name: group}, runs=[WatcherRun(0, 1_800, 10, True)])

    assert [page.key for page in simulate(world, tmp_path, uses_sockets=False)] == ["group-behind:billing"]


@pytest.mark.slow
def test_alert_of_a_job_resolves_after_its_run_even_if_the_watcher_restarts(tmp_path: Path) -> None:
    group = Group(
        "export", 1, partitions=1, per_s=10, commit_s=5, timestamp_shift_s=-15 * MINUTE, allowance_s=900
    )
    group.reset(-2 * HOUR, 0)
    group.run(-HOUR)
    group.stop(100)
    group.run(1_800, 20)
    group.stop(1_920)
    world = World(
        {group.name: group}, runs=[WatcherRun(0, 1_900, 60, False), WatcherRun(1_930, 2_500, 60, False)]
    )

    (page,) = simulate(world, tmp_path, uses_sockets=False)

    assert 1_920 < page.resolved_at < 2_200


@pytest.mark.slow
def test_job_that_finishes_while_the_watcher_restarts_raises_no_alert(tmp_path: Path) -> None:
    group = Group(
        "export", 1, partitions=2, per_s=0.5, commit_s=30, timestamp_shift_s=-22 * MINUTE, allowance_s=900
    )
    group.reset(-MINUTE, 0)
    for at in range(331, 5_400, 600):
        group.run(at, 60)
        group.stop(at + 120)
    runs = [WatcherRun(38, 4_632, 60, False), WatcherRun(4_683, 5_400, 30, False)]

    assert simulate(World({group.name: group}, runs=runs), tmp_path, uses_sockets=False) == []
