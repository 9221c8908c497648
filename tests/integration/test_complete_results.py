"""While a broker hangs or a coordinator loads, every read command prints all its rows or exits with an error."""

import json
import struct
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final, NamedTuple

import pytest
from confluent_kafka import Producer

from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.acl_grants import PRINCIPAL
from tests.integration.authorizers import AUTHORIZERS, KINDS
from tests.integration.offset_commits import commit
from tests.integration.real import Real
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.dead_letters import Written, connect_headers, write
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import LONG_TIMEOUTS, running_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.tui.cli.command_tree import COMMANDS, flags_of

pytestmark = [pytest.mark.integration, pytest.mark.extended]

GROUPS: Final = [f"group-{number}" for number in range(12)]
ASSIGNMENT: Final = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
FILLER_RECORDS: Final = 4_000_000
"""Enough records in `__consumer_offsets` to keep a coordinator loading for several seconds."""
READS: Final = {
    # Commands that need a coordinator come first, so that they run while it loads.
    "group list": "groups.name",
    "group list --lag": "groups.name",
    f"group describe {' '.join(GROUPS)}": "groups.partitions.committed",
    "topic describe orders": "topics.users.name",
    "topic review": "findings.kind",
    "status --groups 1s": "brokers.id",
    "group why group-0 --for 1s": "group",
    "group history group-0": "lag.partitions.topic",
    "status": "brokers.id",
    "topic list": "topics.name",
    "topic producers orders": "producers.partitions.partition",
    "topic keys orders": "keys.key",
    "topic traffic orders --since 1h --step 1d": "topics.points.messages",
    "partition list": "partitions.partition",
    "partition reassignments": "reassignments.topic",
    "transaction list": "transactions.partition",
    "dlq causes orders.dlq": "causes.count",
    "tail orders --from earliest": "offset",
    "broker list": "brokers.id",
    "broker describe 1 2 3": "brokers.id",
    "broker log-level 1": "loggers.name",
    "quorum describe": "voters.id",
    "upgrade features": "nodes.id",
    "config get --topic orders --all": "configs.name",
    "acl list": "acls.principal",
    "user list": "users.name",
    "quota list": "quotas.entity.user",
}
"""Each command, with the path to the values in its JSON output that must all be there."""
TESTED_ELSEWHERE: Final = {
    "topic diff",
    "mirror status",
    "connector list",
    "schema list",
    "topic backup",
    "topic export",
}
"""The commands that need another server, write a file or have no JSON. Their own tests inject the faults."""


class Result(NamedTuple):
    code: int
    values: set[str]
    """The values, each with the number of its occurrence."""
    errors: str


def values_at(document: Any, path: list[str]) -> Iterator[Any]:
    if isinstance(document, list):
        for item in document:
            yield from values_at(item, path)
    elif path and document is not None:
        yield from values_at(document[path[0]], path[1:])
    elif document is not None:
        yield document


def run(real: Real, command: str, timeout_s: float) -> Result:
    done = real.ktui(*command.split(), "--json", "--timeout", str(timeout_s))
    values = [*values_at([*map(json.loads, done.stdout.splitlines())], READS[command].split("."))]
    numbered = {f"{value} #{values[:index].count(value)}" for index, value in enumerate(values)}
    return Result(done.returncode, numbered, done.stderr)


def walk(real: Real, timeout_s: float) -> dict[str, Result]:
    commands = [each for each in READS if each != "quorum describe" or not real.cluster.zookeeper]
    with ThreadPoolExecutor(6) as threads:
        return dict(
            zip(commands, threads.map(lambda each: run(real, each, timeout_s), commands), strict=True)
        )


def check(faulty: Mapping[str, Result], healthy: Mapping[str, Result]) -> None:
    lacking = {name: healthy[name].values - result.values for name, result in faulty.items()}
    assert {name: values for name, values in lacking.items() if values and faulty[name].code == 0} == {}
    assert [name for name, result in faulty.items() if "unexpected" in result.errors] == []
    assert (faulty["group list"].code, bool(lacking["group list"])) == (2, True), (
        "the fault has hidden no group"
    )


def fill(real: Real) -> None:
    """Give every list some rows on each broker."""
    servers = real.cluster.bootstrap_servers
    for topic in ("orders", "orders.dlq", "payments", "unused"):
        real.client.create(topic, assignment=ASSIGNMENT)
    headers = connect_headers("orders", 0, 1, "DataException", "no schema")
    records = (
        Written(topic, index % 3, b"key-%d" % (index % 6), b"value", headers)
        for topic in ("orders", "orders.dlq")
        for index in range(30)
    )
    write(servers, records, **{"enable.idempotence": "true"})
    for group in GROUPS:
        commit(real.cluster, group, "orders", dict.fromkeys(range(3), 10))
    producer = Producer(
        {"bootstrap.servers": servers, "transactional.id": "open", "transaction.timeout.ms": 900_000}
    )
    producer.init_transactions(SERVER_PATIENCE_S)
    producer.begin_transaction()
    for partition in range(3):
        producer.produce("payments", b"open", partition=partition)
    assert not producer.flush(SERVER_PATIENCE_S)
    real.done("acl", "create", "--allow-principal", "User:app", "--operation", "Read", "--topic", "orders")
    real.done("user", "set", "app", "--password-command", "echo example")
    real.done("quota", "set", "--user", "app", "--producer-rate", "1M")


