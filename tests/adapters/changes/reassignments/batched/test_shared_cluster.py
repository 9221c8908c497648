"""A batched reassignment beside other operators and tools, filling disks, and a drained broker that fails."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.changes.reassignments.batched import runner, scheduler, throttles
from ktui.adapters.changes.reassignments.batched.abandon import abandon_moves
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.changes.reassignments.throttle import LEADER_RATE, RATE_CONFIGS
from ktui.adapters.common.errors import ConnectionLostError
from tests.adapters.changes.reassignments.batched.reassigning_cluster import (
    SETTINGS,
    SIZE,
    ReassigningCluster,
)
from tests.support.clusters.simulated.calls import Call
from tests.support.clusters.simulated.state import SECOND_ID

ONE_AT_A_TIME = replace(SETTINGS, moves_per_broker=1)
OFF_ONE = ((1, 2), (3, 2))
FIRST, SECOND, THIRD = (("orders", index) for index in range(3))


class KilledError(Exception):
    """Simulates SIGKILL."""


@pytest.fixture(autouse=True)
def _check_every_round(monkeypatch: pytest.MonkeyPatch, cluster: ReassigningCluster) -> None:
    monkeypatch.setattr(scheduler, "_MEASURE_FACTOR", 0)
    cluster.duration = lambda _: 6


def at_ticks(cluster: ReassigningCluster, actions: Mapping[int, Callable[[], object]]) -> None:
    def on_tick() -> None:
        actions.get(cluster.ticks, lambda: None)()

    cluster.on_tick = on_tick


def kill() -> None:
    raise KilledError


def rates(value: int) -> dict[str, str]:
    return dict.fromkeys(RATE_CONFIGS, str(value))


def saved(cluster: ReassigningCluster) -> MoveJournal:
    journal = cluster.journal()
    assert journal is not None
    return journal


@pytest.mark.slow
@pytest.mark.parametrize(("keeps_lower", "during"), [(True, 200), (False, 5_000)])
async def test_batched_reassignment_can_either_keep_or_override_a_lower_existing_throttle_rate(
    cluster: ReassigningCluster, keeps_lower: bool, during: int
) -> None:
    cluster.settings = {"1": rates(200), "2": rates(9_000)}
    cluster.put("other", ((1,),))
    cluster.reassign(("other", 0), (2,))
    seen: list[int] = []
    cluster.on_start = lambda _: seen.extend(int(cluster.settings[broker][LEADER_RATE]) for broker in "123")
    evidence = await cluster.run(cluster.plan(OFF_ONE), replace(SETTINGS, keeps_lower_rates=keeps_lower))
    assert (seen, evidence.rollback_options[:2]) == ([during, 5_000, 5_000], ("--throttle", str(during)))
    assert cluster.throttles == {"1": rates(200), "2": rates(9_000)}


@pytest.mark.slow
async def test_resumed_reassignment_leaves_in_place_a_throttle_rate_that_someone_else_lowered(
    cluster: ReassigningCluster,
) -> None:
    cluster.settings = {"1": rates(9_000)}
    at_ticks(cluster, {2: lambda: cluster.settings["1"].update(rates(10)), 4: kill})
    with pytest.raises(KilledError):
        await cluster.run(cluster.plan(OFF_ONE))
    evidence = await run_moves(cluster.context, saved(cluster), replace(SETTINGS, keeps_lower_rates=True))
    assert cluster.throttles == {"1": rates(10)}
    assert "9 kB/s" in evidence.notes[0]


@pytest.mark.slow
@pytest.mark.parametrize("owner", ["1", "orders"])
async def test_batched_reassignment_pauses_if_someone_removes_its_throttle_a_second_time(
    cluster: ReassigningCluster, owner: str
) -> None:
    removed: list[dict[str, str]] = []

    def remove() -> None:
        removed.append(cluster.settings.pop(owner))

    def put_back() -> None:
        assert (cluster.started, owner in cluster.throttles) == ([FIRST], False)
        assert cluster.reports[-1].startswith("Paused: someone removed the throttle a second time")
        cluster.settings[owner] = dict(removed[0])

    at_ticks(cluster, {3: remove, 5: remove, 12: put_back})
    evidence = await cluster.run(cluster.plan(OFF_ONE, OFF_ONE), ONE_AT_A_TIME)
    assert (removed[0], evidence.is_complete, cluster.throttles) == (removed[1], True, {})
    assert "set it again" in evidence.notes[0]


@pytest.mark.slow
async def test_batched_reassignment_continues_if_someone_clears_its_throttle_broker_by_broker(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(throttles, "_SWEEP_FACTOR", 10**9)
    at_ticks(cluster, {3: lambda: cluster.settings.pop("1"), 4: lambda: cluster.settings.pop("2")})
    evidence = await cluster.run(cluster.plan(OFF_ONE))
    assert len(evidence.notes) == 1
    assert not any(report.startswith("Paused") for report in cluster.reports)


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "used"), [(0.85, 86), (1.0, 99)])
async def test_reassignment_is_cancelled_if_the_destination_disk_fills_up(
    cluster: ReassigningCluster, limit: float, used: int
) -> None:
    at_ticks(cluster, {3: lambda: cluster.other_bytes.update({3: used * SIZE})})
    evidence = await cluster.run(cluster.plan(OFF_ONE, ((1, 2), (4, 2))), replace(SETTINGS, limit=limit))
    assert [cluster.row(key).replicas for key in (FIRST, SECOND)] == [(1, 2), (4, 2)]
    assert evidence.notes[0].startswith("Skipped orders-0: the disk of broker 3")
    assert any(report.startswith("Cancelling the reassignment of orders-0") for report in cluster.reports)


@pytest.mark.slow
@pytest.mark.parametrize(("full", "replicas"), [("/a", (1, 2)), ("/b", (3, 2))])
async def test_full_log_directory_cancels_a_move_only_if_the_directory_holds_the_new_replica(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch, full: str, replicas: tuple[int, ...]
) -> None:
    def describe(*_: object) -> Mapping[str, Any]:
        held = {"/a": [{"partition_index": 0, "partition_size": 1}], "/b": []}
        free = dict.fromkeys(held, 90) | ({full: 5} if cluster.copying else {})
        return {
            "results": [
                {
                    "log_dir": path,
                    "topics": [{"name": "orders", "partitions": rows}],
                    "total_bytes": 100,
                    "usable_bytes": free[path],
                }
                for path, rows in held.items()
            ]
        }

    monkeypatch.setattr(cluster, "_describe_log_dirs", describe)
    await cluster.run(cluster.plan(OFF_ONE))
    assert cluster.row(FIRST).replicas == replicas


@pytest.mark.slow
async def test_small_partition_moves_to_a_nearly_full_disk_if_the_usage_limit_is_100_percent(
    cluster: ReassigningCluster,
) -> None:
    cluster.other_bytes = {3: 99 * SIZE}
    moves = cluster.plan(OFF_ONE)
    cluster.row(FIRST).size = SIZE // 10
    evidence = await cluster.run(moves, replace(SETTINGS, limit=1))
    assert (evidence.is_complete, cluster.started) == (True, [FIRST])


@pytest.mark.slow
async def test_reassignment_proceeds_if_only_the_source_disks_exceed_the_usage_limit(
    cluster: ReassigningCluster,
) -> None:
    cluster.other_bytes = dict.fromkeys((1, 2), 98 * SIZE)
    assert ((await cluster.run(cluster.plan(OFF_ONE))).is_complete, cluster.started) == (True, [FIRST])


@pytest.mark.slow
async def test_move_is_not_cancelled_for_a_full_disk_once_the_new_replica_is_in_sync(
    cluster: ReassigningCluster,
) -> None:
    moves = cluster.plan(OFF_ONE)
    cluster.stop(2)
    cluster.edit(*FIRST, isr=(1,))
    at_ticks(
        cluster, {10: lambda: cluster.other_bytes.update({3: 86 * SIZE}), 14: lambda: cluster.restart(2)}
    )
    assert ((await cluster.run(moves)).is_complete, cluster.started) == (True, [FIRST])


def give_disks(cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch, free: Mapping[str, int]) -> None:
    """Give broker 3 separate disks that hold two replicas each. A new replica goes to /a by default."""
    usual = cluster._describe_log_dirs

    def disk(path: str) -> Mapping[str, Any]:
        sizes = {
            row.index: SIZE if 3 in row.isr else 0
            for row in cluster.describe("orders").partitions
            if 3 in row.replicas and cluster.chosen_directories.get((3, ("orders", row.index)), "/a") == path
        }
        rows = [{"partition_index": index, "partition_size": size} for index, size in sizes.items()]
        volume = {"total_bytes": 2 * SIZE, "usable_bytes": free[path] - sum(sizes.values())}
        return {"log_dir": path, "topics": [{"name": "orders", "partitions": rows}], **volume}

    def describe(call: Call) -> Mapping[str, Any]:
        return {"results": [*map(disk, free)]} if call.broker == 3 else usual(call)

    monkeypatch.setattr(cluster, "_describe_log_dirs", describe)


@pytest.mark.slow
async def test_moves_to_separate_disks_of_one_broker_complete_if_each_replica_fits_its_own_disk(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    paths = "/a", "/b", "/c", "/d"
    give_disks(cluster, monkeypatch, dict.fromkeys(paths, 2 * SIZE))
    moves = zip(cluster.plan(*[OFF_ONE] * 4), paths, strict=True)
    evidence = await cluster.run([replace(move, log_dirs={3: path}) for move, path in moves])
    assert (evidence.done, evidence.notes) == ("Reassigned 4 partitions.", ())


@pytest.mark.slow
async def test_new_replica_goes_to_the_second_log_directory_if_the_first_is_too_full(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    give_disks(cluster, monkeypatch, {"/a": SIZE // 10, "/b": 2 * SIZE})
    evidence = await cluster.run(cluster.plan(OFF_ONE))
    assert (evidence.is_complete, cluster.chosen_directories) == (True, {(3, FIRST): "/b"})


@pytest.mark.slow
async def test_reassignment_counts_free_space_once_if_two_log_directories_share_a_disk(
    cluster: ReassigningCluster,
) -> None:
    cluster.directories = ("/a", "/b")
    cluster.other_bytes = {3: 84 * SIZE}
    evidence = await cluster.run(cluster.plan(OFF_ONE, OFF_ONE, OFF_ONE))
    assert (evidence.is_complete, cluster.started) == (False, [FIRST])


@pytest.mark.slow
async def test_batched_reassignment_stops_until_resumed_if_someone_cancels_all_running_reassignments(
    cluster: ReassigningCluster,
) -> None:
    def cancel_all() -> None:
        for key in list(cluster.copying):
            cluster.reassign(key, None)

    at_ticks(cluster, {3: cancel_all})
    evidence = await cluster.run(cluster.plan(OFF_ONE, OFF_ONE, OFF_ONE))
    assert (evidence.is_confirmed, cluster.copying, len(saved(cluster).remaining)) == (False, {}, 3)
    assert {row.replicas for row in cluster.describe("orders").partitions} == {(1, 2)}
    assert (await run_moves(cluster.context, saved(cluster))).done == "Reassigned 3 partitions."


@pytest.mark.slow
async def test_batched_reassignment_skips_only_the_partition_that_someone_else_cancelled(
    cluster: ReassigningCluster,
) -> None:
    at_ticks(cluster, {3: lambda: cluster.reassign(FIRST, None)})
    evidence = await cluster.run(cluster.plan(OFF_ONE, OFF_ONE, OFF_ONE))
    assert evidence.notes == ("Skipped orders-0: someone else cancelled the reassignment.",)
    assert [cluster.row(key).replicas for key in (FIRST, SECOND, THIRD)] == [(1, 2), (3, 2), (3, 2)]


@pytest.mark.slow
@pytest.mark.parametrize("isr", [(1, 2), (1,)])
async def test_resumed_batched_reassignment_restarts_a_partition_cancelled_while_ktui_was_down(
    cluster: ReassigningCluster, isr: tuple[int, ...]
) -> None:
    moves = cluster.plan(OFF_ONE)
    cluster.edit(*FIRST, isr=isr)
    at_ticks(cluster, {3: kill})
    with pytest.raises(KilledError):
        await cluster.run(moves)
    cluster.reassign(FIRST, None)
    evidence = await run_moves(cluster.context, saved(cluster))
    assert (evidence.notes, cluster.row(FIRST).replicas) == ((), (3, 2))


@pytest.mark.slow
async def test_cancelling_a_batched_reassignment_restores_the_replica_order_of_healthy_partitions(
    cluster: ReassigningCluster,
) -> None:
    at_ticks(cluster, {2: kill})
    with pytest.raises(KilledError):
        await cluster.run(cluster.plan(OFF_ONE, OFF_ONE))
    cluster.edit(*FIRST, leader=2)
    cluster.edit(*SECOND, isr=(1,))
    cluster.wait_s = 10
    evidence = await abandon_moves(cluster.context, saved(cluster))
    assert (cluster.row(FIRST).replicas, cluster.row(FIRST).leader, cluster.copying) == ((1, 2), 1, {})
    assert evidence.notes[0].endswith("ktui partition reassign --assignment orders:1=1:2")


@pytest.mark.slow
async def test_drain_continues_from_the_surviving_replicas_if_the_drained_broker_dies(
    cluster: ReassigningCluster,
) -> None:
    def die() -> None:
        cluster.stop(1)
        cluster.edit(*FIRST, leader=-1)
        for key in (SECOND, THIRD):
            cluster.edit(*key, leader=2, isr=(2,))

    moves = cluster.plan(((1,), (3,)), OFF_ONE, OFF_ONE)
    journal = MoveJournal.create(cluster.state_directory, cluster.cluster_id, moves, ONE_AT_A_TIME)
    at_ticks(cluster, {2: kill, 4: die})
    with pytest.raises(KilledError):
        await run_moves(cluster.context, replace(journal, drained_broker=1, is_full_drain=True))
    evidence = await run_moves(cluster.context, saved(cluster))
    assert [cluster.row(key).replicas for key in (FIRST, SECOND, THIRD)] == [(1,), (3, 2), (3, 2)]
    assert (evidence.is_complete, set(cluster.throttles), cluster.journal()) == (False, {"1"}, None)
    assert "still has 1 replica (orders-0)" in evidence.notes[-1]


@pytest.mark.slow
async def test_reassignment_rollback_file_omits_deleted_and_recreated_topics(
    cluster: ReassigningCluster,
) -> None:
    def interfere(key: tuple[str, int]) -> None:
        if key == FIRST:
            del cluster.topics["deleted"]
            cluster.put("recreated", ((1, 2, 3),), topic_id=SECOND_ID)

    cluster.on_start = interfere
    moves = [cluster.plan(OFF_ONE, topic=name)[0] for name in ("deleted", "orders", "recreated")]
    evidence = await cluster.run(moves, ONE_AT_A_TIME)
    assert evidence.rollback_path is not None
    assert read_reassignment_file(evidence.rollback_path) == {FIRST: (1, 2)}
    assert evidence.rollback_options == ("--throttle", "5000", "--max-moves", "1", "--limit", "85")


@pytest.mark.slow
async def test_batched_reassignment_shows_one_pause_message_for_an_outage_with_varying_errors(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail() -> None:
        raise ConnectionLostError(f"no response from broker{cluster.ticks}:9092")

    monkeypatch.setattr(runner, "_FAILURE_FACTOR", 10**9)
    at_ticks(cluster, dict.fromkeys(range(2, 6), fail))
    await cluster.run(cluster.plan(OFF_ONE))
    assert len({report for report in cluster.reports if report.startswith("Paused")}) == 1


@pytest.mark.slow
async def test_batched_reassignment_reports_a_stray_replica_left_on_the_source_broker(
    cluster: ReassigningCluster,
) -> None:
    cluster.strays = {(1, SECOND)}
    evidence = await cluster.run(cluster.plan(OFF_ONE, OFF_ONE))
    assert evidence.is_complete
    (note,) = evidence.notes
    assert ": orders-1 on broker 1." in note
