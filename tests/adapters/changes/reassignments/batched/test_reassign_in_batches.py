"""The rollback file of `partition reassign`, and its batched mode."""

import asyncio
from pathlib import Path

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.change import CLUSTER_RESOURCE
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.cancel_balance import CancelBalance
from ktui.adapters.changes.operations.reassign import Reassign, ReassignOperation
from ktui.adapters.changes.operations.resume_balance import ResumeBalance
from ktui.adapters.changes.plan import ChangeOutcome, ChangeProgress
from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConfigError, NoResponseError, RequestError
from tests.adapters.changes.reassignments.batched.reassigning_cluster import SIZE, ReassigningCluster

MOVES = {("orders", index): (1, 4) for index in range(3)}


@pytest.fixture
def executor(cluster: ReassigningCluster) -> ChangeExecutor:
    cluster.put("orders", ((1, 2),) * 3)
    paths = ChangePaths(cluster.state_directory / "audit.jsonl", cluster.state_directory / "deleted")
    return ChangeExecutor(cluster.admin, ConnectionConfig(), paths=paths, patience=cluster.context.patience)


async def run(executor: ChangeExecutor, change: Reassign) -> ChangeOutcome:
    return await executor.apply(await executor.plan(change), typed="yes")


def rollback_files(cluster: ReassigningCluster) -> list[Path]:
    return list(cluster.state_directory.glob("rollbacks/*"))


@pytest.mark.slow
@pytest.mark.parametrize(("moves_per_broker", "peak"), [(None, 3), (1, 1)])
async def test_reassignment_first_saves_a_rollback_file_with_the_original_replicas(
    executor: ChangeExecutor, cluster: ReassigningCluster, moves_per_broker: int | None, peak: int
) -> None:
    plan = await executor.plan(Reassign(MOVES, 5_000, moves_per_broker=moves_per_broker))
    assert (rollback_files(cluster), cluster.journal()) == ([], None)
    seen: list[tuple[int, int]] = []
    cluster.after_change = lambda _: seen.append((len(rollback_files(cluster)), len(cluster.copying)))
    outcome = await executor.apply(plan, typed="yes")
    (path,) = rollback_files(cluster)
    assert (seen[0], max(seen), cluster.throttles) == ((1, 0), (1, peak), {})
    assert read_reassignment_file(path) == dict.fromkeys(MOVES, (1, 2))
    assert (outcome.is_done, outcome.message) == (True, "Reassigned 3 partitions.")
    assert outcome.rollback_path == path
    pace = "--throttle 5000 --max-moves 1" if moves_per_broker else "--throttle 5000"
    assert outcome.rollback_command == f"ktui partition reassign {pace} --reassignment-json-file {path}"
    assert str(path) in (cluster.state_directory / "audit.jsonl").read_text()


