"""Every command that prints a table or a plan, with the workload's names, and the servers that they need."""

import json
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from confluent_kafka import Producer

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.connect.sample_connectors import SINK
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.integration.authorizers import AUTHORIZERS
from tests.integration.cluster_profiles import configured
from tests.support.clients.dead_letters import Written, connect_headers, write
from tests.support.clients.independent import Librdkafka
from tests.support.clusters.factory import running_sandbox
from tests.support.mirror_records import checkpoint_record
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import CLICKS, GROUPS, ORDERS, PAYMENTS, REPARTITION, TOPICS
from tests.support.production.cluster import DEFAULT_TIMEOUTS
from tests.tui.cli.ktui_runner import ktui

LIVE_GROUP: Final = GROUPS[0].name
_IDLE_GROUP: Final = next(group.name for group in GROUPS if group.topic is CLICKS)
_TOPIC: Final = REPARTITION.name
_SUBJECT: Final = f"{ORDERS.name}-value"
_DEAD_LETTERS: Final = f"{ORDERS.name}.dlq"
_USER: Final = "order-fulfillment-service-prod-eu-west-1"
_TRANSACTION: Final = "fraud-detection-stream-prod-3f2b8c1e-7a44-4d0b-9c57-e1a6b0d94f28-1"
_SCHEMA: Final = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}
_ACL: Final = f"--allow-principal User:{_USER} --operation Read --topic {_TOPIC}"

READS: Final = f"""
    status --groups 1s
    status --all-profiles
    doctor
    profile list
    topic list
    topic list --rates 1
    topic describe {ORDERS.name} {_TOPIC}
    topic producers {PAYMENTS.name}
    topic traffic {_TOPIC}
    topic keys {ORDERS.name}
    topic review
    topic diff --source prod --target standby
    mirror status --target standby
    group list --lag
    group describe {LIVE_GROUP}
    group why {_IDLE_GROUP}
    group history {LIVE_GROUP}
    partition list
    partition reassignments
    transaction list
    broker list
    broker describe 1
    broker safe-to-stop 2
    broker why
    broker log-level 1
    quorum describe
    upgrade check
    upgrade features
    config get --topic {_TOPIC} --all
    config get --broker 1 --all
    connector list
    connector offsets {SINK}
    schema list
    tail {_DEAD_LETTERS}
    tail {ORDERS.name} {_TOPIC} --count-by topic
    dlq causes {_DEAD_LETTERS}
    acl list
    acl check User:{_USER} --topic {_TOPIC}
    user list
    quota list
"""
PLANS: Final = f"""
    topic create {_TOPIC}-2 --config retention.ms=1000
    topic delete {_TOPIC}
    topic alter {_TOPIC} --partitions 24
    topic delete-records {_TOPIC} --partition 0 --before-offset 5
    topic restore backup.jsonl.gz --as {_TOPIC}-2
    group reset {_IDLE_GROUP} --to-latest
    group delete {_IDLE_GROUP}
    group delete-offsets {_IDLE_GROUP} --topic {CLICKS.name}
    partition elect --all-topic-partitions
    partition reassign --topic {_TOPIC} --replication-factor 1
    partition balance
    partition cancel --all
    transaction abort {_TOPIC} --partition 0 --start-offset 1
    transaction fence {_TRANSACTION}
    broker unregister 2
    quorum add 2
    quorum remove 1
    upgrade finalize --release-version 4.0
    config set retention.ms=1h --topic {_TOPIC}
    config delete min.insync.replicas --topic {_TOPIC}
    connector create {_USER} sink.json
    connector edit {SINK} topics={_TOPIC}
    connector restart {SINK}
    connector pause {SINK}
    connector resume {SINK}
    connector stop {SINK}
    connector delete {SINK}
    connector set-offsets {SINK} --offset {_TOPIC}:0=1
    connector reset-offsets {SINK}
    schema register {_TOPIC}-key order.avsc
    schema compatibility {_SUBJECT} --set NONE
    schema delete {_SUBJECT} 1
    dlq send-back {_DEAD_LETTERS}
    acl create {_ACL}-2
    acl delete {_ACL}
    user set {_USER} --password-command 'echo example'
    user delete {_USER}
    quota set --user {_USER} --producer-rate 1K
    quota delete --user {_USER} --quota producer-rate
"""
COMMANDS: Final = (
    *map(shlex.split, READS.strip().splitlines()),
    *([*shlex.split(line), "--dry-run"] for line in PLANS.strip().splitlines()),
)


