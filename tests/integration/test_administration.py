"""Topic, partition and broker changes on KRaft and ZooKeeper clusters, verified by an independent client."""

import asyncio
import contextlib
import json
from pathlib import Path

import pytest
from confluent_kafka.admin import ResourceType  # type: ignore[attr-defined]

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.operations.elect_leaders import ElectLeaders
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.changes.topics.definition import load_definition
from ktui.adapters.common.errors import GuardError, RequestError
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.broker_configs import ON_BROKER
from tests.integration.real import NO_LIMIT, ROOT, WITHIN_S, Real
from tests.support.clients.independent import wait_until

pytestmark = pytest.mark.integration


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Real:
    return Real.of(cluster, tmp_path)


def test_partitions_can_be_added_but_not_removed(real: Real) -> None:
    real.client.create("grown", 2, 2)
    assert real.done("topic", "alter", "grown", "--partitions", "4") == "grown now has 4 partitions.\n"
    wait_until(lambda: len(real.client.topic("grown")) == 4, WITHIN_S, "librdkafka sees four")
    assert "partitions cannot be removed" in real.refused(1, "topic", "alter", "grown", "--partitions", "3")
    assert len(real.client.topic("grown")) == 4
    line = real.audit()[0]
    assert (line["operation"], line["phase"]) == ("add-partitions", "intent")
    assert line["subject"] == {"kind": "topic", "names": ["grown"]}
    assert (line["parameters"]["before"], line["parameters"]["partitions"]) == (2, 4)
    assert line["principal"] == "User:ANONYMOUS"
    real.client.delete("grown")


def test_setting_and_deleting_topic_configs_leaves_the_other_overrides_unchanged(real: Real) -> None:
    real.client.create("tuned", settings={"max.message.bytes": "2000"})
    output = real.done(
        "config", "set", "--topic", "tuned", "retention.ms=3600000", "cleanup.policy=compact,delete"
    )
    assert output.startswith("Changed tuned: ")
    requested = {"retention.ms": "3600000", "cleanup.policy": "compact,delete"}
    real.client.wait_for_settings("tuned", {"max.message.bytes": "2000", **requested})
    assert "Not a number" in real.refused(1, "config", "set", "--topic", "tuned", "retention.ms=soon")
    real.done("config", "delete", "--topic", "tuned", "retention.ms", "cleanup.policy")
    real.client.wait_for_settings("tuned", {"max.message.bytes": "2000"})
    shown = json.loads(real.done("config", "get", "--topic", "tuned", "--json"))["configs"]
    assert [(one["name"], one["value"], one["source"]) for one in shown] == [
        ("max.message.bytes", "2000", "topic")
    ]
    real.client.delete("tuned")


@pytest.mark.extended
def test_config_set_and_delete_apply_to_several_topics_at_once(real: Real) -> None:
    before = {
        "several1": {"retention.ms": "3600000"},
        "several2": {},
        "several3": {"retention.ms": "7200000"},
    }
    for name, settings in before.items():
        real.client.create(name, settings=settings)
    topics = [word for name in before for word in ("--topic", name)]
    output = real.done("config", "set", *topics, "retention.ms=1d")
    assert output == "Changed 3 topics: retention.ms=1d.\n"
    for name in before:
        real.client.wait_for_settings(name, {"retention.ms": "86400000"})
    assert "Not a number" in real.refused(1, "config", "set", *topics, "retention.ms=soon")
    assert (
        real.done("config", "delete", *topics, "retention.ms") == "Changed 3 topics: retention.ms deleted.\n"
    )
    for name in before:
        real.client.wait_for_settings(name, {})
        real.client.delete(name)


def test_dynamic_broker_config_is_set_and_deleted_on_one_broker(real: Real) -> None:
    real.done("config", "set", "--broker", "2", "log.retention.ms=99999999")
    wait_until(
        lambda: real.dynamic(ResourceType.BROKER, "2", ON_BROKER) == {"log.retention.ms": "99999999"},
        WITHIN_S,
        "broker 2 has heard of it",
    )
    assert real.dynamic(ResourceType.BROKER, "1", ON_BROKER) == {}
    real.done("config", "delete", "--broker", "2", "log.retention.ms")
    wait_until(lambda: not real.dynamic(ResourceType.BROKER, "2", ON_BROKER), WITHIN_S, "it is unset")
    assert "is read-only" in real.refused(1, "config", "set", "--broker", "2", "log.dirs=/tmp/x")


