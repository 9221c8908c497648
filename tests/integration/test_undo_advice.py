"""Follows each undo instruction that deletes something, and checks that nothing else is gone."""

import json
import re
import shlex
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from uuid import uuid4

import pytest
from confluent_kafka import TopicPartition

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.create_connector import CreateConnector
from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsets
from ktui.adapters.changes.operations.set_quota import SetQuota
from ktui.adapters.changes.operations.set_user import SetUser
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors.offsets import parse_offsets
from ktui.adapters.connectors.worker import ConnectWorker
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.adapters.changes.scenarios import READ
from tests.integration.connect_worker import WithConnect
from tests.integration.real import Real
from tests.integration.review_helpers import DAY_S, Writer
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def connect(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WithConnect]:
    properties = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    directory = tmp_path_factory.mktemp("kafka")
    spec = SandboxSpec(SandboxMode.KRAFT, directory, 2, 1, properties, connect_workers=1, is_combined=True)
    with running_sandbox(spec) as sandbox:
        yield WithConnect(sandbox, spec, Real.of(sandbox, tmp_path_factory.mktemp("state")))


@pytest.fixture
def real(connect: WithConnect) -> Real:
    return connect.real


@pytest.fixture
def name() -> str:
    return f"undo-{uuid4().hex}"


async def apply(real: Real, change: Change) -> str:
    """Apply a change, and return the undo instructions of its plan."""
    async with real.operator(timeout_s=SERVER_PATIENCE_S) as operator:
        plan = await operator.plan(change)
        await operator.apply(plan, typed=plan.confirmation.expected)
    return plan.undo


def follow(real: Real, advice: str, *more: str) -> None:
    commands = re.findall(r"\bktui ([^;`\n]+)", advice)
    assert commands, advice
    for command in commands:
        real.done(*shlex.split(command), *more, "--timeout", "60")


async def test_undo_command_for_topic_creation_spares_a_topic_with_a_similar_name(
    real: Real, name: str
) -> None:
    Writer(real).topic(f"{name}-v1", ages_s=[0])
    follow(real, await apply(real, CreateTopic(f"{name}.v1", 1, 1)))
    wait_until(lambda: f"{name}.v1" not in real.client.metadata().topics, SERVER_PATIENCE_S, "it is deleted")
    assert real.bounds(f"{name}-v1") == (0, 1)


async def test_undo_advice_for_a_retention_increase_warns_that_undoing_deletes_records(
    real: Real, name: str
) -> None:
    writer = Writer(real)
    segments = {"segment.ms": "3600000"}
    before = {f"{name}-day": {**segments, "retention.ms": str(DAY_S * 1000)}, f"{name}-week": segments}
    for topic, configs in before.items():
        writer.topic(topic, configs)
    undo = await apply(real, build_config_change([*map(ConfigOwner.topic, before)], {"retention.ms": "-1"}))
    for topic in before:
        real.client.wait_for_settings(topic, {**segments, "retention.ms": "-1"})
        for days in (10, 3, 0):
            writer.write(topic, [days * DAY_S])
    assert "delete records" in undo
    for step, topic in zip(undo.split(";"), before, strict=True):
        follow(real, step, "--confirm", topic)
    wait_until(lambda: all(real.bounds(topic)[0] for topic in before), SERVER_PATIENCE_S, "retention runs")
    assert [real.bounds(topic) for topic in before] == [(2, 3), (1, 3)]
    assert {topic: real.client.settings(topic) for topic in before} == before


def test_reassignment_rollback_moves_the_replica_back_without_losing_records(real: Real, name: str) -> None:
    Writer(real).topic(name, ages_s=[0] * 5)
    options = ("--assignment", f"{name}:0=2", "--execute", "--timeout", "60")
    moved = real.ktui("partition", "reassign", *options)
    real.wait_for_replicas(name, {0: {2}})
    real.produce(name, 5)
    follow(real, moved.stderr.partition("rollback, run:")[2], "--execute")
    real.wait_for_replicas(name, {0: {1}})
    with real.consumer() as consumer:
        consumer.assign([TopicPartition(name, 0, 0)])
        assert [record.offset() for record in consumer.consume(10, SERVER_PATIENCE_S)] == [*range(10)]


def listed(real: Real, noun: str) -> object:
    return json.loads(real.done(noun, "list", "--json", "--timeout", "60"))[f"{noun}s"]


async def check_undo(real: Real, noun: str, earlier: Change, change: Change) -> None:
    """Check that undoing a change leaves exactly what an earlier one created."""
    await apply(real, earlier)
    before = listed(real, noun)
    undo = await apply(real, change)
    assert listed(real, noun) != before
    follow(real, undo)
    assert listed(real, noun) == before


async def test_undo_command_for_a_quota_change_restores_the_earlier_quotas(real: Real, name: str) -> None:
    earlier = SetQuota({"user": name}, {"producer_byte_rate": 1e6, "request_percentage": 50.0})
    change = SetQuota({"user": name}, {"producer_byte_rate": 2e6, "consumer_byte_rate": 3e6})
    await check_undo(real, "quota", earlier, change)


async def test_undoing_the_creation_of_a_second_scram_credential_keeps_the_first_credential(
    real: Real, name: str
) -> None:
    earlier, change = (
        SetUser(name, (f"SCRAM-SHA-{bits}",), password=Secret("secret")) for bits in (256, 512)
    )
    await check_undo(real, "user", earlier, change)


async def test_undo_command_for_acl_creation_keeps_preexisting_acls(real: Real, name: str) -> None:
    read = replace(READ, principal=f"User:{name}")
    write = replace(read, operation="Write")
    await check_undo(
        real, "acl", CreateAcls((read, replace(write, host="127.0.0.1"))), CreateAcls((read, write))
    )


async def test_undoing_a_connector_creation_or_offset_change_leaves_other_connectors_intact(
    connect: WithConnect, real: Real, name: str, tmp_path: Path
) -> None:
    worker = ConnectWorker(parse_web_address(connect.url, ""), timeout_s=SERVER_PATIENCE_S, words=connect.at)
    other = f"{name}-2"
    config = {"connector.class": "FileStreamSinkConnector", "topics": name, "file": str(tmp_path / "out")}
    values = {key: Secret(value) for key, value in config.items()}
    Writer(real).topic(name, ages_s=[0] * 5)
    for connector in (other, name):
        delete = await apply(real, CreateConnector(worker, connector, values, initial_state="STOPPED"))
        reset = await apply(
            real, SetConnectorOffsets(worker, connector, tuple(parse_offsets([f"{name}:0=3"])))
        )
    follow(real, reset, "--confirm", name)
    assert [len(connect.request(f"/connectors/{one}/offsets")["offsets"]) for one in (name, other)] == [0, 1]
    follow(real, delete, "--confirm", name)
    assert (connect.states(name), connect.states(other), real.bounds(name)) == ([], ["STOPPED"], (0, 5))
