"""The client believes the newest metadata, says how well it is supported, and stops using stale brokers."""

import asyncio
import random
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.groups.coordinators import require_group
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.topic_checks import TopicMissingError, require_topic
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.confirmation.confirm import MAX_TOPICS, MetadataCheck
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.doubt import Verdict
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    RequestError,
)
from ktui.adapters.live.metadata_notes import MetadataNotes, collecting
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import LIVE, WHOLE_CLUSTER
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.sockets import ALIAS
from tests.support.virtual_time import run_virtual


@pytest.fixture
def cluster():
    cluster = SimulatedCluster()
    cluster.create("t")
    return cluster


@pytest.fixture
def run(monkeypatch):
    async def connected(cluster, work, port):
        async with cluster.connected(port):
            return await work()

    return lambda cluster, work, port=1: run_virtual(connected(cluster, work, port), monkeypatch)


async def check(cluster):
    """Return the verdict on topic `t`, which is None if it is confirmed, and the stale brokers."""
    confirmation = await MetadataCheck(cluster.pool, ["t"], timeout_s=10).run()
    doubt = confirmation.doubt("t")
    return doubt and doubt.verdict, {view.broker for view in confirmation.stale} - {None}


@pytest.mark.parametrize("seed", range(60))
def test_description_is_current_through_any_bootstrap_server_while_two_brokers_at_most_are_cut_off(seed, run):
    rng = random.Random(seed)
    cluster = SimulatedCluster(rng.choice((2, 3, 5, 9)))
    if rng.random() < 0.3:
        cluster.versions[ApiKey.METADATA] = VersionRange(4, 9)
    cluster.create("t", 3)
    cluster.move_leaders()
    cut = rng.sample(sorted(cluster.brokers), min(rng.randint(1, 2), len(cluster.brokers) - 1))
    cluster.cut_off(*cut)
    match rng.choice(("nothing", "grow", "recreate", "delete")):
        case "grow":
            cluster.topics["t"].append(SimulatedPartition())
        case "recreate":
            cluster.create("t")
        case "delete":
            del cluster.topics["t"]
    port = rng.choice((*cut, rng.choice(sorted(cluster.brokers | cluster.fenced)))) + rng.choice((0, ALIAS))

    topic = run(cluster, lambda: cluster.client.describe_topic("t"), port)

    truth = [(log.leader, log.leader_epoch) for log in cluster.topics.get("t", ())]
    assert [(row.leader, row.leader_epoch) for row in (topic.partitions if topic else ())] == truth
    has_no_witness = set(cluster.brokers) - set(cut) == {port % ALIAS}
    assert topic is None or (topic.doubt is not None) == has_no_witness
    assert cluster.pool.known().keys() == set(cluster.brokers) - set(cut)
    assert {address.port % ALIAS for address in cluster.pool.choice.stale.addresses} <= set(cut)


@pytest.mark.slow
@pytest.mark.parametrize("port", [1, 1 + ALIAS])
def test_stale_broker_gets_no_further_request_even_from_a_sibling_pool(cluster, run, port):
    async def work():
        sibling = cluster.pool.sibling()
        await KafkaClient(sibling).metadata()
        cluster.cut_off(1)
        assert await check(cluster) == (None, {1})
        cluster.log.clear()
        await KafkaClient(sibling).metadata()
        await cluster.client.describe_topic("t")
        await BrokerAdmin(cluster.pool).delete(DeleteTopic("t"), timeout_s=5)
        await sibling.close()

    run(cluster, work, port)
    assert ({broker for broker, _ in cluster.received}, cluster.topics) == ({2, 3}, {})


@pytest.mark.slow
@pytest.mark.parametrize("port", [1, 1 + ALIAS])
def test_stale_broker_is_disputed_and_gets_no_change_when_it_is_the_only_one_left(cluster, run, port):
    async def work():
        cluster.cut_off(1)
        await check(cluster)
        cluster.unreachable |= {2, 3}
        assert (await check(cluster))[0] is Verdict.DISPUTED
        with pytest.raises(AdapterError):
            await BrokerAdmin(cluster.pool).delete(DeleteTopic("t"), timeout_s=5)
        with pytest.raises(NoResponseError, match="stale"):
            await cluster.client.on_leader(ApiKey.DELETE_RECORDS, ("t", 0), pytest.fail)
        with pytest.raises(NoResponseError, match="stale"):
            await cluster.client.on_coordinator(
                ApiKey.OFFSET_COMMIT, "g", pytest.fail, coordinator=1, within_s=0
            )

    run(cluster, work, port)
    assert "t" in cluster.topics