def test_delete_records_advances_the_log_start_offset(real: Real) -> None:
    real.client.create("cut", 2, 2)
    real.produce("cut", 30, partition=0)
    assert "not confirmed" in real.refused(3, "topic", "delete-records", "cut", "--before-offset", "10")
    assert real.bounds("cut") == (0, 30)
    words = ("topic", "delete-records", "cut", "--confirm", "cut")
    real.done(*words, "--before-offset", "10")
    assert real.bounds("cut") == (10, 30)
    real.produce("cut", 5, partition=1)
    real.done(*words, "--before", "now", "--partition", "0")
    assert (real.bounds("cut"), real.bounds("cut", 1)) == ((30, 30), (0, 5))
    real.client.delete("cut")


def test_throttled_reassignment_completes_and_removes_its_throttle(real: Real) -> None:
    real.client.create("moved", assignment=[[1, 2], [2, 3]])
    real.produce("moved", 50, size=1000)
    words = (
        "partition",
        "reassign",
        "--topic",
        "moved",
        "--replication-factor",
        "3",
        "--throttle",
        "5000000",
        *NO_LIMIT,
    )
    shown = real.done(*words)
    assert shown.splitlines() == ["moved-0   1,2 → 1,2,3", "moved-1   2,3 → 2,3,1"]
    assert {set(one.replicas).__len__() for one in real.client.topic("moved").values()} == {2}
    assert real.done(*words, "--execute") == "Reassigned 2 partitions.\n"
    real.wait_for_replicas("moved", {0: {1, 2, 3}, 1: {1, 2, 3}})
    wait_until(lambda: not real.throttles(), WITHIN_S, "no broker is throttled")
    real.client.wait_for_settings("moved", {})

    real.done("partition", "reassign", "--move", "moved:0=2:3", "--move", "moved:1=2:3", "--execute")
    real.wait_for_replicas("moved", {0: {2, 3}, 1: {2, 3}})
    real.done("partition", "reassign", "--move", "moved:0=3:2", "--execute")
    wait_until(lambda: real.client.topic("moved")[0].replicas == (3, 2), WITHIN_S, "the order is another")
    if real.client.topic("moved")[0].leader != 3:
        assert "Elected the preferred leader for" in real.done("partition", "elect", "moved:0")
    wait_until(lambda: real.client.topic("moved")[0].leader == 3, WITHIN_S, "broker 3 leads")
    assert "preferred leader" in real.refused(0, "partition", "elect", "moved:0")
    real.client.delete("moved")


@pytest.mark.extended
def test_running_reassignment_is_listed_and_can_be_cancelled(real: Real) -> None:
    real.client.create("slow", assignment=[[1, 2]])
    real.produce("slow", 30_000, size=1000)
    words = ("--move", "slow:0=1:3", "--throttle", "1000", "--execute", "--no-wait")
    result = real.ktui("partition", "reassign", *words)
    assert (result.returncode, result.stdout) == (0, "Started reassigning 1 partition.\n"), result.stderr
    (move,) = json.loads(real.done("partition", "reassignments", "--json"))["reassignments"]
    assert (move["topic"], move["adding"], move["removing"]) == ("slow", [3], [2])
    assert move["total_bytes"] > 30_000_000
    assert real.done("partition", "cancel", "--all") == "Cancelled the reassignment of 1 partition.\n"
    real.wait_for_replicas("slow", {0: {1, 2}})
    assert real.throttles() != {}
    real.done("partition", "reassignments", "--clear-throttle")
    wait_until(lambda: not real.throttles(), WITHIN_S, "no broker is throttled")
    real.client.wait_for_settings("slow", {})
    real.client.delete("slow")


async def test_deleting_several_topics_requires_typing_the_number_of_topics_to_confirm(
    real: Real,
) -> None:
    for name in ("many1", "many2", "many3"):
        await asyncio.to_thread(real.client.create, name, 2, 2)
    change = DeleteTopics((DeleteTopic("many1"), DeleteTopic("many2")))
    async with real.operator() as operator:
        plan = await operator.plan(change)
        with pytest.raises(GuardError):
            await operator.apply(plan, typed="delete 3 topics")
        outcome = await operator.apply(plan, typed="delete 2 topics")
        assert outcome.message == "Deleted 2 topics."
        assert len(outcome.saved_to) == 2
        # The definition makes the same topic again.
        again = load_definition(outcome.saved_to[0])
        assert (await operator.apply(await operator.plan(again))).is_done
    left = {name for name in real.client.metadata().topics if name.startswith("many")}
    assert left == {"many1", "many3"}
    assert [len(one.replicas) for one in real.client.topic("many1").values()] == [2, 2]
    for name in left:
        await asyncio.to_thread(real.client.delete, name)


CHANGES: list[Change] = [
    CreateTopic("kept2", 1, 1),
    DeleteTopic("kept"),
    AddPartitions("kept", 3),
    AlterConfig(ConfigOwner.topic("kept"), {"retention.ms": "5"}),
    DeleteRecords("kept", 3),
    Reassign({("kept", 0): (1, 3)}),
    DeleteTopics((DeleteTopic("kept"), DeleteTopic("kept_too"))),
]


