"""The harms of offset resets, each beside the harmless reset that looks most like it."""

import base64
import json
import time
from array import array
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from functools import partial
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.audit import AuditIntent, AuditLog
from ktui.adapters.changes.batch import ChangeBatch
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.groups import recent_commits, reset_harms
from ktui.adapters.changes.groups.reset_change import (
    PlannedOffset,
    ResetOffsets,
    ResetTarget,
    reset_from_file,
)
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.errors import GuardError, UnknownOutcomeError
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import Generation, GroupLog
from ktui.adapters.groups.requests.commit_offsets import RESET_MARKER
from ktui.tui.cli.change_report import current_report, reporting_changes
from ktui.tui.cli.changes import run_change, several
from ktui.tui.cli.groups import changing
from tests.adapters.changes.groups.sample_commits import NOW, log_commits
from tests.support.clusters.simulated.cluster import SimulatedCluster

ORDERS = ("orders", 0)
EARLIEST = ResetOffsets("job", ResetTarget.EARLIEST)
HOUR_MS = 3_600_000


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = SimulatedCluster()
    cluster.create("orders")[0].append_at(*[1_000] * 100)
    cluster.groups = {"job": {ORDERS: 40}, "done": {ORDERS: 100}, "other": {ORDERS: 10}}
    return cluster


@pytest.fixture
def executor(cluster, paths) -> ChangeExecutor:
    return ChangeExecutor(BrokerAdmin(cluster.pool), ConnectionConfig(), paths=paths)


@pytest.fixture
def committed(cluster, monkeypatch):
    """Return a function that sets the ages of the group's logged commits."""

    def committed(ages_s, offsets=None, key=ORDERS, **fields) -> None:
        times = array("q", [NOW - int(age * 1000) for age in ages_s])
        commits = {key: Commits(times, array("q", offsets or [40] * len(times)))} if times else {}
        log = GroupLog("job", commits, read_at=NOW, **fields)
        monkeypatch.setattr(recent_commits, "read_recent_log", AsyncMock(return_value=log))

    cluster.create(OFFSETS_TOPIC)
    committed(())
    return committed


@pytest.mark.parametrize(
    ("change", "skipped"),
    [
        (ResetOffsets("job", ResetTarget.OFFSET, 455), 60),
        (reset_from_file("job", "a.csv", {ORDERS: 101}), 60),
        (ResetOffsets("new", ResetTarget.OFFSET, 455, (("orders", None),)), 100),
        (ResetOffsets("done", ResetTarget.OFFSET, 455), None),
        (ResetOffsets("job", ResetTarget.OFFSET, 100), None),
        (ResetOffsets("job", ResetTarget.OFFSET, 0), None),
        (ResetOffsets("job", ResetTarget.SHIFT, 455), None),
        (ResetOffsets("job", ResetTarget.LATEST), None),
    ],
)
async def test_target_past_the_end_is_a_harm_if_it_skips_unread_records(executor, change, skipped):
    harms = (await executor.plan(change)).harms
    assert [f"up to {skipped} records" in harm.message for harm in harms] == [True] * bool(skipped)


@pytest.mark.parametrize("hours", [-1, 1])
async def test_time_after_the_last_record_is_a_harm_only_in_the_future(executor, hours):
    change = ResetOffsets("job", ResetTarget.TIME, int(time.time() * 1000) + hours * HOUR_MS)
    assert [harm.kind for harm in (await executor.plan(change)).harms] == [HarmKind.SKIP_RECORDS] * (
        hours > 0
    )


