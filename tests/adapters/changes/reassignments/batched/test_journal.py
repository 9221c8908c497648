"""Resuming and abandoning a batched reassignment, and the file that makes both possible."""

import asyncio
import contextlib
import copy
import itertools
import json
import stat
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.changes.reassignments.batched import journal_file
from ktui.adapters.changes.reassignments.batched.abandon import abandon_moves
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal, journal_path
from ktui.adapters.changes.reassignments.batched.journal_file import JournalLockedError, find_journal
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.changes.reassignments.throttle import (
    FOLLOWER_RATE,
    FOLLOWER_REPLICAS,
    LEADER_RATE,
    LEADER_REPLICAS,
)
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.atomic_file import write_atomically
from ktui.adapters.common.errors import ConfigError, NothingToDoError, RequestError
from ktui.adapters.partitions.model import Move
from tests.adapters.changes.reassignments.batched.reassigning_cluster import SETTINGS, ReassigningCluster
from tests.support.virtual_time import run_virtual

ONE_AT_A_TIME = replace(SETTINGS, moves_per_broker=1)
EARLIER = {
    "1": {LEADER_RATE: "77", FOLLOWER_RATE: "88"},
    "2": {FOLLOWER_RATE: "99"},
    "orders": {LEADER_REPLICAS: "0:1,7:3"},
    "clicks": {FOLLOWER_REPLICAS: "*"},
}


class KilledError(Exception):
    """Simulates SIGKILL: nothing catches it, and no later step runs."""


def throttled_plan(cluster: ReassigningCluster) -> list[Move]:
    cluster.settings = copy.deepcopy(EARLIER)
    return [
        *cluster.plan(((1, 2), (4, 1)), ((1, 2), (1, 4))),
        *cluster.plan(((3, 2), (3, 4)), topic="clicks"),
    ]


async def kill_at_step(cluster: ReassigningCluster, moves: list[Move], step: int) -> bool:
    """Run the moves until the given write to the journal or the cluster. Return False if the run ended first."""
    steps = itertools.count()

    def count(_: object = None) -> None:
        if next(steps) == step:
            raise KilledError

    def write(path: Path, data: bytes, mode: int) -> None:
        write_atomically(path, data, mode=mode, sync=False)
        count()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(journal_file, "write_atomically", write)
        patch.setattr(cluster, "after_change", count)
        try:
            await cluster.run(moves, ONE_AT_A_TIME)
        except KilledError:
            return True
    return False


async def killed_in_second_move(cluster: ReassigningCluster) -> MoveJournal:
    """Return the journal of a run that was killed while its second move was running, which then does not end."""

    def kill() -> None:
        if len(cluster.started) == 2:
            cluster.on_tick = lambda: None
            raise KilledError

    cluster.duration = lambda key: 1_000 if key == ("orders", 1) else 1
    cluster.on_tick = kill
    with pytest.raises(KilledError):
        await cluster.run(throttled_plan(cluster), ONE_AT_A_TIME)
    journal = cluster.journal()
    assert journal is not None
    return journal