@pytest.mark.parametrize(
    ("given", "guard"),
    [
        ({"is_read_only": True}, GuardName.READ_ONLY),
        ({"environment": "production"}, GuardName.LOCKED),
        ({"protected_topics": ("kept*",)}, GuardName.PROTECTED),
    ],
)
async def test_each_kind_of_write_protection_in_a_profile_blocks_topic_changes(
    real: Real, given: dict[str, object], guard: GuardName
) -> None:
    with contextlib.suppress(Exception):
        await asyncio.to_thread(lambda: real.client.create("kept", assignment=[[1, 2]]))
        await asyncio.to_thread(real.client.create, "kept_too")
        await asyncio.to_thread(real.produce, "kept", 5)
    before = {place: seen.replicas for place, seen in real.client.metadata().partitions.items()}
    async with real.operator(**given) as operator:
        for change in CHANGES:
            plan = await operator.plan(change)
            with pytest.raises(GuardError) as caught:
                await operator.apply(plan, typed=plan.confirmation.expected)
            assert caught.value.guard is guard
    assert {place: seen.replicas for place, seen in real.client.metadata().partitions.items()} == before
    assert real.client.settings("kept") == {}
    assert real.bounds("kept") == (0, 5)


async def wait_for_new_topic_id(operator: ChangeExecutor, name: str, old_id: bytes | None) -> None:
    """Wait until no broker reports the old topic, because a lagging broker would still respond for it."""
    async with asyncio.timeout(WITHIN_S):
        while any(  # noqa: ASYNC110 - brokers are told by their controller, not by us
            seen is None or seen.id == old_id for seen in await operator.admin.describe_on_brokers(name)
        ):
            await asyncio.sleep(0.1)


async def test_topic_change_is_refused_if_the_topic_was_recreated_after_the_change_was_planned(
    real: Real,
) -> None:
    await asyncio.to_thread(real.client.create, "anew", 1)
    await asyncio.to_thread(real.produce, "anew", 5)
    async with real.operator() as operator:
        plans = [
            await operator.plan(change)
            for change in (
                AddPartitions("anew", 4),
                AlterConfig(ConfigOwner.topic("anew"), {"retention.ms": "5"}),
                DeleteRecords("anew", 3),
            )
        ]
        before = await operator.admin.topic("anew")
        await asyncio.to_thread(real.client.delete, "anew")

        def try_recreate() -> bool:
            with contextlib.suppress(Exception):
                real.client.create("anew", 2)
            return len(real.client.topic("anew")) == 2

        await asyncio.to_thread(wait_until, try_recreate, WITHIN_S, "made anew")
        assert before is not None
        await wait_for_new_topic_id(operator, "anew", before.id)
        for plan in plans:
            with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
                await operator.apply(plan, typed=plan.confirmation.expected)
    assert len(real.client.topic("anew")) == 2
    assert real.client.settings("anew") == {}
    await asyncio.to_thread(real.client.delete, "anew")


async def test_leader_election_is_refused_when_the_preferred_leader_already_leads(real: Real) -> None:
    await asyncio.to_thread(lambda: real.client.create("led", assignment=[[1, 2]]))
    async with real.operator() as operator:
        with pytest.raises(RequestError, match="preferred leader"):
            await operator.plan(ElectLeaders({"led": (0,)}))
    await asyncio.to_thread(real.client.delete, "led")


def test_audit_log_of_a_release_is_continued_with_the_same_fields_and_values(real: Real) -> None:
    # 0.7.0 wrote the file for these commands. Scripts read old and new lines alike.
    released = (ROOT / "tests/released/audit-0.7.0.jsonl").read_text()
    log = real.state / "ktui" / "audit.jsonl"
    log.parent.mkdir(exist_ok=True)
    log.write_text(released)
    week = "retention.ms=604800000"
    real.done(
        "topic", "create", "audited", "--partitions", "2", "--replication-factor", "1", "--config", week
    )
    real.done("config", "set", "--topic", "audited", "retention.ms=1209600000")
    real.done("topic", "alter", "audited", "--partitions", "3")
    assert real.ktui("topic", "delete", "audited", "--confirm", "audited", "--read-only").returncode == 3
    real.done("topic", "delete", "audited", "--confirm", "audited")
    assert log.read_text().startswith(released)
    old = [json.loads(line) for line in released.replace("orders", "audited").splitlines()]
    for before, now in zip(old, real.audit()[len(old) :], strict=True):
        assert before.keys() <= now.keys()
        assert before["parameters"].keys() <= now["parameters"].keys()
        for name in ("phase", "operation", "subject", "principal", "outcome"):
            assert now.get(name) == before.get(name)
        for name in before["parameters"].keys() - {"topic_id", "saved_to", "size_bytes"}:
            assert now["parameters"][name] == before["parameters"][name]