@pytest.mark.parametrize(
    ("ages_s", "fields", "is_harm"),
    [
        ((11, 6, 1), {}, True),
        ((800, 500, 200), {}, True),
        ((90, 89, 70, 69, 50, 41, 40, 20, 3, 2), {}, True),
        ((1,), {}, False),
        ((6, 1), {}, False),
        ((20, 15, 10), {}, False),
        ((300, 20, 5), {}, False),
        ((0.3, 0.2, 0.1), {}, False),
        ((800, *range(30, 20, -1)), {}, False),
        ((800, *range(29, 20, -1)), {}, False),
        ((11, 6, 1), {"generations": (Generation(NOW - 500, 2, ()),)}, False),
        ((11, 6, 1), {"key": ("orders", 1)}, False),
        ((), {"reason": "denied"}, False),
    ],
)
async def test_reset_is_a_harm_only_while_regular_commits_continue(
    executor, committed, ages_s, fields, is_harm
):
    committed(ages_s, **fields)
    harms = (await executor.plan(EARLIEST)).harms
    assert [harm.kind for harm in harms] == [HarmKind.CONFLICT_WITH_CONSUMER] * is_harm


@pytest.mark.slow
async def test_loop_of_own_resets_is_not_taken_for_a_consumer(executor, committed, paths):
    for _ in range(3):
        await executor.apply(await executor.plan(ResetOffsets("job", ResetTarget.SHIFT, 1)), typed="yes")
    with paths.audit.open("a") as file:
        file.write('{"operation":"reset-offsets","pha')
    committed((11, 6, 1), (41, 42, 43))
    assert not (await executor.plan(EARLIEST)).harms
    committed((26, 21, 16, 11, 6, 1), (41, 42, 43, 43, 43, 43))
    assert (await executor.plan(EARLIEST)).harms


def sent_metadata(cluster: SimulatedCluster) -> list[str]:
    commits = (request for api, request in cluster.requests if api is ApiKey.OFFSET_COMMIT)
    return [request.topics[0].partitions[0].committed_metadata for request in commits]


@pytest.mark.parametrize("is_reset", [True, False])
async def test_loop_of_resets_from_any_machine_is_not_taken_for_a_consumer(cluster, executor, is_reset):
    assert base64.b64decode(RESET_MARKER, validate=True)  # Kafka Streams decodes it.
    log_commits(cluster, "job", ORDERS, (11, 6, 1), RESET_MARKER if is_reset else "")
    assert bool((await executor.plan(EARLIEST)).harms) is not is_reset


@pytest.mark.slow
@pytest.mark.parametrize(
    ("group", "has_had_members", "ages_s", "metadata"),
    [
        ("job", False, (6, 1), RESET_MARKER),
        ("job", True, (6, 1), ""),
        ("job", False, (1,), ""),
        ("job", False, range(280, 180, -5), ""),
        ("job", False, (2_000, 1_000), ""),
        ("new", False, (), ""),
    ],
)
async def test_reset_is_marked_only_in_a_series_on_a_group_that_has_never_had_members(
    cluster, executor, group, has_had_members, ages_s, metadata
):
    """Confluent Parallel Consumer, which is a member, crashes on the marker."""
    cluster.never_joined = set() if has_had_members else {group}
    log_commits(cluster, "job", ORDERS, ages_s)
    change = ResetOffsets(group, ResetTarget.EARLIEST, only=(("orders", None),))
    plan = await executor.plan(change)
    await executor.apply(plan, typed="yes")
    assert sent_metadata(cluster) == [metadata]
    assert any("commit metadata" in warning for warning in plan.warnings) is bool(metadata)


@pytest.mark.slow
async def test_resets_that_the_audit_log_explains_are_never_marked(cluster, executor, committed):
    cluster.never_joined = {"job"}
    for count in range(4):
        committed(range(count, 0, -1), range(41, 41 + count))
        await executor.apply(await executor.plan(ResetOffsets("job", ResetTarget.SHIFT, 1)), typed="yes")
    assert sent_metadata(cluster) == [""] * 4


@pytest.mark.slow
async def test_commits_that_become_regular_during_the_review_stop_the_reset(executor, committed):
    committed((1,))
    plan = await executor.plan(EARLIEST)
    committed((11, 6, 1))
    with pytest.raises(GuardError, match="a new risk has appeared"):
        await executor.apply(as_reviewed(plan), typed="yes")


