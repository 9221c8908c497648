"""The plans and refusals of `quorum add` and `quorum remove`. `outcomes/` covers lost responses."""

import asyncio
from pathlib import Path

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.add_voter import AddVoter
from ktui.adapters.changes.operations.remove_voter import RemoveVoter
from ktui.adapters.changes.quorum.listeners import parse_listener
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    GuardError,
    NoResponseError,
    NothingToDoError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.parsing.fields import FieldTimeContext
from tests.adapters.changes.scenarios import with_quorum
from tests.support.broker_faults import OLD_DISK
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.quorum import LOG_END, OTHER_DISK
from tests.support.virtual_time import run_virtual

DOWN_MS = 60_000


@pytest.fixture
def cluster() -> SimulatedCluster:
    return with_quorum(SimulatedCluster())


@pytest.fixture
def executor(cluster: SimulatedCluster, tmp_path: Path) -> ChangeExecutor:
    paths = ChangePaths(tmp_path / "audit", tmp_path)
    return ChangeExecutor(cluster.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01))


@pytest.mark.parametrize(
    ("change", "down", "tolerated"),
    [
        (AddVoter(104), (), "1 → 1"),
        (AddVoter(104), (103,), "0 → 0"),
        (AddVoter(104), (102, 103), "no majority → no majority"),
        (RemoveVoter(103), (), "1 → 0"),
        (RemoveVoter(103), (103,), "0 → 0"),
        (RemoveVoter(102), (103,), "0 → no majority"),
    ],
)
async def test_voter_change_plan_computes_fault_tolerance_from_the_voters_that_are_up(
    cluster: SimulatedCluster, executor: ChangeExecutor, change: Change, down: tuple[int, ...], tolerated: str
) -> None:
    cluster.silent_ms = dict.fromkeys(down, DOWN_MS)

    plan = await executor.plan(change)

    assert plan.facts[-1].endswith(f"  {tolerated}")
    assert [each.guard for each in plan.refusals] == [GuardName.QUORUM] * ("no majority" in tolerated)


