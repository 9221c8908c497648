"""The warnings, advice and evidence of removing a voter."""

from unittest.mock import Mock

import pytest

from ktui.adapters.changes.operations.remove_voter import RemoveVoter
from ktui.adapters.changes.quorum.voter_operation import parse_directory_id
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import GuardError, NoResponseError, RequestError, UnknownOutcomeError
from ktui.adapters.common.parsing.fields import FieldTimeContext
from tests.adapters.changes.scenarios import with_quorum
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.quorum import LOG_END

DOWN_MS = 60_000
REMOVE = RemoveVoter(103)
API = ApiKey.REMOVE_RAFT_VOTER


@pytest.fixture(autouse=True)
def cluster(stage) -> SimulatedCluster:
    return with_quorum(stage.cluster)


@pytest.mark.slow
async def test_removal_records_the_voter_and_how_to_add_it_again(stage) -> None:
    plan = await stage.plan(REMOVE)
    assert plan.change.directory_id in plan.command
    assert "quorum add 103" in plan.undo
    assert plan.facts[2].endswith("101, 102, 103 → 101, 102")
    assert (await stage.do(REMOVE)).notes == ()
    assert stage.audited["voters_before"] == [101, 102, 103]


@pytest.mark.parametrize("takes_effect", [False, True])
async def test_new_disk_is_suggested_once_the_old_one_is_removed(stage, cluster, takes_effect) -> None:
    cluster.silent_ms = {103: DOWN_MS}
    cluster.other_disks = {103: 0}
    stage.cluster.takes_effect = takes_effect
    assert ["quorum add 103" in note for note in (await stage.do(REMOVE)).notes] == [True] * takes_effect


@pytest.mark.parametrize(
    ("voters", "down", "warns", "refusals"), [(4, (), False, 0), (3, (), True, 0), (3, (102,), False, 1)]
)
async def test_plan_warns_if_no_voter_is_left_to_spare(stage, cluster, voters, down, warns, refusals) -> None:
    cluster.voters = set(range(101, 101 + voters))
    cluster.silent_ms = dict.fromkeys(down, DOWN_MS)
    plan = await stage.plan(REMOVE)
    assert ("one more voter" in " ".join(plan.warnings)) is warns
    assert ["remove controller 102." in each.message for each in plan.refusals] == [True] * refusals


@pytest.mark.parametrize("node", [3_001, 3_002, 3_003])
async def test_only_removing_the_leader_pauses_metadata_changes(stage, cluster, node) -> None:
    cluster.voters = {3_001, 3_002, 3_003}

    def describe(request):
        response = cluster.serve(request)
        response["topics"][0]["partitions"][0]["leader_id"] = 3_002
        return response

    cluster.intercept(ApiKey.DESCRIBE_QUORUM, describe)
    assert ("is the leader" in await stage.warnings(RemoveVoter(node))) is (node == 3_002)


async def test_unreadable_configs_raise_no_false_alarm(stage) -> None:
    stage.cluster.intercept(ApiKey.DESCRIBE_CONFIGS, Mock(side_effect=NoResponseError("timed out")))
    text = await stage.warnings(REMOVE)
    assert ("could not check" in text, "names none" in text, "rejoin" in text) == (True, False, False)


async def test_dedicated_controller_is_read_through_its_listener(stage, cluster) -> None:
    cluster.own_properties[103]["controller.quorum.auto.join.enable"] = "true"
    assert "will rejoin" in await stage.warnings(REMOVE)


@pytest.mark.parametrize(
    ("mode", "code"),
    [(Mode.KRAFT, ErrorCode.VOTER_NOT_FOUND), (Mode.ZOOKEEPER, ErrorCode.UNSUPPORTED_VERSION)],
)
async def test_broker_is_not_a_voter(stage, mode, code) -> None:
    stage.cluster.mode = mode
    with pytest.raises(RequestError) as caught:
        await stage.plan(RemoveVoter(1))
    assert caught.value.code == code


async def test_new_voter_outdates_the_plan(stage, cluster) -> None:
    plan = await stage.plan(REMOVE)
    cluster.voters.add(104)
    with pytest.raises(GuardError, match="voters have changed"):
        await stage.operator.apply(plan, typed="yes")


@pytest.mark.parametrize(
    ("code", "error"),
    [(ErrorCode.VOTER_NOT_FOUND, RequestError), (ErrorCode.REQUEST_TIMED_OUT, UnknownOutcomeError)],
)
async def test_failure_quotes_the_leader(stage, cluster, code, error) -> None:
    cluster.reject(API, code, "Try later")
    with pytest.raises(error, match="Try later"):
        await stage.do(REMOVE)


@pytest.mark.parametrize(("breaks", "high_watermark"), [(set(), LOG_END - 1), ({API}, LOG_END + 1)])
async def test_response_or_high_watermark_proves_the_removal(stage, cluster, breaks, high_watermark) -> None:
    stage.cluster.disconnects_after = breaks
    stage.cluster.on_change = lambda: setattr(cluster, "high_watermark", high_watermark)
    assert (await stage.do(REMOVE)).is_done


async def test_lost_removal_is_unknown_without_the_log_end_of_the_leader(stage, cluster) -> None:
    def describe(request):
        response = cluster.serve(request)
        if 103 not in cluster.voters:
            response["topics"][0]["partitions"][0]["leader_id"] = 999
        return response

    stage.cluster.intercept(ApiKey.DESCRIBE_QUORUM, describe)
    stage.cluster.disconnects_after = {API}
    with pytest.raises(UnknownOutcomeError):
        await stage.do(REMOVE)


def test_truncated_directory_id_is_rejected() -> None:
    assert parse_directory_id("A" * 22, FieldTimeContext(int)) == "A" * 22
    with pytest.raises(ValueError, match="22 characters"):
        parse_directory_id("A" * 21, FieldTimeContext(int))