@pytest.mark.slow
@pytest.mark.parametrize("has_moves", [True, False])
async def test_reset_that_leaves_out_an_offline_partition_is_incomplete(cluster, executor, has_moves):
    cluster.put("orders", ((1,), (2,)), leaderless=(1,))
    cluster.groups["job"] = {ORDERS: 40 * has_moves, ("orders", 1): 20}
    outcome = await executor.apply(await executor.plan(EARLIEST), typed="yes")
    assert outcome.state is OutcomeState.INCOMPLETE
    assert "partitions are offline: orders" in outcome.message
    assert cluster.groups["job"] == {ORDERS: 0, ("orders", 1): 20}


@pytest.mark.slow
async def test_offsets_of_a_deleted_topic_do_not_make_a_reset_incomplete(cluster, executor):
    cluster.groups["job"]["deleted", 0] = 20
    assert (await executor.apply(await executor.plan(EARLIEST), typed="yes")).is_done


@pytest.fixture
def waits(cluster, monkeypatch):
    """Hide `__consumer_offsets`, and return the mock that replaces the wait after a reset."""
    log_commits(cluster, "job", ORDERS, ())
    cluster.hidden.add(OFFSETS_TOPIC)
    sleep = AsyncMock()
    monkeypatch.setattr(reset_harms, "asyncio", SimpleNamespace(sleep=sleep))
    return sleep


@pytest.mark.slow
@pytest.mark.parametrize("is_readable", [True, False])
async def test_offsets_are_read_again_only_if_the_commits_are_unreadable(
    cluster, executor, waits, is_readable
):
    if is_readable:
        cluster.hidden.clear()
    plan = await executor.plan(EARLIEST)
    assert any("needs Read on topic __consumer_offsets" in text for text in plan.warnings) is not is_readable
    assert (await executor.apply(plan, typed="yes")).is_done
    assert waits.await_count == (not is_readable)


@pytest.mark.slow
@pytest.mark.parametrize("is_member", [True, False])
async def test_new_commit_fails_the_reset_unless_a_member_has_made_it(cluster, executor, waits, is_member):
    def commit(seconds: float) -> None:
        cluster.groups["job"][ORDERS] = 41
        if is_member:
            cluster.join("job")

    waits.side_effect = commit
    assert (await executor.apply(await executor.plan(EARLIEST), typed="yes")).is_done is is_member


@pytest.mark.slow
async def test_offsets_are_read_again_if_the_commits_become_unreadable_during_the_review(
    cluster, executor, waits, monkeypatch
):
    monkeypatch.setattr(reset_harms, "_QUIET_S", 0)
    cluster.hidden.clear()
    plan = await executor.plan(EARLIEST)
    cluster.hidden.add(OFFSETS_TOPIC)
    waits.side_effect = lambda seconds: cluster.groups["job"].update({ORDERS: 41})
    assert (await executor.apply(as_reviewed(plan), typed="yes")).state is OutcomeState.INCOMPLETE


async def test_partial_reset_promises_no_later_check(cluster, executor, waits):
    cluster.put("orders", ((1,), (2,)), leaderless=(1,))
    cluster.groups["job"]["orders", 1] = 20
    warnings = " ".join((await executor.plan(EARLIEST)).warnings)
    assert "needs Read on topic __consumer_offsets" in warnings
    assert "ktui checks" not in warnings


@pytest.mark.slow
async def test_batch_in_the_console_waits_once_and_names_the_overwritten_group(
    cluster, executor, waits, paths
):
    waits.side_effect = lambda seconds: cluster.groups["job"].update({ORDERS: 41})
    batch = ChangeBatch(tuple(ResetOffsets(group, ResetTarget.EARLIEST) for group in ("job", "other")))
    outcome = await batch.apply(executor, await batch.plan(executor))
    assert (outcome.state, waits.await_count) == (OutcomeState.INCOMPLETE, 1)
    assert outcome.message.startswith("The reset of job was overwritten")
    assert audited_outcomes(paths) == {"job": "incomplete", "other": "done"}