@pytest.mark.slow
async def test_reassignment_rollback_file_omits_replicas_that_are_still_being_added(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    cluster.duration = lambda _: 10
    cluster.reassign(("orders", 0), (1, 3))
    await run(executor, Reassign(MOVES))
    assert read_reassignment_file(rollback_files(cluster)[0])["orders", 0] == (1, 2)


@pytest.mark.slow
async def test_failure_to_save_the_rollback_file_is_fatal_only_for_a_batched_reassignment(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    (cluster.state_directory / "rollbacks").touch()
    with pytest.raises(ConfigError, match=r"^Nothing was reassigned: cannot save the rollback file"):
        await run(executor, Reassign(MOVES, moves_per_broker=1))
    assert (cluster.started, cluster.journal()) == ([], None)
    outcome = await run(executor, Reassign(MOVES))
    assert (outcome.is_done, outcome.rollback_path) == (True, None)
    assert outcome.notes[0].startswith("Could not save the rollback file")


@pytest.mark.slow
@pytest.mark.parametrize("moves_per_broker", [None, 1])
async def test_plan_warns_of_an_inexact_rollback_file_if_running_reassignments_cannot_be_listed(
    executor: ChangeExecutor, cluster: ReassigningCluster, moves_per_broker: int | None
) -> None:
    def fail(api: ApiKey) -> None:
        if api is ApiKey.LIST_PARTITION_REASSIGNMENTS:
            raise NoResponseError("no response within 5s")

    cluster.before_request = fail
    plan = await executor.plan(Reassign(MOVES, moves_per_broker=moves_per_broker))
    assert any(warning.startswith("The rollback file may include replicas") for warning in plan.warnings)


@pytest.mark.slow
async def test_a_refused_reassignment_leaves_no_rollback_file(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    cluster.reject(ApiKey.ALTER_PARTITION_REASSIGNMENTS, ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    with pytest.raises(RequestError):
        await run(executor, Reassign(MOVES))
    assert rollback_files(cluster) == []


@pytest.mark.slow
async def test_interrupted_batched_reassignment_tells_the_user_how_to_resume_or_cancel(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    change = Reassign(MOVES, 5_000, moves_per_broker=1)
    reports = list[ChangeProgress]()
    plan = await executor.plan(change)
    assert "--max-moves 1 --execute" in plan.command
    task = asyncio.create_task(executor.apply(plan, typed="yes", report=reports.append))
    cluster.on_start = lambda _: None if task.cancel() else pytest.fail("the run has ended")
    with pytest.raises(asyncio.CancelledError):
        await task
    assert "--resume" in reports[-1].message
    assert "--cancel" in reports[-1].message
    journal = cluster.journal()
    assert journal is not None
    assert [move.size for move in journal.remaining] == [SIZE] * 3
    with pytest.raises(RequestError, match="is unfinished"):
        await executor.plan(change)


def test_reassigning_more_than_1000_partitions_requires_the_max_moves_option() -> None:
    operation = ReassignOperation()
    many = {("orders", index): (1,) for index in range(1_001)}
    operation.check(Reassign(many, moves_per_broker=5))
    with pytest.raises(ConfigError, match="--max-moves"):
        operation.check(Reassign(many))
    with pytest.raises(ConfigError, match="--no-wait"):
        operation.check(Reassign(MOVES, waits=False, moves_per_broker=5))


@pytest.mark.parametrize("throttle", [None, 5_000])
async def test_alter_configs_permission_is_needed_to_resume_or_cancel_a_throttled_reassignment(
    executor: ChangeExecutor, cluster: ReassigningCluster, throttle: int | None
) -> None:
    plan = await executor.plan(Reassign(MOVES, throttle, moves_per_broker=1))
    assert isinstance(plan.change, Reassign)
    cluster.granted[ResourceKind.CLUSTER, CLUSTER_RESOURCE] = frozenset({AclOperation.ALTER})
    for change in (ResumeBalance(journal=plan.change.journal), CancelBalance(plan.change.journal)):
        assert bool((await executor.plan(change)).refusals) == (throttle is not None)


@pytest.mark.slow
@pytest.mark.parametrize("moves_per_broker", [None, 1])
@pytest.mark.parametrize("is_empty", [True, False])
async def test_broker_drain_is_incomplete_if_a_new_topic_is_placed_on_the_broker_midway(
    executor: ChangeExecutor, cluster: ReassigningCluster, moves_per_broker: int | None, is_empty: bool
) -> None:
    def create_topic(_: object) -> None:
        cluster.put("new", ((1,), (3 if is_empty else 2,)))

    cluster.on_start = create_topic
    outcome = await run(executor, Reassign(MOVES, drained=2, moves_per_broker=moves_per_broker))
    assert outcome.is_done == is_empty
    assert any("No other broker has new-1" in note for note in outcome.notes) != is_empty


@pytest.mark.slow
async def test_manual_reassignment_is_refused_if_a_destination_would_exceed_the_disk_usage_limit(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    cluster.other_bytes[4] = 48 * SIZE
    with pytest.raises(RequestError, match=r"orders-2.*broker 4 would be more than 50% full"):
        await executor.plan(Reassign(MOVES, limit=0.5, has_limit=True))
    outcome = await run(executor, Reassign(MOVES, moves_per_broker=1, limit=0.5, has_limit=True))
    assert (len(cluster.started), outcome.rollback_options[-2:]) == (2, ("--limit", "50"))


@pytest.mark.slow
async def test_manual_reassignment_without_a_limit_is_refused_only_if_it_would_fill_a_disk(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    cluster.other_bytes[4] = 90 * SIZE
    assert not (await executor.plan(Reassign(MOVES))).refusals
    cluster.other_bytes[4] = 98 * SIZE
    with pytest.raises(
        RequestError, match=r"broker 4 would be more than 100% full. Choose another broker\.$"
    ):
        await executor.plan(Reassign(MOVES))


@pytest.mark.parametrize("has_limit", [False, True])
async def test_repeated_reassignment_needs_no_room_for_what_it_has_copied(
    executor: ChangeExecutor, cluster: ReassigningCluster, has_limit: bool
) -> None:
    cluster.duration = lambda _: 10
    cluster.other_bytes[4] = 96 * SIZE
    for key, replicas in MOVES.items():
        cluster.reassign(key, replicas)
    cluster.strays = {(4, ("orders", 0)), (4, ("orders", 1))}
    cluster.row(("orders", 0)).size = 2 * SIZE
    assert not (await executor.plan(Reassign(MOVES, 5_000, limit=1.0, has_limit=has_limit))).refusals


async def test_manual_reassignment_reads_each_disk_once(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    """Each round of reads would wait for a hung broker, whose replicas a user may be moving away."""
    requests = list[ApiKey]()
    cluster.before_request = requests.append
    await executor.plan(Reassign(MOVES))
    assert requests.count(ApiKey.DESCRIBE_LOG_DIRS) == len({1, 2, 4})


@pytest.mark.slow
async def test_original_replica_order_is_restored_if_someone_cancels_a_reassignment_while_ktui_waits(
    executor: ChangeExecutor, cluster: ReassigningCluster
) -> None:
    cluster.on_tick = lambda: cluster.reassign(("orders", 0), None)
    await run(executor, Reassign({("orders", 0): (3, 2), ("orders", 1): (3, 2)}))
    assert cluster.row(("orders", 0)).replicas == (1, 2)
    assert read_reassignment_file(rollback_files(cluster)[0]) == {("orders", 1): (1, 2)}


@pytest.mark.slow
async def test_suggested_resume_and_cancel_commands_include_the_current_profile(
    cluster: ReassigningCluster,
) -> None:
    cluster.put("orders", ((1, 2),) * 3)
    paths = ChangePaths(cluster.state_directory / "audit.jsonl", cluster.state_directory / "deleted")
    executor = ChangeExecutor(
        cluster.admin, ConnectionConfig(name="eu prod"), paths=paths, patience=cluster.context.patience
    )
    change = Reassign(MOVES, 5_000, moves_per_broker=1)
    plan = await executor.plan(change)
    assert "--resume --profile 'eu prod'" in " ".join(plan.warnings)
    reports: list[ChangeProgress] = []

    def interrupt(progress: ChangeProgress) -> None:
        reports.append(progress)
        if cluster.copying and not task.cancelling():
            task.cancel()

    task = asyncio.create_task(executor.apply(plan, typed="yes", report=interrupt))
    with pytest.raises(asyncio.CancelledError):
        await task
    with pytest.raises(RequestError) as refused:
        await executor.plan(change)
    for text in (reports[-1].message, str(refused.value)):
        assert "--resume --profile 'eu prod'" in text
        assert "--cancel --profile 'eu prod'" in text