def with_profile(command: list[str]) -> list[str]:
    return command if {"--all-profiles", "--target"}.intersection(command) else [*command, "-p", "prod"]


@contextmanager
def cluster(
    directory: Path, mode: SandboxMode = SandboxMode.KRAFT, *, brokers: int, connect_workers: int = 0
) -> Iterator[Sandbox]:
    spec = SandboxSpec(
        mode,
        directory,
        brokers,
        1,
        DEFAULT_TIMEOUTS | {"authorizer.class.name": AUTHORIZERS[mode], "super.users": "User:ANONYMOUS"},
        connect_workers=connect_workers,
        is_combined=mode is SandboxMode.KRAFT,
    )
    with running_sandbox(spec, has_faults=True) as sandbox:
        yield sandbox


@contextmanager
def resources(prod: Sandbox, standby: Sandbox, directory: Path) -> Iterator[dict[str, str]]:
    """Give every list something to show besides the workload, and yield the environment of the commands."""
    with StubRegistry() as registry:
        for topic in TOPICS:
            registry.add_subject(f"{topic.name}-value", _SCHEMA, rule="BACKWARD_TRANSITIVE")
        env = configured(
            directory,
            f'[profiles.prod]\nbootstrap_servers = "{prod.bootstrap_servers}"\nschema_registry = "{registry.url}"\n'
            f'kafka_connect = "{prod.status().kafka_connect}"\n',
            f'[profiles.standby]\nbootstrap_servers = "{standby.bootstrap_servers}"\n',
        )
        (directory / "order.avsc").write_text(json.dumps(_SCHEMA))
        (directory / "sink.json").write_text(
            json.dumps({"connector.class": "FileStreamSinkConnector", "topics": _TOPIC})
        )
        for line in (
            f"acl create {_ACL}",
            f"user set {_USER} --password-command 'echo example'",
            f"quota set --user {_USER} --producer-rate 20M --consumer-rate 50M",
            f"topic backup {_TOPIC} {directory}/backup.jsonl.gz",
        ):
            done = ktui(*with_profile(shlex.split(line)), **env)
            assert done.returncode == 0, done.stderr
        _write_records(prod, standby)
        yield env


def _write_records(prod: Sandbox, standby: Sandbox) -> None:
    error = "org.apache.kafka.connect.errors.DataException", "Converting byte[] to Kafka Connect data failed"
    headers = connect_headers(ORDERS.name, 0, 1, *error)
    write(prod.bootstrap_servers, [Written(_DEAD_LETTERS, 0, b"customer-1007", b'{"order_id": 1}', headers)])
    for topic in (f"a.{_TOPIC}", "a.checkpoints.internal"):
        Librdkafka(standby.bootstrap_servers).create(topic)
    checkpoint = checkpoint_record(_IDLE_GROUP, f"a.{_TOPIC}", 0, 0, 0)
    write(standby.bootstrap_servers, [Written("a.checkpoints.internal", 0, *checkpoint)])
    producer = Producer(
        {
            "bootstrap.servers": prod.bootstrap_servers,
            "transactional.id": _TRANSACTION,
            "transaction.timeout.ms": 900_000,
        }
    )
    producer.init_transactions(SERVER_PATIENCE_S)
    producer.begin_transaction()
    producer.produce(PAYMENTS.name, b"open", partition=0)
    assert not producer.flush(SERVER_PATIENCE_S)