def audited_outcomes(paths) -> dict[str, str]:
    """Return the last result of each change, by the group that its intent names."""
    lines = [json.loads(line) for line in paths.audit.read_text().splitlines()]
    groups = {one["change"]: one["subject"]["names"][0] for one in lines if one["phase"] == "intent"}
    return {groups[one["change"]]: one["outcome"] for one in lines if one["phase"] == "result"}


@pytest.mark.slow
@pytest.mark.parametrize(("offset", "code"), [(100, 0), (41, 4)])
async def test_command_waits_once_for_all_groups(cluster, reset_all, waits, offset, code):
    waits.side_effect = lambda seconds: cluster.groups["job"].update({ORDERS: offset})
    assert await reset_all("job", "other") == code
    assert waits.await_count == 1


@pytest.mark.slow
async def test_command_prints_no_success_for_an_overwritten_group(cluster, reset_all, waits, capsys):
    waits.side_effect = lambda seconds: cluster.groups["job"].update({ORDERS: 41})
    await reset_all("job", "other")
    out, err = capsys.readouterr()
    assert "Reset the offsets of other" in out
    assert "Reset the offsets of job" not in out + err
    assert "The reset of job was overwritten" in err
    assert err.count("Offsets on topics that you are not authorized") == 1


@pytest.mark.slow
@pytest.mark.parametrize(("offset", "state"), [(100, "done"), (41, "incomplete")])
async def test_json_and_the_audit_log_have_one_final_outcome_for_each_group(
    cluster, reset_all, waits, paths, capsys, offset, state
):
    waits.side_effect = lambda seconds: cluster.groups["job"].update({ORDERS: offset})
    with reporting_changes():
        current_report().use_json()
        await reset_all("job", "other")
        current_report().end(None)
    outcomes = [one["outcome"] for one in json.loads(capsys.readouterr().out)["changes"]]
    assert [one and one["state"] for one in outcomes] == ["done", state, "done"]
    assert audited_outcomes(paths) == {"done": "done", "job": state, "other": "done"}


@pytest.fixture
def reset_all(cluster, executor, monkeypatch):
    """Return a function that runs one command for three groups, of which the first has no harm."""

    @asynccontextmanager
    async def open_cluster(*_, **__):
        yield SimpleNamespace(operator=executor, wait_until_reachable=AsyncMock())

    monkeypatch.setattr(changing, "open_cluster", open_cluster)
    cluster.groups["done"][ORDERS] = 200
    changes = [ResetOffsets(group, ResetTarget.OFFSET, 455) for group in ("done", "job", "other")]
    return lambda *confirmed: changing.reset_groups(
        ConnectionConfig(), changes, exports=False, executes=True, confirmed=confirmed
    )


def offsets(cluster: SimulatedCluster) -> list[int]:
    return [cluster.groups[group][ORDERS] for group in ("done", "job", "other")]


@pytest.mark.slow
@pytest.mark.parametrize("confirmed", [(), ("job",), ("done", "other")])
async def test_command_resets_no_group_until_every_harm_is_confirmed(cluster, reset_all, confirmed):
    with pytest.raises(GuardError, match=r"done\sjob\sother\s.*--confirm\sjob\s--confirm\sother"):
        await reset_all(*confirmed)
    assert offsets(cluster) == [200, 40, 10]
    assert await reset_all("job", "other") == 0
    assert offsets(cluster) == [100, 100, 100]


@pytest.mark.slow
async def test_command_prompts_for_every_harm_before_the_first_reset(cluster, reset_all, monkeypatch):
    for module in (several, run_change):
        monkeypatch.setattr(module, "is_interactive", lambda: True)
    monkeypatch.setattr(run_change, "prompt_line", AsyncMock(side_effect=["job", "no", "job", "other"]))
    with pytest.raises(GuardError, match="other was not confirmed"):
        await reset_all()
    assert offsets(cluster) == [200, 40, 10]
    assert await reset_all() == 0
    assert offsets(cluster) == [100, 100, 100]


async def leave_killed_reset(executor: ChangeExecutor, paths, group: str) -> None:
    plan = await executor.plan(ResetOffsets(group, ResetTarget.SHIFT, 10))
    audit = AuditLog(paths.audit, now=lambda: datetime.now(UTC) - timedelta(hours=1))
    audit.write_intent(AuditIntent("reset-offsets", plan.subject, {}, plan.cluster_id))


