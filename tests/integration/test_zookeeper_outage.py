"""Brokers with two I/O threads keep serving while ZooKeeper is down and ktui keeps reading."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from tempfile import mkdtemp
from typing import Final

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.sandbox_command import environment
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.broker_probe import BrokerProbe
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import WatchProcess

MINUTES: Final = float(os.environ.get("KTUI_TEST_OUTAGE_MINUTES", "5"))
LEAST_RUNS: Final = 4
"""Enough runs of may-stop to block all four handlers, if each blocked one."""
TOPIC: Final = "orders"
BROKERS: Final = (1, 2)
AUTHORIZER: Final = {
    "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(60 * MINUTES + 900)]


@pytest.fixture
def sandbox(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Sandbox]:
    properties = {"num.io.threads": "2", **getattr(request, "param", {})}
    spec = SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "cluster", len(BROKERS), properties=properties)
    with running_sandbox(spec, has_faults=True) as made:
        Librdkafka(made.bootstrap_servers).create(TOPIC, assignment=[[1, 2], [2, 1]])
        yield made


def assert_brokers_serve(sandbox: Sandbox) -> None:
    """Write to a partition on each broker with acks=all, as a new client that has to fetch metadata first."""
    producer = Producer({"bootstrap.servers": sandbox.bootstrap_servers, "acks": "all", "log_level": 0})
    errors: list[KafkaError | None] = []
    for partition in range(len(BROKERS)):
        producer.produce(TOPIC, b"x", partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.flush(SERVER_PATIENCE_S)
    assert errors == [None] * len(BROKERS)


def run(state: dict[str, str], *words: str, lines: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ktui(*words),
        input=lines,
        capture_output=True,
        text=True,
        env=environment(**state),
        timeout=SERVER_PATIENCE_S,
        check=False,
    )


@pytest.mark.parametrize("has_zookeeper_address", [True, False], ids=["with-z", "without-z"])
def test_polling_during_a_zookeeper_outage_blocks_no_request_handler(
    sandbox: Sandbox,
    tmp_path: Path,
    has_zookeeper_address: bool,
    record_property: Callable[[str, object], None],
) -> None:
    address = ["-b", sandbox.bootstrap_servers]
    if has_zookeeper_address:
        address += ["-z", str(sandbox.zookeeper)]
    state = {"XDG_STATE_HOME": str(tmp_path / "state")}  # the same as the watcher's
    read_configs = ("config", "get", "--topic", TOPIC, *address)
    runs = 0
    with WatchProcess(tmp_path, *address), Terminal(ktui(*address), env=state) as console:
        console.wait_for("2/2 brokers", SERVER_PATIENCE_S)
        assert run(state, *read_configs).returncode == 0
        sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
        end = time.monotonic() + 60 * MINUTES
        while time.monotonic() < end or runs < LEAST_RUNS:
            console.press("r")
            assert run(state, "broker", "may-stop", "1", *address).returncode != 0
            runs += 1
            blocked = [BrokerProbe(sandbox, each).blocked_handlers(of=2) for each in BROKERS]
            assert max(blocked) == 0, f"after {runs} runs of may-stop"
            assert_brokers_serve(sandbox)
        record_property("may-stop runs", runs)
        for words in (read_configs, ("topic", "create", "new", *address), ("quota", "list", *address)):
            withheld = run(state, *words)
            assert (withheld.returncode, "not sent: ZooKeeper" in withheld.stderr) == (2, True), (
                withheld.stderr
            )
        assert [BrokerProbe(sandbox, each).blocked_handlers(of=2) for each in BROKERS] == [0, 0]
        if not has_zookeeper_address:
            run(state, *read_configs, "--configs-from-brokers", "--timeout", "2")
            blocked = [BrokerProbe(sandbox, each).blocked_handlers(of=2) for each in BROKERS]
            assert max(blocked) == 1, "the thread dumps must show a blocked handler"
        assert console.poll() is None

        sandbox.inject_fault(FaultAction.RESTART, "zookeeper-1")
        if not has_zookeeper_address:
            assert run(state, "doctor", "--retry-zookeeper", *address).returncode == 0
        wait_until(
            lambda: run(state, *read_configs).returncode == 0, SERVER_PATIENCE_S, "configs can be read again"
        )


def test_jobs_in_new_containers_block_no_request_handler(sandbox: Sandbox, tmp_path: Path) -> None:
    def job(command: str, lines: str = "") -> subprocess.CompletedProcess[str]:
        state = {"XDG_STATE_HOME": mkdtemp(dir=tmp_path)}
        return run(state, *command.split(), "-b", sandbox.bootstrap_servers, lines=lines)

    reset = f"group reset billing --topic {TOPIC} --to-earliest --execute"
    limit = {"max.message.bytes": str(1 << 22)}
    Librdkafka(sandbox.bootstrap_servers).create("large", assignment=[[1, 2]], settings=limit)
    for _ in range(8):  # Each broker fetches its block of producer IDs from ZooKeeper.
        assert job(f"produce {TOPIC}", "beat\n").returncode == 0
    assert (ran := job(reset)).returncode == 0, ran.stderr
    sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
    for command, lines in (
        (f"produce {TOPIC}", "beat\n"),
        (f"produce {TOPIC} --json", '{"key": "c42", "value": "beat"}\n'),
        ("produce large", "x" * 2_000_000 + "\n"),
        (f"tail {TOPIC} --from earliest", ""),
        ("topic list", ""),
        (f"topic describe {TOPIC}", ""),
        (f"topic backup {TOPIC} {tmp_path / 'backup'}", ""),
        (f"topic keys {TOPIC}", ""),
        (f"topic traffic {TOPIC}", ""),
        ("partition list", ""),
        ("partition elect --all-topic-partitions", ""),
        ("broker list", ""),
        ("group list", ""),
        ("group describe billing", ""),
        (reset, ""),
        ("status", ""),
    ):
        ran = job(command, lines)
        assert ran.returncode == 0, f"{command}: {ran.stderr}"
    assert [BrokerProbe(sandbox, each).blocked_handlers(of=2) for each in BROKERS] == [0, 0]
    assert_brokers_serve(sandbox)


@pytest.mark.parametrize("sandbox", [AUTHORIZER], indirect=True, ids=["authorizer"])
def test_producer_that_may_not_discover_zookeeper_blocks_no_request_handler(
    sandbox: Sandbox, tmp_path: Path
) -> None:
    def job(*words: str) -> subprocess.CompletedProcess[str]:
        state = {"XDG_STATE_HOME": mkdtemp(dir=tmp_path)}
        return run(state, *words, "-b", sandbox.bootstrap_servers, lines="beat\n")

    admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
    for operation, permission in (
        (AclOperation.ALL, AclPermissionType.ALLOW),
        (AclOperation.DESCRIBE_CONFIGS, AclPermissionType.DENY),
    ):
        acl = AclBinding(
            ResourceType.BROKER,
            "kafka-cluster",
            ResourcePatternType.LITERAL,
            "User:*",
            "*",
            operation,
            permission,
        )
        admin.create_acls([acl])[acl].result(SERVER_PATIENCE_S)
    for broker in BROKERS:
        wait_until(
            lambda broker=broker: job("config", "get", "--broker", str(broker)).returncode != 0,
            SERVER_PATIENCE_S,
            "the broker has the ACL",
        )
    for _ in range(8):  # Each broker fetches its block of producer IDs from ZooKeeper.
        assert job("produce", TOPIC).returncode == 0
    sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
    for options in ((), ("--key", "c42")) * 4:
        assert (ran := job("produce", TOPIC, *options)).returncode == 0, ran.stderr
    assert [BrokerProbe(sandbox, each).blocked_handlers(of=2) for each in BROKERS] == [0, 0]
    assert_brokers_serve(sandbox)


def test_controller_killed_during_a_zookeeper_outage_is_no_longer_shown_as_the_controller(
    sandbox: Sandbox, tmp_path: Path
) -> None:
    address = ("-b", sandbox.bootstrap_servers)
    state = {"XDG_STATE_HOME": str(tmp_path / "state")}
    with Terminal(ktui(*address), env=state, columns=160) as console:
        console.wait_for("● OK", SERVER_PATIENCE_S)
        controller = json.loads(run(state, "status", "--json", *address).stdout)["controller"]["id"]
        sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
        sandbox.inject_fault(FaultAction.KILL, f"broker-{controller}")
        console.wait_for(f"{TOPIC} is partly offline", SERVER_PATIENCE_S)
        console.wait_for("check ZooKeeper", SERVER_PATIENCE_S)
        assert "◆" not in console.screen()
    status = json.loads(run(state, "status", "--json", *address).stdout)
    assert (status["counts"]["offline"], status["controller"]) == (1, None)
    assert "zookeeper" not in status["not_looked_at"]
    assert "ZooKeeper" in status["not_known"]
    assert "check ZooKeeper" in run(state, "status", *address).stdout