async def test_voter_removal_is_refused_if_another_voter_fails_after_planning(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    plan = await executor.plan(RemoveVoter(102))
    cluster.silent_ms[103] = DOWN_MS

    with pytest.raises(GuardError, match="lose its majority"):
        await executor.apply(plan, typed="yes")
    assert not cluster.changes


async def test_voter_change_is_refused_if_the_voters_change_after_planning(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    plan = await executor.plan(RemoveVoter(102))
    cluster.voters.remove(103)

    with pytest.raises(GuardError, match="voters have changed"):
        await executor.apply(plan, typed="yes")


async def test_voter_change_is_refused_if_it_removes_the_only_voter_or_adds_a_lagging_observer(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.voters = {101}
    cluster.silent_ms = {104: DOWN_MS}

    for change, reason in ((RemoveVoter(101), "only voter"), (AddVoter(104), "not caught up")):
        with pytest.raises(GuardError, match=reason):
            await executor.apply(await executor.plan(change), typed="yes")


async def test_plan_warns_about_removing_the_quorum_leader_or_the_only_bootstrap_controller(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.properties["controller.quorum.bootstrap.servers"] = "127.0.0.1:9101"

    of_leader, of_follower = [" ".join((await executor.plan(RemoveVoter(n))).warnings) for n in (101, 102)]

    for warning in ("is the leader", "names none of the remaining"):
        assert (warning in of_leader, warning in of_follower) == (True, False)


async def test_voter_removal_plan_warns_if_the_only_other_bootstrap_controller_is_down(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.voters = {101, 102, 103, 104}
    cluster.silent_ms = {102: DOWN_MS}
    cluster.properties["controller.quorum.bootstrap.servers"] = "127.0.0.1:9101,127.0.0.1:9102"

    assert "names none of the remaining" in " ".join((await executor.plan(RemoveVoter(101))).warnings)


@pytest.mark.parametrize(
    ("voter_ms", "observer_ms", "is_replaced"),
    [(DOWN_MS, 0, True), (0, DOWN_MS, False), (0, 0, False)],
    ids=["new disk", "previous disk", "two processes"],
)
async def test_duplicate_voter_error_suggests_removing_the_voter_if_its_disk_was_replaced(
    cluster: SimulatedCluster, executor: ChangeExecutor, voter_ms: int, observer_ms: int, *, is_replaced: bool
) -> None:
    cluster.silent_ms = {103: voter_ms}
    cluster.other_disks = {103: observer_ms}

    with pytest.raises(RequestError) as caught:
        await executor.plan(AddVoter(103, topic_id_text(OTHER_DISK.bytes)))

    assert caught.value.code == ErrorCode.DUPLICATE_VOTER
    assert ("ktui quorum remove 103" in str(caught.value)) is is_replaced


@pytest.mark.parametrize("is_committed", [False, True])
@pytest.mark.parametrize("code", [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NOT_LEADER_OR_FOLLOWER])
async def test_voter_removal_succeeds_after_a_timeout_only_if_the_new_voter_set_is_committed(
    cluster: SimulatedCluster, executor: ChangeExecutor, code: ErrorCode, *, is_committed: bool
) -> None:
    def append_and_fail(_: object) -> dict[str, object]:
        cluster.voters.remove(103)
        cluster.high_watermark = LOG_END if is_committed else LOG_END - 1
        return {"error_code": code}

    cluster.intercept(ApiKey.REMOVE_RAFT_VOTER, append_and_fail)
    applying = executor.apply(await executor.plan(RemoveVoter(103)), typed="yes")

    if is_committed:
        assert (await applying).is_done
    else:
        with pytest.raises(UnknownOutcomeError):
            await applying


async def test_voter_addition_sends_the_registered_listener_and_the_observers_directory_id(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    await executor.apply(await executor.plan(AddVoter(104)), typed="yes")

    ((api, sent),) = cluster.changes
    assert (api, sent.cluster_id, sent.voter_directory_id.int) == (ApiKey.ADD_RAFT_VOTER, "cluster-a", 104)
    assert [(each.name, each.host, each.port) for each in sent.listeners] == [
        ("CONTROLLER", "127.0.0.1", 9104)
    ]


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (AddVoter(7), "not an observer"),
        (AddVoter(1, listeners=(("CONTROLLER", Address("b1", 9093)),)), "not registered as a controller"),
        (AddVoter(104, OLD_DISK), f"not {OLD_DISK}"),
        (AddVoter(104, listeners=(("OTHER", Address("127.0.0.1", 9104)),)), "--listener CONTROLLER://"),
        (AddVoter(104, listeners=(("CONTROLLER", Address("127.0.0.1", 9102)),)), "address of voter 102"),
        (RemoveVoter(104), "not a voter"),
        (RemoveVoter(103, OLD_DISK), f"not {OLD_DISK}"),
    ],
)
async def test_voter_change_is_refused_if_the_given_node_details_do_not_match_the_quorum(
    executor: ChangeExecutor, change: Change, reason: str
) -> None:
    with pytest.raises(RequestError, match=reason):
        await executor.plan(change)


async def test_adding_an_existing_voter_reports_nothing_to_do(executor: ChangeExecutor) -> None:
    with pytest.raises(NothingToDoError):
        await executor.plan(AddVoter(103))


@pytest.mark.parametrize("change", [AddVoter(104), RemoveVoter(103)])
async def test_voter_change_is_refused_on_a_static_quorum(
    cluster: SimulatedCluster, executor: ChangeExecutor, change: Change
) -> None:
    cluster.is_static = True

    with pytest.raises(RequestError, match=r"static.*kraft\.version=1, Kafka 3\.9"):
        await executor.plan(change)


@pytest.mark.parametrize("text", ["c4:9093", "C://c4", "C://:9093", "C://0.0.0.0:9093", "C://c4:99999"])
def test_voter_listener_without_a_name_host_or_port_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="NAME://HOST:PORT"):
        parse_listener(text, FieldTimeContext(int))


@pytest.mark.parametrize(
    ("auto_join", "silent_ms", "rejoins"), [("true", 0, True), ("true", DOWN_MS, False), ("false", 0, False)]
)
async def test_voter_removal_plan_warns_that_a_running_controller_will_rejoin_if_auto_join_is_on(
    cluster: SimulatedCluster, executor: ChangeExecutor, auto_join: str, silent_ms: int, *, rejoins: bool
) -> None:
    cluster.properties["controller.quorum.auto.join.enable"] = auto_join
    cluster.silent_ms = {103: silent_ms}

    assert ("will rejoin" in " ".join((await executor.plan(RemoveVoter(103))).warnings)) is rejoins


async def test_removing_a_healthy_voter_is_refused_while_another_voter_has_a_replaced_disk(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    cluster.silent_ms = {103: DOWN_MS}
    cluster.other_disks = {103: 0}

    with pytest.raises(GuardError, match="First replace voter 103"):
        await executor.apply(await executor.plan(RemoveVoter(102)), typed="yes")


async def test_voter_removal_error_says_the_quorum_may_have_no_leader_if_describe_quorum_times_out(
    cluster: SimulatedCluster, executor: ChangeExecutor
) -> None:
    def hang(_: object) -> dict[str, object]:
        raise NoResponseError("no response within 10 s")

    cluster.intercept(ApiKey.DESCRIBE_QUORUM, hang)

    with pytest.raises(NoResponseError, match=r"103 was not removed: .*may have no leader"):
        await executor.plan(RemoveVoter(103))


@pytest.mark.slow
def test_voter_that_has_just_died_does_not_count_as_live(cluster, executor, monkeypatch) -> None:
    async def plan_removal() -> list[GuardName]:
        clock = asyncio.get_running_loop().time
        describe = cluster.serve
        died_at = clock() - 0.1

        def describe_after_death(request):
            cluster.silent_ms[102] = int(1000 * (clock() - died_at))
            return describe(request)

        cluster.intercept(ApiKey.DESCRIBE_QUORUM, describe_after_death)
        return [refusal.guard for refusal in (await executor.plan(RemoveVoter(103))).refusals]

    assert run_virtual(plan_removal(), monkeypatch) == [GuardName.QUORUM]