@pytest.mark.parametrize(
    ("change", "is_harmful"),
    [
        (ResetOffsets("job", ResetTarget.SHIFT, 10), True),
        (ResetOffsets("job", ResetTarget.SKIP, only=(("orders", (0,)),)), True),
        (ResetOffsets("job", ResetTarget.SHIFT, -10), False),
        (ResetOffsets("job", ResetTarget.OFFSET, 50), False),
        (ResetOffsets("other", ResetTarget.SHIFT, 10), False),
    ],
)
async def test_only_a_relative_skip_is_harmful_after_a_killed_reset(executor, paths, change, is_harmful):
    await leave_killed_reset(executor, paths, "job")
    plan = await executor.plan(change)
    assert [harm.kind for harm in plan.harms] == [HarmKind.SKIP_RECORDS] * is_harmful


async def test_rerun_of_a_killed_shift_moves_no_group_until_it_is_confirmed(
    cluster, executor, paths, monkeypatch
):
    @asynccontextmanager
    async def open_cluster(*_, **__):
        yield SimpleNamespace(operator=executor, wait_until_reachable=AsyncMock())

    monkeypatch.setattr(changing, "open_cluster", open_cluster)
    await leave_killed_reset(executor, paths, "job")
    changes = [ResetOffsets(group, ResetTarget.SHIFT, 10) for group in ("other", "job")]
    rerun = partial(changing.reset_groups, ConnectionConfig(), changes, exports=False, executes=True)
    with pytest.raises(GuardError):
        await rerun()
    assert offsets(cluster) == [100, 40, 10]
    await rerun(confirmed=["job"])
    assert offsets(cluster) == [100, 50, 20]
    assert not (await executor.plan(changes[1])).harms


def test_rewind_that_retention_moves_forward_is_no_repeated_skip():
    change = ResetOffsets("job", ResetTarget.SHIFT, -10, moves=(PlannedOffset(*ORDERS, 40, 70),))
    assert not reset_harms.repeated_skip_harms(change)


@pytest.mark.parametrize(("shift", "moved"), [(10, ["other"]), (-5, [])])
async def test_list_that_stops_between_groups_guards_only_those_that_have_skipped(executor, shift, moved):
    changes = [ResetOffsets(group, ResetTarget.SHIFT, shift) for group in ("other", "job")]
    await executor.for_list().apply(await executor.plan(changes[0]), typed="yes")
    plans = [await executor.plan(change) for change in changes]
    assert [harm.resource for plan in plans for harm in plan.harms] == moved
    assert ["after it had changed" in " ".join(plan.warnings) for plan in plans] == [bool(moved), False]


async def test_list_that_has_finished_can_be_repeated(cluster, executor):
    batch = ChangeBatch(tuple(ResetOffsets(group, ResetTarget.SHIFT, 10) for group in ("other", "job")))
    assert (await batch.apply(executor, await batch.plan(executor))).is_done
    assert offsets(cluster) == [100, 50, 20]
    assert not batch.summarize(await batch.plan(executor)).harms


@pytest.mark.slow
@pytest.mark.parametrize(("shift", "moved"), [(10, ["job"]), (-5, [])])
async def test_skip_whose_outcome_is_unknown_is_not_repeated_unconfirmed(executor, monkeypatch, shift, moved):
    change = ResetOffsets("job", ResetTarget.SHIFT, shift)
    lost = AsyncMock(side_effect=UnknownOutcomeError("The response was lost."))
    with monkeypatch.context() as patch:
        patch.setattr(type(operation_for(change)), "apply", lost)
        with pytest.raises(UnknownOutcomeError):
            await executor.apply(await executor.plan(change), typed="yes")
    again = await executor.plan(change)
    assert [harm.resource for harm in again.harms] == moved
    await executor.apply(again, typed=again.confirmation.expected)
    assert not (await executor.plan(change)).harms
