"""Scheduling, limits, pauses and interference during a batched reassignment."""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace

import pytest

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.reassignments.batched import cluster_watch, scheduler
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings
from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.changes.reassignments.throttle import (
    FOLLOWER_RATE,
    FOLLOWER_REPLICAS,
    LEADER_RATE,
    LEADER_REPLICAS,
)
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConnectionLostError,
    NoResponseError,
    RequestError,
)
from ktui.adapters.partitions.model import Move, Replicas
from tests.adapters.changes.reassignments.batched.reassigning_cluster import (
    SETTINGS,
    SIZE,
    ReassigningCluster,
)
from tests.support.clusters.simulated.state import SECOND_ID

ONE_AT_A_TIME = replace(SETTINGS, moves_per_broker=1)
TO_FOUR = ((1, 2), (1, 4))
KEEPING_TWO = ((1, 2), (4, 2))
FIRST, SECOND, THIRD = (("orders", index) for index in range(3))


def on_first_start(cluster: ReassigningCluster, action: Callable[[], object]) -> None:
    def hook(_: TopicPartition) -> None:
        if len(cluster.started) == 1:
            action()

    cluster.on_start = hook


def recover_during_pause(cluster: ReassigningCluster, recover: Callable[[], object]) -> list[int]:
    """End a fault ten ticks into the pause. The returned list receives the number of moves started by then."""
    started: list[int] = []
    paused_ticks: list[int] = []

    def on_tick() -> None:
        if cluster.reports[-1].startswith("Paused"):
            paused_ticks.append(cluster.ticks)
        if len(paused_ticks) == 10 and not started:
            started.append(len(cluster.started))
            recover()

    cluster.on_tick = on_tick
    return started


@pytest.mark.slow
async def test_batched_reassignment_limits_concurrent_reassignments_per_broker(
    cluster: ReassigningCluster,
) -> None:
    moves = cluster.plan(*[((1, 2), (4, 2)), ((2, 3), (2, 4)), ((1, 2), (3, 2)), ((3, 1), (3, 2))] * 4)
    cluster.duration = lambda key: 1 + key[1] % 3
    peaks = Counter[tuple[str, int]]()

    def count(_: TopicPartition) -> None:
        now = Counter[tuple[str, int]]()
        for move in cluster.copying.values():
            now.update(("in", broker) for broker in set(move.after) - set(move.before))
            now.update(("out", broker) for broker in set(move.before) - set(move.after) | {move.before[0]})
        peaks.update(now - peaks)

    cluster.on_start = count
    evidence = await cluster.run(moves)
    assert (evidence.done, evidence.is_complete) == ("Reassigned 16 partitions.", True)
    assert max(peaks.values()) == peaks["in", 4] == peaks["out", 1] == 2
    assert [cluster.row(move.partition).replicas for move in moves] == [move.after for move in moves]
    assert sorted(cluster.started) == [move.partition for move in moves]
    assert (cluster.throttles, cluster.journal()) == ({}, None)


@pytest.mark.slow
async def test_batched_reassignment_starts_further_moves_without_waiting_for_a_slow_partition(
    cluster: ReassigningCluster,
) -> None:
    cluster.duration = lambda key: 30 if key == FIRST else 1
    beside_the_slow_one: list[bool] = []
    cluster.on_start = lambda _: beside_the_slow_one.append(FIRST in cluster.copying)
    await cluster.run(cluster.plan(*[TO_FOUR] * 6))
    assert beside_the_slow_one == [True] * 6


