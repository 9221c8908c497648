"""`ktui quorum` on real quorums, compared with Kafka's own `kafka-metadata-quorum`."""

import json
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Event, Thread
from typing import Any, Final

import pytest
from confluent_kafka import Producer

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSecurity, SandboxSpec
from ktui.tui.actions.permissions import RequiredPermission
from tests.benchmarks.peers.tools import kafka_tools
from tests.integration.acl_grants import GuestPermissions
from tests.integration.real import Real
from tests.integration.secured import Secured
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]

TOPIC: Final = "traffic"
DESCRIBE, ALTER = (
    RequiredPermission(each, ResourceKind.CLUSTER) for each in (AclOperation.DESCRIBE, AclOperation.ALTER)
)


@contextmanager
def running(tmp_path: Path, brokers: int, controllers: int, **options: Any) -> Iterator[Real]:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", brokers, controllers, **options)
    with running_sandbox(spec, has_faults=True) as sandbox:
        yield Real.of(sandbox, tmp_path)


@contextmanager
def traffic(real: Real, replicas: int) -> Iterator[None]:
    """Produce during the block, and check afterwards that every record was acknowledged and stored."""
    real.client.create(TOPIC, 1, replicas)
    settings = {
        "bootstrap.servers": real.cluster.bootstrap_servers,
        "enable.idempotence": True,
        "log_level": 0,
    }
    producer = Producer(settings)
    is_over = Event()
    errors: list[object] = []

    def produce() -> None:
        while not is_over.wait(0.02):
            producer.produce(TOPIC, b"record", on_delivery=lambda error, _: errors.append(error))
            producer.poll(0)

    thread = Thread(target=produce)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()
    assert producer.flush(SERVER_PATIENCE_S) == 0
    assert (set(errors), real.bounds(TOPIC)) == ({None}, (0, len(errors)))


def described(real: Real) -> dict[str, Any]:
    """Return the JSON of `quorum describe`, or no members during an election."""
    ran = real.ktui("quorum", "describe", "--json")
    return json.loads(ran.stdout) if ran.returncode == 0 else {"voters": [], "observers": []}


def wait_for_voters(real: Real, expected: set[int]) -> dict[str, Any]:
    """Wait until exactly these voters are caught up, and check that Kafka's tool reports the same quorum."""

    def live_voters() -> list[tuple[int, bool]]:
        return [(each["id"], each["state"] in ("leader", "caught-up")) for each in described(real)["voters"]]

    wait_until(
        lambda: live_voters() == [(n, True) for n in sorted(expected)], SERVER_PATIENCE_S, f"{expected} vote"
    )
    tool = (*kafka_tools(lambda _: None).words, "org.apache.kafka.tools.MetadataQuorumCommand")
    command = (*tool, "--bootstrap-server", real.cluster.bootstrap_servers, "describe", "--status")
    output = subprocess.run(
        command, capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=True
    ).stdout
    theirs = dict(line.split(":", 1) for line in output.splitlines() if ":" in line)
    ours = described(real)
    assert (ours["leader"], ours["epoch"]) == (int(theirs["LeaderId"]), int(theirs["LeaderEpoch"]))
    for role in ("voters", "observers"):
        listed = json.loads(theirs[f"Current{role.title()}"])
        assert {(e["id"], e["directory_id"]) for e in ours[role]} == {
            (e["id"], e["directoryId"]) for e in listed
        }
    return ours


def advice(real: Real, controller: int) -> list[list[str]]:
    """Return the arguments of each ktui command that `ktui status` suggests for a controller."""
    ran = real.ktui("status", "--json")
    assert ran.stdout, ran.stderr
    problems = json.loads(ran.stdout)["wrong"]
    steps = next((each["next"] for each in problems if each["key"] == f"controller-missing:{controller}"), "")
    return [shlex.split(step)[1:] for step in steps.split(", then ") if step.startswith("ktui ")]


def change_when_ready(real: Real, *words: str) -> subprocess.CompletedProcess[str]:
    """Wait until the plan has no objection, because a controller needs a moment to catch up, and then apply it."""
    wait_until(lambda: real.ktui("quorum", *words).returncode == 0, SERVER_PATIENCE_S, f"{words} is possible")
    ran = real.ktui("quorum", *words, "--execute")
    assert ran.returncode == 0, ran.stderr
    return ran