def lengthen_load(real: Real, broker: int) -> None:
    """Write tombstones of an unused group to a broker's partition of `__consumer_offsets`."""
    partition = next(index for index, each in real.client.topic(OFFSETS).items() if each.leader == broker)
    key = struct.pack(">hh1sh1si", 1, 1, b"g", 1, b"t", 0)
    settings = {
        "client.id": "__admin_client",
        "compression.type": "zstd",
        "linger.ms": 50,
    }  # Only this ID may write.
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, **settings})
    for _ in range(FILLER_RECORDS // 50_000):
        for _ in range(50_000):
            producer.produce(OFFSETS, None, key, partition)
        assert not producer.flush(SERVER_PATIENCE_S)


def test_the_walk_covers_every_command_that_can_be_incomplete() -> None:
    named = {name for name in COMMANDS if any(f"{line} ".startswith(f"{name} ") for line in READS)}
    assert {name for name in COMMANDS if "--allow-incomplete" in flags_of(name)} <= named | TESTED_ELSEWHERE


@pytest.mark.parametrize("mode", KINDS)
def test_read_commands_print_all_rows_or_fail_while_a_broker_hangs_or_a_coordinator_loads(
    mode: SandboxMode, tmp_path_factory: pytest.TempPathFactory
) -> None:
    properties = LONG_TIMEOUTS | {
        "authorizer.class.name": AUTHORIZERS[mode],
        "super.users": "User:ANONYMOUS",
        "offsets.topic.num.partitions": "3",
        "broker.session.timeout.ms": "120000",  # The hung broker stays the leader of its partitions.
    }
    directory = tmp_path_factory.mktemp("walk")
    spec = SandboxSpec(mode, directory / "data", 3, 1, properties, is_combined=mode is SandboxMode.KRAFT)
    with running_sandbox(spec, has_faults=True) as sandbox:
        real = Real.of(sandbox, directory / "state")
        fill(real)
        healthy = walk(real, SERVER_PATIENCE_S)
        assert {name: result.errors for name, result in healthy.items() if result.code} == {}
        assert [name for name, result in healthy.items() if not result.values] == ["partition reassignments"]

        assert 3 in {each.leader for each in real.client.topic(OFFSETS).values()}
        sandbox.inject_fault(FaultAction.HANG, "broker-3")
        # ZooKeeper limits a session to 40 seconds, so the list that must lack groups does not compete for the CPU.
        groups = run(real, "group list", 3)
        hung = walk(real, 3) | {"group list": groups}
        sandbox.inject_fault(FaultAction.RESUME, "broker-3")
        check(hung, healthy)
        assert hung["status"].code != 0

        wait_until(lambda: real.ktui("status").returncode == 0, SERVER_PATIENCE_S, "the broker has recovered")
        real.ktui("partition", "elect", "--all-topic-partitions")
        lengthen_load(real, 2)
        with ThreadPoolExecutor(1) as threads:
            threads.submit(sandbox.inject_fault, FaultAction.STOP, "broker-2")
            wait_until(
                lambda: all(each.leader not in (2, -1) for each in real.client.topic(OFFSETS).values()),
                SERVER_PATIENCE_S,
                "the other brokers have taken over",
            )
            check(walk(real, 1), healthy)


def test_no_read_command_exits_2_on_a_fresh_broker_or_with_the_acls_of_a_consumer(secured: Secured) -> None:
    for topic in ("orders", "orders.dlq", "hidden"):
        secured.client.create(topic, 1, 1)

    def incomplete(listener: str, config: Path | None) -> dict[str, str]:
        results = {command: secured.ktui(listener, config, *command.split()) for command in READS}
        return {command: done.stderr for command, done in results.items() if done.returncode == 2}

    assert incomplete(PLAINTEXT, None) == {}
    scope = ("--topic", "orders", "--group", "group-", "--resource-pattern-type", "prefixed")
    secured.done(PLAINTEXT, None, "acl", "create", "--allow-principal", PRINCIPAL, "--consumer", *scope)
    for group in ("group-0", "hidden"):
        commit(secured.sandbox, group, "orders", {0: 0})
    assert incomplete("SASL", secured.way("guest")) == {}