@pytest.mark.slow
async def test_batched_reassignment_throttles_only_the_partitions_in_flight(
    cluster: ReassigningCluster,
) -> None:
    def check(key: TopicPartition) -> None:
        index = key[1]
        rates = {LEADER_RATE: "5000", FOLLOWER_RATE: "5000"}
        lists = {LEADER_REPLICAS: f"{index}:1,{index}:2", FOLLOWER_REPLICAS: f"{index}:4"}
        assert cluster.throttles == {"1": rates, "2": rates, "4": rates, "orders": lists}

    cluster.on_start = check
    await cluster.run(cluster.plan(TO_FOUR, TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert len(cluster.started) == 3


@pytest.mark.slow
async def test_batched_reassignment_sets_the_throttle_again_if_it_was_cleared_between_moves(
    cluster: ReassigningCluster,
) -> None:
    throttled: list[set[str]] = []

    def clear(_: TopicPartition) -> None:
        throttled.append(set(cluster.throttles))
        cluster.settings.clear()

    cluster.on_start = clear
    await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert throttled == [{"1", "2", "4", "orders"}] * 2


@pytest.mark.slow
async def test_batched_reassignment_saves_the_rollback_file_before_the_first_change(
    cluster: ReassigningCluster,
) -> None:
    def check(_: ApiKey) -> None:
        (path,) = (cluster.state_directory / "rollbacks").iterdir()
        assert read_reassignment_file(path) == {FIRST: (1, 2), SECOND: (3, 2)}

    cluster.before_request = check
    evidence = await cluster.run(cluster.plan(TO_FOUR, ((3, 2), (3, 4))))
    (path,) = (cluster.state_directory / "rollbacks").iterdir()
    assert evidence.rollback_path == path


@pytest.mark.slow
async def test_batched_reassignment_sets_the_destination_log_directory_before_starting_a_move(
    cluster: ReassigningCluster,
) -> None:
    cluster.directories = ("/a", "/b")
    first, second = cluster.plan(TO_FOUR, TO_FOUR)
    seen: list[str] = []
    cluster.on_start = lambda key: seen.append(cluster.chosen_directories[4, key])
    evidence = await cluster.run([replace(first, log_dirs={4: "/b"}), replace(second, log_dirs={4: "/c"})])
    assert seen == ["/b"]
    assert "Skipped orders-1: log directory /c of broker 4 is offline, cordoned or gone." in evidence.notes


@pytest.mark.slow
async def test_partition_is_not_reassigned_if_the_broker_refuses_its_log_directory(
    cluster: ReassigningCluster,
) -> None:
    cluster.reject(ApiKey.ALTER_REPLICA_LOG_DIRS, ErrorCode.KAFKA_STORAGE_ERROR)
    evidence = await cluster.run([replace(cluster.plan(TO_FOUR)[0], log_dirs={4: "/data"})])
    assert (cluster.started, evidence.is_complete) == ([], False)
    assert "broker 4 refused log directory /data" in evidence.notes[0]


@pytest.mark.slow
@pytest.mark.parametrize("duration", [1, 8], ids=["arrived", "in-flight"])
async def test_move_is_skipped_if_the_partition_has_grown_too_large_for_the_destination_disk(
    cluster: ReassigningCluster, duration: int
) -> None:
    moves = cluster.plan(TO_FOUR, TO_FOUR, TO_FOUR, TO_FOUR)
    cluster.duration = lambda key: duration if key == FIRST else 1
    cluster.other_bytes[4] = 81 * SIZE
    cluster.row(THIRD).size = 2 * SIZE + 1  # It has grown since the plan was made.
    evidence = await cluster.run(moves)
    assert cluster.started == [FIRST, SECOND, ("orders", 3)]
    assert (evidence.done, evidence.is_complete) == ("Reassigned 3 of 4 partitions.", False)
    assert evidence.notes[0] == "Skipped orders-2: the disk of broker 4 would be more than 85% full."


@pytest.mark.slow
async def test_move_is_skipped_if_another_reassignment_will_fill_the_destination_disk(
    cluster: ReassigningCluster,
) -> None:
    cluster.put("other", ((3,),))
    cluster.duration = lambda key: 1_000 if key[0] == "other" else 1
    cluster.reassign(("other", 0), (4,))
    cluster.other_bytes[4] = 80 * SIZE
    cluster.row(("other", 0)).size = 4 * SIZE
    evidence = await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), BatchSettings(None))
    assert cluster.started == [FIRST]
    assert evidence.notes == ("Skipped orders-1: the disk of broker 4 would be more than 85% full.",)


