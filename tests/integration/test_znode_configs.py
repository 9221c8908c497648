"""Topic configs that ktui derives from znodes equal a broker's own response, on every ZooKeeper-mode release."""

import random
from dataclasses import replace

import pytest
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.live.broker_lookup import create_broker_lookup
from ktui.adapters.sandbox.releases import VERSIONS
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.zookeeper]

STATIC = {
    "log.retention.minutes": "90",
    "log.roll.hours": "5",
    "log.message.format.version": "2.3",
    "log.message.timestamp.difference.max.ms": "86400000",
    "log.cleaner.min.cleanable.ratio": "0.30",
}
OVERRIDES = {
    "min.insync.replicas": ("1", "02", " 3"),
    "retention.ms": ("-1", "3600000"),
    "retention.bytes": ("1073741824",),
    "cleanup.policy": ("compact", "compact, delete"),
    "unclean.leader.election.enable": ("TRUE", "false"),
    "min.cleanable.dirty.ratio": ("1", "0.010", "0.0001", "0"),
    "leader.replication.throttled.replicas": ("*", "0:1"),
    "message.timestamp.type": ("LogAppendTime",),
    "compression.type": ("lz4",),
    "flush.ms": ("1000",),
}
DYNAMIC = (
    (
        # Before Kafka 3.7, this min ISR stops the writes to topics with one replica.
        ("--broker-defaults", "--confirm", "all brokers"),
        {"min.insync.replicas": "2", "log.retention.ms": "7200000", "log.cleanup.policy": "compact"},
    ),
    (("--broker", "1"), {"min.insync.replicas": "3", "message.max.bytes": "500000", "log.roll.ms": "600000"}),
)


@pytest.fixture(params=[version for version, modes in VERSIONS.items() if SandboxMode.ZOOKEEPER in modes])
def real(request, tmp_path):
    spec = SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "cluster", 1, 1, STATIC, kafka_version=request.param)
    with running_sandbox(spec) as sandbox:
        yield Real.of(sandbox, tmp_path / "state")


async def read(target, names, role):
    lookup = create_broker_lookup(target)
    lookup.pool.guard.policy.role = role
    try:
        return await KafkaClient(lookup.pool, timeout_s=SERVER_PATIENCE_S).configs_of_topics(names, None)
    finally:
        await lookup.close()


def described(admin, kind, name):
    (future,) = admin.describe_configs([ConfigResource(kind, name)]).values()
    return {key: entry.value for key, entry in future.result().items()}


async def test_derived_configs_equal_the_brokers_with_static_and_dynamic_defaults(
    real, tmp_path, monkeypatch
):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "new"))  # so that `status` may not ask a broker
    chance = random.Random(1)
    admin = AdminClient({"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": 0})
    topics = {
        f"prod.commerce.orders.order-created.v{number}": {
            key: chance.choice(OVERRIDES[key]) for key in chance.sample(list(OVERRIDES), number % 8)
        }
        for number in range(24)
    }
    for created in admin.create_topics(
        [NewTopic(name, 1, 1, config=c) for name, c in topics.items()]
    ).values():
        created.result()
    wait_until(lambda: all(map(real.client.topic, topics)), SERVER_PATIENCE_S, "the topics exist")
    target = ConnectionConfig(parse_addresses(real.cluster.bootstrap_servers, "-b"))

    for options, values in (((), {}), *DYNAMIC):
        if values:
            real.done("config", "set", *options, *(f"{key}={value}" for key, value in values.items()))
            assert values.items() <= described(admin, "broker", "1").items()
        derived = await read(target, [*topics, "missing"], Role.STATUS)
        reported = await read(replace(target, configs_from_brokers=True), [*topics, "missing"], Role.COMMAND)

        assert derived["missing"].code == reported["missing"].code
        for name in topics:
            assert {key: each.value for key, each in derived[name].items()} == described(admin, "topic", name)
            assert derived[name] == reported[name]  # with sources and types