@pytest.mark.slow
def test_registered_broker_stays_stale_until_it_agrees_on_the_topic_that_exposed_it(cluster, run):
    async def work():
        cluster.create("other")
        cluster.freeze(1)
        cluster.move_leaders()
        cluster.frozen[1].topics["other"] = cluster.topics["other"]
        assert await check(cluster) == (None, {1})
        await cluster.client.describe_topic("other")
        assert cluster.client.is_stale(1)
        cluster.heal()
        await cluster.client.describe_topic("other")
        assert not cluster.client.is_stale(1)

    run(cluster, work)


@pytest.mark.parametrize("slow", [1, 3])
@pytest.mark.parametrize("change", ["election", "recreation", "deletion", "fencing"])
def test_broker_that_learns_of_a_change_half_a_second_late_is_not_stale(cluster, run, slow, change):
    async def work():
        cluster.freeze(slow)
        {
            "election": cluster.move_leaders,
            "recreation": lambda: cluster.create("t"),
            "deletion": cluster.topics.clear,
            "fencing": lambda: cluster.fence(slow),
        }[change]()
        asyncio.get_running_loop().call_later(0.5, cluster.frozen.clear)
        return await check(cluster)

    assert run(cluster, work) == (None, set())


@pytest.mark.parametrize(
    ("brokers", "hung", "dead", "port", "verdict", "virtual_s"),
    [
        (1, (), (), 1, None, 0),
        (1, (1,), (), 1 + ALIAS, None, 0),
        (3, (), (3,), 1, None, 0),
        (3, (3,), (), 1, None, 0.2),
        (3, (), (2, 3), 1, Verdict.UNCONFIRMED, 0),
        (3, (2, 3), (), 1, Verdict.UNCONFIRMED, 1),
        (3, (2, 3), (), 1 + ALIAS, Verdict.UNCONFIRMED, 1),
    ],
)
def test_silent_witnesses_cost_one_short_wait(run, brokers, hung, dead, port, verdict, virtual_s):
    cluster = SimulatedCluster(brokers)
    cluster.create("t")
    cluster.hung = set(hung)
    cluster.unreachable = set(dead)

    async def work():
        assert [await check(cluster) for _ in range(3)] == [(verdict, set())] * 3
        return asyncio.get_running_loop().time()

    assert run(cluster, work, port) == pytest.approx(virtual_s, abs=0.1)


@pytest.mark.slow
def test_topic_that_was_created_after_the_cut_exists(cluster, run):
    cluster.cut_off(1)
    names = [f"fresh-{n}" for n in range(MAX_TOPICS + 1)]
    for name in names:
        cluster.create(name)
    assert [
        topic.name for topic in run(cluster, lambda: cluster.client.describe_topics(names)).values()
    ] == names


@pytest.mark.slow
def test_topic_that_one_registered_broker_knows_is_not_reported_as_missing(cluster, run):
    cluster.freeze(1)
    cluster.freeze(2)
    cluster.create("fresh")
    with pytest.raises(RequestError) as raised:
        run(cluster, lambda: require_topic(BrokerAdmin(cluster.pool), "fresh"))
    assert raised.value.name == "METADATA_DISPUTED"


@pytest.mark.parametrize(("dead", "has_note"), [({3}, False), ({2, 3}, True)])
def test_missing_topic_gets_a_note_only_without_a_second_broker(cluster, run, dead, has_note):
    cluster.unreachable = dead
    with pytest.raises(TopicMissingError) as raised:
        run(cluster, lambda: require_topic(BrokerAdmin(cluster.pool), "absent"))
    assert ("stale" in str(raised.value)) is has_note


@pytest.mark.parametrize(
    ("ports", "result"), [((1,), (Verdict.UNCONFIRMED, set())), ((1, 2, 3), (None, {1}))]
)
def test_broker_that_lists_only_itself_does_not_confirm_a_replicated_topic(cluster, run, ports, result):
    cluster.fence(2, 3)
    cluster.freeze(1)
    cluster.brokers = {1, 2, 3}
    cluster.fence(1)

    async def work():
        cluster.pool.set_bootstrap([Address("127.0.0.1", port) for port in ports])
        return await check(cluster)

    assert run(cluster, work) == result


@pytest.mark.slow
@pytest.mark.parametrize(("frozen", "is_thorough"), [((1,), False), ((1, 2), True)])
def test_higher_epochs_without_topic_ids_do_not_outrank_a_recreated_topic(cluster, run, frozen, is_thorough):
    cluster.versions[ApiKey.METADATA] = VersionRange(4, 9)
    cluster.move_leaders()
    for broker in frozen:
        cluster.freeze(broker)
    cluster.create("t")
    result = run(
        cluster, lambda: MetadataCheck(cluster.pool, ["t"], timeout_s=10, is_thorough=is_thorough).run()
    )
    assert result.doubt("t").verdict is Verdict.DISPUTED


@pytest.mark.slow
def test_witnesses_that_refuse_connections_are_replaced(run):
    cluster = SimulatedCluster(6)
    cluster.create("t")
    cluster.cut_off(1)
    cluster.unreachable = {2, 6}
    assert run(cluster, lambda: check(cluster)) == (None, {1})