@pytest.mark.slow
async def test_reassignment_to_a_full_disk_waits_for_another_reassignment_to_free_space(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def end_wait(report: str) -> None:
        if report.startswith("Paused"):
            monkeypatch.setattr(scheduler, "_DELETION_WAIT_FACTOR", 0)

    cluster.other_bytes[4] = 84 * SIZE
    cluster.wait_s = 10
    cluster.on_report = end_wait
    evidence = await cluster.run(cluster.plan(TO_FOUR, ((3, 4), (3, 2))))
    assert (cluster.started, evidence.is_complete) == ([SECOND, FIRST], True)
    assert any("broker 4 has yet to free the disk space" in report for report in cluster.reports)


@pytest.mark.slow
async def test_batched_reassignment_pauses_when_a_partition_becomes_under_replicated(
    cluster: ReassigningCluster,
) -> None:
    cluster.put("other", ((2, 3), (2, 3)))
    cluster.edit("other", 0, isr=(2,))
    on_first_start(cluster, lambda: cluster.edit("other", 1, isr=(2,)))
    started = recover_during_pause(cluster, lambda: cluster.edit("other", 1, isr=(3, 2)))
    evidence = await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert (started, evidence.done) == ([1], "Reassigned 2 partitions.")
    pauses = {report.partition(". ")[0] for report in cluster.reports if report.startswith("Paused")}
    assert pauses == {"Paused: other-1 became under-replicated"}


@pytest.mark.slow
async def test_batched_reassignment_does_not_mistake_stale_metadata_for_under_replication(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def grow_large() -> None:
        monkeypatch.setattr(cluster_watch, "_REST_FACTOR", 10**9)
        monkeypatch.setattr(cluster_watch, "_MAX_REST_S", 0.5)

    on_first_start(cluster, grow_large)
    await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert [report for report in cluster.reports if report.startswith("Paused")] == []


@pytest.mark.slow
async def test_batched_reassignment_pauses_if_a_recovered_partition_becomes_under_replicated_again(
    cluster: ReassigningCluster,
) -> None:
    cluster.put("other", ((2, 3),))
    cluster.edit("other", 0, isr=(2,))
    cluster.on_start = lambda key: cluster.edit("other", 0, isr=(2,) if key == SECOND else (2, 3))
    started = recover_during_pause(cluster, lambda: cluster.edit("other", 0, isr=(2, 3)))
    await cluster.run(cluster.plan(TO_FOUR, TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert started == [2]


@pytest.mark.slow
async def test_throttle_is_not_removed_from_a_broker_involved_in_another_reassignment(
    cluster: ReassigningCluster,
) -> None:
    cluster.put("other", ((2,),))
    cluster.duration = lambda key: 1_000 if key[0] == "other" else 2
    on_first_start(cluster, lambda: cluster.reassign(("other", 0), (3,)))
    evidence = await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert not any(report.startswith("Paused") for report in cluster.reports)
    assert set(cluster.throttles) == {"2"}
    assert evidence.notes[0].startswith("The throttle remains on broker 2")


@pytest.mark.slow
@pytest.mark.parametrize("broker", [2, 4], ids=["source", "destination"])
async def test_batched_reassignment_pauses_when_a_broker_goes_down(
    cluster: ReassigningCluster, broker: int
) -> None:
    on_first_start(cluster, lambda: cluster.stop(broker))
    started = recover_during_pause(cluster, lambda: cluster.restart(broker))
    evidence = await cluster.run(cluster.plan(TO_FOUR, ((1, 3), (1, 4))), ONE_AT_A_TIME)
    assert (started, evidence.is_complete, cluster.throttles) == ([1], True, {})
    assert any(report.startswith(f"Paused: broker {broker} is down.") for report in cluster.reports)


@pytest.mark.slow
async def test_draining_a_dead_broker_moves_partitions_with_a_leader_and_skips_offline_partitions(
    cluster: ReassigningCluster,
) -> None:
    moves = cluster.plan(TO_FOUR, ((2,), (4,)))
    cluster.stop(2)
    cluster.edit(*FIRST, isr=(1,))
    cluster.edit(*SECOND, leader=-1)
    evidence = await cluster.run(moves)
    assert (cluster.started, cluster.throttles) == ([FIRST], {})
    assert evidence.notes[0] == "Skipped orders-1: the partition has no leader to copy from."


def plan_with_broker_2_dead(cluster: ReassigningCluster, *pairs: tuple[Replicas, Replicas]) -> list[Move]:
    moves = cluster.plan(*pairs)
    cluster.stop(2)
    for move in moves:
        cluster.edit(*move.partition, isr=tuple(broker for broker in move.before if broker != 2))
    return moves


@pytest.mark.slow
async def test_reassignments_waiting_for_a_dead_broker_do_not_count_toward_the_concurrency_limit(
    cluster: ReassigningCluster,
) -> None:
    moves = plan_with_broker_2_dead(cluster, KEEPING_TWO, KEEPING_TWO, ((1, 3), (4, 3)))
    seen: list[tuple[str, bool]] = []

    def restart_at_the_end(report: str) -> None:
        if "1 of 3 partitions done" in report and "orders" not in cluster.throttles and not seen:
            seen.append((report, cluster.copying.keys() == {FIRST, SECOND}))
            cluster.restart(2)

    cluster.on_report = restart_at_the_end
    evidence = await cluster.run(moves, ONE_AT_A_TIME)
    report = (
        "Reassigning: 1 of 3 partitions done, 2.9 KiB of 2.9 KiB, time left unknown. Broker 2 is down, and Kafka "
        "cannot complete 2 moves until the replicas there are in sync. Start the broker. If it is gone "
        "permanently, run `ktui partition balance --cancel`, then drain that broker."
    )
    assert seen == [(report, True)]
    assert (evidence.done, cluster.throttles) == ("Reassigned 3 partitions.", {})


@pytest.mark.slow
async def test_next_move_waits_for_the_previous_copy_to_finish_even_if_a_broker_is_down(
    cluster: ReassigningCluster,
) -> None:
    moves = plan_with_broker_2_dead(cluster, KEEPING_TWO, KEEPING_TWO)
    cluster.duration = lambda _: 10
    copied: list[bool] = []

    def restart_after_second(key: TopicPartition) -> None:
        if key == SECOND:
            copied.append(4 in cluster.row(FIRST).isr)
            cluster.restart(2)

    cluster.on_start = restart_after_second
    await cluster.run(moves, ONE_AT_A_TIME)
    assert copied == [True]


@pytest.mark.slow
async def test_move_waiting_for_a_dead_broker_is_throttled_again_if_its_new_replica_leaves_the_isr(
    cluster: ReassigningCluster,
) -> None:
    moves = plan_with_broker_2_dead(cluster, KEEPING_TWO)
    throttled: list[str | None] = []

    def on_tick() -> None:
        if cluster.ticks in (10, 20):
            throttled.append(cluster.throttles.get("orders", {}).get(FOLLOWER_REPLICAS))
        if cluster.ticks == 10:
            cluster.stop(4)
            cluster.edit(*FIRST, isr=(1,))
        elif cluster.ticks == 20:
            cluster.restart(2)
            cluster.restart(4)

    cluster.on_tick = on_tick
    evidence = await cluster.run(moves)
    assert (throttled, evidence.is_complete, cluster.throttles) == ([None, "0:4"], True, {})


@pytest.mark.slow
async def test_reassignment_waiting_for_a_lagging_replica_counts_toward_the_concurrency_limit(
    cluster: ReassigningCluster,
) -> None:
    cluster.duration = lambda key: 30 if key == FIRST else 1
    overlaps: list[bool] = []

    def fall_behind(key: TopicPartition) -> None:
        overlaps.append(len(cluster.copying) > 1)
        cluster.edit(*key, isr=(1, 4))

    cluster.on_start = fall_behind
    await cluster.run(cluster.plan(KEEPING_TWO, KEEPING_TWO), ONE_AT_A_TIME)
    assert overlaps == [False, False]
    assert any("1 move until the existing replicas on broker 2 are in sync" in r for r in cluster.reports)


@pytest.mark.slow
async def test_reassignment_that_completes_despite_a_dead_replica_is_not_reported_as_blocked(
    cluster: ReassigningCluster,
) -> None:
    def complete_between_reads(api: ApiKey) -> None:
        if api is ApiKey.LIST_PARTITION_REASSIGNMENTS:
            cluster.copying.clear()

    def list_once_more() -> None:
        if cluster.ticks == 2:
            cluster.reassign(FIRST, (4, 2))
            cluster.edit(*FIRST, replicas=(4, 2), isr=(4,), leader=4)

    cluster.before_request = complete_between_reads
    cluster.on_tick = list_once_more
    evidence = await cluster.run(plan_with_broker_2_dead(cluster, KEEPING_TWO))
    assert evidence.done == "Reassigned 1 partition."
    assert not any("cannot complete" in report for report in cluster.reports)


@pytest.mark.slow
@pytest.mark.parametrize("fits_at_tick", [2, 50], ids=["while-blocked", "afterwards"])
async def test_move_postponed_for_lack_of_disk_space_starts_once_space_is_freed(
    cluster: ReassigningCluster, fits_at_tick: int
) -> None:
    moves = plan_with_broker_2_dead(cluster, KEEPING_TWO, ((1,), (3,)))
    cluster.other_bytes[3] = 85 * SIZE
    started: list[int] = []

    def on_tick() -> None:
        if cluster.ticks == fits_at_tick:
            cluster.other_bytes.clear()
        if cluster.ticks == 50:
            started.append(len(cluster.started))
            cluster.restart(2)

    cluster.on_tick = on_tick
    evidence = await cluster.run(moves)
    assert (started, evidence.is_complete) == ([2 if fits_at_tick == 2 else 1], True)


@pytest.mark.slow
async def test_throttle_on_a_down_broker_is_removed_when_the_broker_returns(
    cluster: ReassigningCluster,
) -> None:
    on_first_start(cluster, lambda: cluster.stop(2))
    left: list[set[str]] = []

    def restart(report: str) -> None:
        if "broker 2 is down and still throttled" in report and "orders" not in cluster.throttles:
            left.append(set(cluster.throttles))
            cluster.restart(2)

    cluster.on_report = restart
    await cluster.run(cluster.plan(TO_FOUR))
    assert (left, cluster.throttles) == ([{"2"}], {})


@pytest.mark.slow
async def test_throttle_removal_is_retried_until_the_brokers_no_longer_report_the_throttle(
    cluster: ReassigningCluster,
) -> None:
    on_first_start(cluster, lambda: setattr(cluster, "takes_effect", False))
    cluster.on_tick = lambda: setattr(cluster, "takes_effect", cluster.takes_effect or cluster.ticks > 15)
    await cluster.run(cluster.plan(TO_FOUR))
    assert cluster.throttles == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    "api",
    [ApiKey.LIST_PARTITION_REASSIGNMENTS, ApiKey.METADATA, ApiKey.DESCRIBE_LOG_DIRS, ApiKey.DESCRIBE_CONFIGS],
)
async def test_batched_reassignment_pauses_while_requests_for_the_cluster_state_time_out(
    cluster: ReassigningCluster, api: ApiKey
) -> None:
    failures: list[int] = []

    def fail(requested: ApiKey) -> None:
        if requested is api and cluster.started and len(failures) < 40:
            failures.append(len(cluster.started))
            raise NoResponseError("no response within 5s")

    cluster.before_request = fail
    evidence = await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert (set(failures), evidence.is_complete, cluster.throttles) == ({1}, True, {})
    request = "ListPartitionReassignments failed: " if api is ApiKey.LIST_PARTITION_REASSIGNMENTS else ""
    pause = f"Paused: a request to the cluster failed ({request}no response within 5s)"
    assert any(pause in report for report in cluster.reports)


@pytest.mark.slow
@pytest.mark.parametrize("is_applied", [True, False], ids=["applied", "not-applied"])
@pytest.mark.parametrize("api", [ApiKey.ALTER_PARTITION_REASSIGNMENTS, ApiKey.INCREMENTAL_ALTER_CONFIGS])
async def test_batched_reassignment_moves_each_partition_exactly_once_despite_lost_responses(
    cluster: ReassigningCluster, api: ApiKey, is_applied: bool
) -> None:
    sent: list[ApiKey] = []

    def lose(requested: ApiKey) -> None:
        if requested is api:
            sent.append(api)
            if len(sent) in (1, 2, 6, 7, 10, 11):
                raise ConnectionLostError("the connection was closed")

    setattr(cluster, "after_change" if is_applied else "before_request", lose)
    evidence = await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert (cluster.started, evidence.is_complete, cluster.throttles) == ([FIRST, SECOND], True, {})


@pytest.mark.slow
@pytest.mark.parametrize("code", [ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT])
async def test_batched_reassignment_retries_and_completes_after_a_controller_change(
    cluster: ReassigningCluster, code: int
) -> None:
    cluster.reject(ApiKey.ALTER_PARTITION_REASSIGNMENTS, code)
    attempts: list[ApiKey] = []

    def elect_controller(api: ApiKey) -> None:
        attempts.append(api)
        if attempts.count(ApiKey.ALTER_PARTITION_REASSIGNMENTS) == 3:
            cluster.restore()

    cluster.after_change = elect_controller
    evidence = await cluster.run(cluster.plan(TO_FOUR))
    assert (cluster.started, evidence.is_complete) == ([FIRST], True)


def delete_topic(cluster: ReassigningCluster) -> None:
    del cluster.topics["orders"], cluster.settings["orders"]
    cluster.copying.clear()


def recreate_topic(cluster: ReassigningCluster) -> None:
    delete_topic(cluster)
    cluster.put("orders", ((1, 2), (1, 2)), topic_id=SECOND_ID)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("interfere", "note"),
    [
        (delete_topic, "orders-0, orders-1: the topic was deleted"),
        (recreate_topic, "orders-0, orders-1: the topic was deleted and recreated"),
        (
            lambda cluster: cluster.reassign(FIRST, (1, 3)),
            "orders-0: someone else started another reassignment",
        ),
        (
            lambda cluster: cluster.edit(*SECOND, replicas=(1, 3), isr=(1, 3)),
            "orders-1: someone else changed the replicas",
        ),
    ],
    ids=["deleted", "recreated", "replaced", "changed"],
)
async def test_batched_reassignment_skips_and_reports_partitions_changed_by_someone_else(
    cluster: ReassigningCluster, interfere: Callable[[ReassigningCluster], None], note: str
) -> None:
    moves = [*cluster.plan(TO_FOUR, TO_FOUR), *cluster.plan(TO_FOUR, topic="last")]
    cluster.on_tick = lambda: interfere(cluster) if cluster.ticks == 2 else None
    evidence = await cluster.run(moves, ONE_AT_A_TIME)
    assert (evidence.notes[0], evidence.is_complete) == (f"Skipped {note}.", False)
    assert cluster.started.count(FIRST) == 1
    assert (SECOND in cluster.started) == ("orders-1" not in note)
    assert (cluster.row(("last", 0)).replicas, cluster.throttles) == ((1, 4), {})


@pytest.mark.slow
async def test_cancelled_move_is_detected_even_if_stale_metadata_still_lists_the_new_replica(
    cluster: ReassigningCluster,
) -> None:
    def cancel_with_stale_metadata() -> None:
        if cluster.ticks == 2:
            cluster.copying.clear()
        elif cluster.ticks == 3:
            cluster.edit(*FIRST, replicas=(1, 2))

    cluster.on_tick = cancel_with_stale_metadata
    evidence = await cluster.run(cluster.plan(((1, 2), (1, 2, 4))))
    assert evidence.unconfirmed.startswith("Stopped after 0 of 1 partition: someone else cancelled")


@pytest.mark.slow
async def test_partition_move_does_not_start_while_its_topic_cannot_be_throttled(
    cluster: ReassigningCluster,
) -> None:
    moves = cluster.plan(TO_FOUR)
    topics = dict(cluster.topics)
    throttled = list[bool]()

    def respond_without_topics(api: ApiKey) -> None:
        is_blank = api is ApiKey.DESCRIBE_CONFIGS and cluster.ticks == 1
        cluster.topics = {} if is_blank else cluster.topics or topics

    cluster.before_request = respond_without_topics
    cluster.on_start = lambda _: throttled.append("orders" in cluster.throttles)
    evidence = await cluster.run(moves)
    assert (throttled, evidence.is_complete, cluster.throttles) == ([True], True, {})


@pytest.mark.slow
async def test_reassignment_completes_even_if_one_metadata_response_omits_the_topic(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def read_topics(admin: BrokerAdmin, moves: list[Move]) -> object:
        return {} if cluster.ticks == 2 else await cluster_watch.read_topics(admin, moves)

    monkeypatch.setattr(scheduler, "read_topics", read_topics)
    cluster.duration = lambda _: 6
    evidence = await cluster.run(cluster.plan(TO_FOUR))
    assert (evidence.done, cluster.throttles) == ("Reassigned 1 partition.", {})


@pytest.mark.slow
async def test_batched_reassignment_elects_a_leader_only_where_the_preferred_leader_changed(
    cluster: ReassigningCluster,
) -> None:
    moves = cluster.plan(((1, 2), (4, 1)), ((1, 2), (2, 1)), ((1, 2, 3), (1, 2, 4)))
    cluster.edit(*THIRD, leader=2)
    await cluster.run(moves)
    assert [cluster.row(move.partition).leader for move in moves] == [4, 2, 2]


@pytest.mark.slow
async def test_batched_reassignment_reports_a_failed_leader_election(cluster: ReassigningCluster) -> None:
    cluster.reject(ApiKey.ELECT_LEADERS, ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
    evidence = await cluster.run(cluster.plan(((1, 2), (4, 1))))
    assert evidence.notes[0].endswith("could not be elected. To try again, run: ktui partition elect orders")


@pytest.mark.slow
async def test_partition_is_skipped_after_the_controller_refuses_its_reassignment_twice(
    cluster: ReassigningCluster,
) -> None:
    cluster.reject(ApiKey.ALTER_PARTITION_REASSIGNMENTS, ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    changes: list[ApiKey] = []
    cluster.after_change = changes.append
    evidence = await cluster.run(cluster.plan(TO_FOUR))
    assert changes.count(ApiKey.ALTER_PARTITION_REASSIGNMENTS) == 2
    assert evidence.notes[0].startswith("Skipped orders-0: the controller refused the reassignment")
    assert cluster.throttles == {}


@pytest.mark.parametrize(
    ("api", "code", "error"),
    [
        (ApiKey.ALTER_PARTITION_REASSIGNMENTS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, AuthorizationError),
        (ApiKey.INCREMENTAL_ALTER_CONFIGS, ErrorCode.POLICY_VIOLATION, RequestError),
    ],
)
async def test_batched_reassignment_leaves_no_throttle_or_files_if_its_first_move_is_refused(
    cluster: ReassigningCluster, api: ApiKey, code: int, error: type[Exception]
) -> None:
    cluster.reject(api, code)
    cluster.wait_s = 10
    with pytest.raises(error, match=r"^Nothing was reassigned: "):
        await cluster.run(cluster.plan(TO_FOUR))
    assert (cluster.throttles, list(cluster.state_directory.rglob("*.json"))) == ({}, [])


@pytest.mark.slow
async def test_batched_reassignment_stops_and_suggests_resuming_if_throttling_is_denied_midway(
    cluster: ReassigningCluster,
) -> None:
    refusal = {"orders": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
    on_first_start(cluster, lambda: cluster.rejected_configs.update(refusal))
    evidence = await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert evidence.messages[0].startswith(
        "Stopped after 1 of 2 partitions: Cannot change the throttle on orders"
    )
    assert "--resume" in evidence.notes[-1]
    assert cluster.journal() is not None


async def test_batched_reassignment_stops_if_the_cluster_id_changes_midway(
    cluster: ReassigningCluster,
) -> None:
    on_first_start(cluster, lambda: setattr(cluster, "cluster_id", "cluster-b"))
    evidence = await cluster.run(cluster.plan(TO_FOUR, TO_FOUR), ONE_AT_A_TIME)
    assert (cluster.started, evidence.is_confirmed) == ([FIRST], False)
    assert "belongs to cluster cluster-a, but this is cluster cluster-b" in evidence.unconfirmed


async def test_unthrottled_batched_reassignment_changes_no_config(cluster: ReassigningCluster) -> None:
    await cluster.run(cluster.plan(TO_FOUR), BatchSettings(None))
    assert (cluster.started, cluster.throttles) == ([FIRST], {})