@pytest.mark.parametrize("is_combined", [False, True], ids=["dedicated", "combined"])
def test_suggested_quorum_commands_restore_a_voter_after_its_disk_is_replaced(
    tmp_path: Path, is_combined: bool
) -> None:
    brokers, voters = (3, {1, 2, 3}) if is_combined else (1, {101, 102, 103})
    with running(tmp_path, brokers, 3, is_combined=is_combined) as real, traffic(real, brokers):
        before = wait_for_voters(real, voters)
        node = before["leader"]
        real.cluster.inject_fault(
            FaultAction.REPLACE_DISK, f"{'broker' if is_combined else 'controller'}-{node}"
        )

        wait_until(lambda: advice(real, node), SERVER_PATIENCE_S, "ktui notices the new disk")
        remove, add = advice(real, node)
        assert "First run `ktui quorum remove" in real.refused(1, *add)
        real.done(*remove)
        wait_for_voters(real, voters - {node})
        assert advice(real, node) == [add]
        real.done(*add)

        after = wait_for_voters(real, voters)
        changed = [
            old["id"]
            for old, new in zip(before["voters"], after["voters"], strict=True)
            if old["directory_id"] != new["directory_id"]
        ]
        assert (changed, advice(real, node)) == ([node], [])
        assert "directory ID is" in real.refused(1, *remove)
        assert [line["operation"] for line in real.audit()] == ["remove-voter"] * 2 + ["add-voter"] * 2


def test_quorum_remove_is_refused_only_if_the_quorum_would_lose_its_majority(tmp_path: Path) -> None:
    with running(tmp_path, 1, 4) as real, traffic(real, 1):
        change_when_ready(real, "remove", "104")
        wait_for_voters(real, {101, 102, 103})
        assert advice(real, 104) == []

        plan = json.loads(real.done("quorum", "add", "104", "--json"))
        assert (plan["before"]["failures_tolerated"], plan["after"]["failures_tolerated"]) == (1, 1)
        real.done("quorum", "add", "104", "--execute")
        leader = wait_for_voters(real, {101, 102, 103, 104})["leader"]

        assert "is the leader" in change_when_ready(real, "remove", str(leader)).stderr
        voters = {101, 102, 103, 104} - {leader}
        dead, live = voters - {wait_for_voters(real, voters)["leader"]}

        real.cluster.inject_fault(FaultAction.KILL, f"controller-{dead}")
        assert "lose its majority" in real.refused(3, "quorum", "remove", str(live), "--execute")
        assert {each["id"] for each in described(real)["voters"]} == voters
        real.done("quorum", "remove", str(dead), "--execute")
        wait_for_voters(real, voters - {dead})


def test_each_quorum_command_needs_exactly_its_documented_permission(tmp_path: Path) -> None:
    with running(tmp_path, 1, 3, security=SandboxSecurity.ALL) as real:
        secured = Secured(SandboxMode.KRAFT, tmp_path / "cluster", tmp_path)
        rights = GuestPermissions(real.cluster.bootstrap_servers)
        quorum = wait_for_voters(real, {101, 102, 103})
        voter = next(each for each in quorum["voters"] if each["id"] != quorum["leader"])
        node = str(voter["id"])
        add = ("add", node, "--listener", f"CONTROLLER://{voter['endpoint']}", "--execute")
        for words, needed in (
            (("describe",), DESCRIBE),
            (("remove", node, "--execute"), ALTER),
            (add, ALTER),
        ):
            rights.set({DESCRIBE} - {needed})
            ran = secured.ktui("SASL", secured.way("guest"), "quorum", *words)
            assert (ran.returncode, needed.text in ran.stderr) == (1, True), ran.stderr
            rights.set({needed})
            secured.done("SASL", secured.way("guest"), "quorum", *words)
        wait_for_voters(real, {101, 102, 103})


def test_quorum_remove_is_refused_if_the_quorum_is_static(tmp_path: Path) -> None:
    with running(tmp_path, 1, 1, release_version="3.8") as real:
        assert described(real)["dynamic"] is False
        assert "the quorum is static" in real.refused(1, "quorum", "remove", "101", "--execute")


def test_status_shows_a_broker_as_cordoned_if_all_its_log_dirs_are_cordoned(tmp_path: Path) -> None:
    with running(tmp_path, 2, 1, is_combined=True) as real:
        real.done("config", "set", "--broker", "2", "cordoned.log.dirs=*")

        def cordons() -> list[bool | None]:
            return [each["cordoned"] for each in json.loads(real.done("status", "--json"))["brokers"]]

        wait_until(lambda: cordons() == [False, True], SERVER_PATIENCE_S, "broker 2 is cordoned")
        assert real.done("status").count("up, cordoned") == 1