@pytest.mark.slow
def test_stale_alias_is_forgotten_in_the_end(cluster, run):
    async def work():
        cluster.cut_off(1)
        await check(cluster)
        cluster.heal()
        await asyncio.sleep(3_600)
        await check(cluster)
        return cluster.pool.choice.stale.addresses

    assert run(cluster, work, 1 + ALIAS) == set()


@pytest.mark.parametrize("fault", ["deleted", "denied"])
def test_topic_that_a_witness_does_not_describe_stays_unconfirmed(cluster, run, fault):
    cluster.freeze(1)
    if fault == "deleted":
        cluster.freeze(2)
        cluster.topics.clear()
    else:
        cluster.may_describe = lambda name: False

    async def work():
        return [(await check(cluster))[0] for _ in range(2)]

    assert run(cluster, work) == [Verdict.UNCONFIRMED] * 2


@pytest.mark.parametrize("fault", ["reject", "hang"])
def test_witnesses_that_fail_the_login_neither_stall_nor_lock_out_the_bootstrap_broker(cluster, run, fault):
    sasl_authenticate = 36
    respond = cluster.respond
    cluster.versions |= {ApiKey.SASL_HANDSHAKE: VersionRange(1, 1), sasl_authenticate: VersionRange(0, 1)}
    properties = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=p"

    async def with_sasl(broker, api, request, timeout_s):
        if api == sasl_authenticate and broker != 1:
            await asyncio.sleep(60 if fault == "hang" else 0.01)
            return {"error_code": ErrorCode.SASL_AUTHENTICATION_FAILED}
        if api in (ApiKey.SASL_HANDSHAKE, sasl_authenticate):
            return {"mechanisms": ("PLAIN",)}
        return await respond(broker, api, request, timeout_s)

    async def work():
        cluster.respond = with_sasl
        cluster.pool = verified_pool(
            replace(cluster.target, security=parse_security(properties, "client.properties"))
        )
        assert (await asyncio.wait_for(check(cluster), 2))[0] is Verdict.UNCONFIRMED
        (await cluster.pool.open(1, timeout_s=10)).abort()

    run(cluster, work)


@pytest.mark.slow
@pytest.mark.parametrize("dead", [set(), {2, 3}], ids=["confirmed", "unconfirmed"])
@pytest.mark.parametrize(
    "change",
    [DeleteTopic("t"), DeleteRecords("t", offset=1), ResetOffsets("g", ResetTarget.LATEST)],
    ids=lambda change: type(change).__name__,
)
def test_plan_warns_if_its_offsets_rest_on_one_broker(cluster, run, change, dead):
    cluster.topics["t"][0].append([(b"k", b"v")] * 2)
    cluster.coordinator = 1
    cluster.groups = {"g": {("t", 0): 0}}
    cluster.unreachable = dead
    plan = run(cluster, lambda: ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target).plan(change))
    assert any("stale" in warning for warning in plan.warnings) is bool(dead)


@pytest.mark.slow
def test_group_offsets_come_from_the_current_coordinator(cluster, run):
    cluster.coordinator = 1
    cluster.groups = {"g": {("t", 0): 10}}
    cluster.cut_off(1)
    cluster.groups["g"]["t", 0] = 40
    assert run(cluster, lambda: require_group(BrokerAdmin(cluster.pool), "g")).offsets == {("t", 0): 40}


@pytest.mark.slow
@pytest.mark.parametrize("unreachable", [set(), {2, 3}])
@pytest.mark.parametrize("scope", [LIVE, WHOLE_CLUSTER])
def test_any_report_collects_the_doubts_about_its_metadata(cluster, run, unreachable, scope):
    async def work():
        cluster.unreachable |= unreachable
        with collecting(notes := MetadataNotes()):
            async with open_cluster(cluster.target, scope=scope, with_timeline=False) as opened:
                await opened.snapshot()
        return ["may be stale" in note for note in notes]

    assert run(cluster, work) == [True] * bool(unreachable)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("port", "typed_s", "waits"), [(1, None, True), (1, 10, False), (1 + ALIAS, None, False)]
)
def test_change_outwaits_the_session_of_a_killed_controller_if_other_brokers_are_reachable(
    cluster, run, monkeypatch, port, typed_s, waits
):
    monkeypatch.setattr("ktui.adapters.client.client.read_mode", AsyncMock(return_value=Mode.ZOOKEEPER))

    async def work():
        now = asyncio.get_running_loop().time
        elected_at = now() + 20

        async def send(_):
            if now() < elected_at:
                raise ConnectError("127.0.0.1:3", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
            return True

        client = cluster.client
        if typed_s:
            client.limit_failover(typed_s)
        try:
            return await client.on_controller(send, 10)
        except ConnectError:
            return False

    assert run(cluster, work, port) is waits