@pytest.mark.slow
@pytest.mark.parametrize("is_resumed", [True, False], ids=["resume", "abandon"])
@pytest.mark.usefixtures("cluster")
def test_resuming_or_cancelling_a_killed_batched_reassignment_restores_the_original_throttles(
    is_resumed: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def kill_at_each_step() -> int:
        for step in itertools.count():
            cluster = ReassigningCluster(state_directory=tmp_path)
            moves = throttled_plan(cluster)
            if not await kill_at_step(cluster, moves, step):
                break
            journal = cluster.journal()
            assert journal is not None
            context = cluster.context
            if is_resumed:
                evidence = await run_moves(replace(context, patience=WaitPolicy(0.005, 0.0001)), journal)
                assert cluster.started == [move.partition for move in moves], step
                assert [cluster.row(move.partition).leader for move in moves] == [4, 1, 3], step
            else:
                evidence = await abandon_moves(replace(context, patience=WaitPolicy(10, 0.0001)), journal)
            assert (evidence.is_confirmed, evidence.is_complete) == (True, True), step
            assert (cluster.throttles, cluster.copying, cluster.journal()) == (EARLIER, {}, None), step
        return step

    assert run_virtual(kill_at_each_step(), monkeypatch) > 25


@pytest.mark.slow
async def test_reassignment_journal_is_an_owner_only_file_that_lists_the_remaining_partitions(
    cluster: ReassigningCluster,
) -> None:
    journal = await killed_in_second_move(cluster)
    assert stat.S_IMODE(journal.path.stat().st_mode) == 0o600
    assert json.loads(journal.path.read_text())["format"] == 1
    assert [move.partition for move in journal.remaining] == [("orders", 1), ("clicks", 0)]
    assert journal.settings == ONE_AT_A_TIME
    assert find_journal(cluster.state_directory, "cluster-b") is None


@pytest.mark.slow
async def test_resumed_batched_reassignment_applies_a_new_throttle_to_the_partition_in_flight(
    cluster: ReassigningCluster,
) -> None:
    journal = await killed_in_second_move(cluster)

    def finish_at_new_rate() -> None:
        if {cluster.settings[broker].get(LEADER_RATE) for broker in "124"} == {"9000"}:
            for move in cluster.copying.values():
                move.ticks_left = 0

    cluster.copying["orders", 1].ticks_left = 10**6
    cluster.on_tick = finish_at_new_rate
    await run_moves(cluster.context, journal, replace(journal.settings, throttle=9_000))
    assert cluster.throttles == EARLIER


@pytest.mark.slow
async def test_resumed_reassignment_pauses_if_an_isr_shrank_while_ktui_was_not_running(
    cluster: ReassigningCluster,
) -> None:
    cluster.put("other", ((2, 3),))
    journal = await killed_in_second_move(cluster)
    cluster.copying["orders", 1].ticks_left = 0
    cluster.edit("other", 0, isr=(2,))
    cluster.on_report = lambda text: cluster.edit("other", 0, isr=(2, 3)) if "Paused" in text else None
    await run_moves(cluster.context, journal)
    assert any(report.startswith("Paused: other-0 became under-replicated") for report in cluster.reports)


@pytest.mark.slow
async def test_new_batched_reassignment_is_refused_while_another_is_unfinished(
    cluster: ReassigningCluster,
) -> None:
    await killed_in_second_move(cluster)
    with pytest.raises(RequestError, match=r"unfinished \(2 of 3 partitions remain\).*--resume.*--cancel"):
        await cluster.run(cluster.plan(((1,), (2,)), topic="new"))
    assert len(list((cluster.state_directory / "rollbacks").iterdir())) == 1


@pytest.mark.slow
async def test_second_process_can_cancel_but_not_resume_a_running_batched_reassignment(
    cluster: ReassigningCluster,
) -> None:
    journal = await killed_in_second_move(cluster)
    is_running = asyncio.Event()
    cluster.on_tick = is_running.set
    running = asyncio.create_task(run_moves(cluster.context, journal))
    await is_running.wait()
    with pytest.raises(JournalLockedError):
        await run_moves(cluster.context, journal)
    evidence = await abandon_moves(replace(cluster.context, patience=WaitPolicy(10, 0.001)), journal)
    assert evidence.done == "Cancelled the reassignment after 1 of 3 partitions."
    assert "another ktui process is cancelling the run" in (await running).unconfirmed
    assert (cluster.throttles, cluster.row(("orders", 1)).replicas) == (EARLIER, (1, 2))
    with pytest.raises(NothingToDoError):
        await run_moves(cluster.context, journal)


@pytest.mark.slow
async def test_stop_request_for_an_earlier_batched_reassignment_does_not_stop_a_new_one(
    cluster: ReassigningCluster,
) -> None:
    earlier = MoveJournal.create(cluster.state_directory, cluster.cluster_id, (), SETTINGS)
    with contextlib.ExitStack() as stack:
        cluster.on_start = lambda _: stack.enter_context(journal_file.stop_request(earlier))
        evidence = await cluster.run(throttled_plan(cluster))
    assert evidence.done == "Reassigned 3 partitions."


@pytest.mark.slow
async def test_cancelled_partition_move_does_not_count_as_completed_if_the_new_replica_is_out_of_sync(
    cluster: ReassigningCluster,
) -> None:
    def kill(_: object) -> None:
        raise KilledError

    cluster.on_start = kill
    with pytest.raises(KilledError):
        await cluster.run(cluster.plan(((1, 2), (1, 2, 4))))
    cluster.copying.clear()
    journal = cluster.journal()
    assert journal is not None
    evidence = await abandon_moves(replace(cluster.context, patience=WaitPolicy(10, 0.001)), journal)
    assert evidence.done == "Cancelled the reassignment after 0 of 1 partition."


@pytest.mark.slow
async def test_cancelling_a_batched_reassignment_skips_a_partition_that_someone_else_reassigned(
    cluster: ReassigningCluster,
) -> None:
    journal = await killed_in_second_move(cluster)
    cluster.reassign(("orders", 1), (1, 3))
    await abandon_moves(replace(cluster.context, patience=WaitPolicy(10, 0.001)), journal)
    assert cluster.copying["orders", 1].after == (1, 3)


@pytest.mark.slow
@pytest.mark.parametrize("obstacle", ["broker 2 is down and still throttled", "could not cancel"])
async def test_resuming_a_partly_cancelled_batched_reassignment_finishes_the_cancellation(
    cluster: ReassigningCluster, obstacle: str
) -> None:
    journal = await killed_in_second_move(cluster)
    if "down" in obstacle:
        cluster.stop(2)
    else:
        cluster.reject(ApiKey.ALTER_PARTITION_REASSIGNMENTS, ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    for _ in range(2):  # The first attempt may run out of time before it sees that the move is cancelled.
        evidence = await abandon_moves(cluster.context, journal)
    assert evidence.messages[0].startswith(f"The cancellation is incomplete: {obstacle}")
    cluster.restart(2)
    cluster.restore()
    evidence = await run_moves(replace(cluster.context, patience=WaitPolicy(10, 0.001)), journal)
    assert evidence.done.startswith("Cancelled")
    assert (cluster.throttles, len(cluster.started)) == (EARLIER, 2)


def edited(**fields: object) -> Callable[[str], str]:
    return lambda text: json.dumps(json.loads(text) | fields)


def with_first_move(**fields: Any) -> Callable[[str], str]:
    def edit(text: str) -> str:
        document = json.loads(text)
        document["moves"][0] |= fields
        return json.dumps(document)

    return edit


@pytest.mark.slow
@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (lambda text: text[: len(text) // 2], "the file is damaged"),
        (lambda text: "[]", "the file is damaged"),
        (edited(format=2, moves=None), "it has format 2.*Upgrade ktui"),
        (edited(cluster_id="cluster-b"), "belongs to cluster cluster-b"),
        (edited(moves_per_broker=0), "the file is damaged"),
        (edited(done=[["unplanned", 0]]), "the file is damaged"),
        (edited(earlier_rates={"1": {"rates": {"log.retention.ms": "1"}, "was_busy": False}}), "is damaged"),
        (with_first_move(to=[]), "the file is damaged"),
        (with_first_move(to="12"), "the file is damaged"),
    ],
)
async def test_corrupt_or_incompatible_reassignment_journal_is_rejected(
    cluster: ReassigningCluster, damage: Callable[[str], str], message: str
) -> None:
    path = (await killed_in_second_move(cluster)).path
    path.write_text(damage(path.read_text()))
    with pytest.raises(ConfigError, match=message):
        cluster.journal()


@pytest.mark.parametrize("directory", ["rollbacks", journal_path(Path(), "").parent.name])
async def test_batched_reassignment_does_not_start_if_the_journal_or_rollback_file_is_unwritable(
    cluster: ReassigningCluster, directory: str
) -> None:
    (cluster.state_directory / directory).touch()
    with pytest.raises(ConfigError, match=r"annot (save|write) the"):
        await cluster.run(cluster.plan(((1,), (2,))))
    assert (cluster.started, cluster.throttles) == ([], {})


@pytest.mark.slow
@pytest.mark.parametrize("is_resumed", [True, False], ids=["resume", "cancel"])
async def test_batched_reassignment_can_be_resumed_or_cancelled_from_a_version_1_journal(
    cluster: ReassigningCluster, is_resumed: bool
) -> None:
    current = await killed_in_second_move(cluster)
    stored = Path(__file__).with_name("journal-format-1.json").read_text()
    current.path.write_text(stored.replace("/home/ops/.local/state/ktui", str(cluster.state_directory)))
    cluster.copying["orders", 1].ticks_left = 5
    cluster.wait_s = 10
    journal = cluster.journal()
    assert journal is not None
    assert journal.run_id != current.run_id
    evidence = await (run_moves if is_resumed else abandon_moves)(cluster.context, journal)
    expected = [(4, 1), (1, 4), (3, 4)] if is_resumed else [(4, 1), (1, 2), (3, 2)]
    assert [cluster.row(move.partition).replicas for move in journal.moves] == expected
    assert (evidence.is_confirmed, cluster.throttles, cluster.journal()) == (True, EARLIER, None)
