"""The permissions table on real authorizers, for a principal with no ACLs, those of one row, or all."""

import json
import re
import signal
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.reassignments.balance_operation import BALANCE_PERMISSIONS
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.sandbox.spec import SandboxMode
from ktui.tui.actions.permissions import (
    DESCRIBE_GROUP,
    DESCRIBE_TOPIC,
    MONITORING_PERMISSIONS,
    READ_ACCESS,
    READ_TOPIC,
    DataAccess,
    RequiredPermission,
)
from ktui.tui.text.verdict import NO_VISIBLE_TOPICS_MESSAGE
from tests.integration.acl_grants import PRINCIPAL, GuestPermissions
from tests.integration.balance_runs import MB
from tests.integration.real import NO_LIMIT
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.backups import FORMAT_1
from tests.support.clients.independent import wait_until
from tests.support.clients.ledger import Ledger
from tests.support.clients.unhealthy_groups import Transaction
from tests.support.clusters.factory import discard
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.skips import skip_inapplicable

pytestmark = [pytest.mark.integration, pytest.mark.extended]

TOPIC: Final = "orders"
GROUP: Final = "billing"
RULE: Final = ("--allow-principal", "User:ann", "--operation", "Read", "--topic", TOPIC)
BALANCE: Final = ("partition", "balance", *NO_LIMIT)
NEVER: Final = "only with KRaft"
MISSING_PERMISSION: Final = re.compile("needs|requires|not authorized|denied", re.IGNORECASE)


class Guest:
    """Runs commands as a principal that starts without permissions."""

    def __init__(self, secured: Secured) -> None:
        self.secured = secured
        self.permissions = GuestPermissions(secured.at(PLAINTEXT))
        self.words = ("SASL", secured.way("guest"))

    def run(self, *words: str, typed: str = "") -> tuple[int, str, str]:
        ran = self.secured.ktui(*self.words, *words, typed=typed)
        assert "Traceback" not in ran.stderr
        assert not [secret for secret in self.secured.secrets if secret in ran.stdout + ran.stderr]
        return ran.returncode, ran.stdout, ran.stderr

    def output_of(self, *words: str) -> str:
        code, out, err = self.run(*words)
        return out if code == 0 else err

    def status(self) -> dict[str, str]:
        """Return the reasons in `ktui status --json`, keyed by what could not be read."""
        _, out, _ = self.run("status", "--json")
        return {fault["what"]: fault["reason"] for fault in json.loads(out)["faults"]}


@pytest.fixture(scope="module")
def guest(secured: Secured) -> Iterator[Guest]:
    """A topic with records, and a group that has read some."""
    secured.client.create(TOPIC, 2, 1)
    write(secured, TOPIC)
    commit(secured, GROUP)
    made = Guest(secured)
    yield made
    made.permissions.set(())


def write(secured: Secured, topic: str) -> None:
    """Write one record to each of two partitions."""
    producer = Producer({"bootstrap.servers": secured.at(PLAINTEXT)})
    for partition in (0, 1):
        producer.produce(topic, b"a record", partition=partition)
    assert producer.flush(10) == 0


def commit(secured: Secured, group: str) -> None:
    settings = {"bootstrap.servers": secured.at(PLAINTEXT), "group.id": group, "enable.auto.commit": False}
    consumer = Consumer(settings)
    consumer.commit(offsets=[TopicPartition(TOPIC, 0, 1)], asynchronous=False)
    consumer.close()


# Each row of the table: what the permission allows, and the error without it


def seen_in(what: str, *words: str) -> Callable[[Guest], str | None]:
    """Return a probe that gives None if the command's output contains `what`, and otherwise its error."""

    def check_output(guest: Guest) -> str | None:
        code, out, err = guest.run(*words)
        return None if code == 0 and what in out else err or out

    return check_output


def not_a_fault(what: str) -> Callable[[Guest], str | None]:
    return lambda guest: guest.status().get(what)


def sizes_are_reported(guest: Guest) -> str | None:
    """Check only the message about log directories, because listing topics needs other permissions."""
    _, _, err = guest.run("topic", "list")
    return next((line for line in err.splitlines() if "log dirs" in line), None)


def verdict_is_known(guest: Guest) -> str | None:
    """Open a transaction on a topic of its own, and look for its verdict."""
    topic = (
        f"transactional-{uuid4().hex[:8]}"  # ZooKeeper deletes topics slowly, so the name cannot be reused.
    )
    guest.secured.client.create(topic, 1, 1)
    try:
        with closing(Transaction(guest.secured.at(PLAINTEXT), topic)) as transaction:
            transaction.begin({0: 1})
            return seen_in("live", "transaction", "list", "--topic", topic)(guest)
    finally:
        guest.secured.client.delete(topic)


def review_is_complete(guest: Guest) -> str | None:
    _, out, err = guest.run("topic", "review")
    return None if out and "incomplete" not in out else err or out


def backup_is_written(guest: Guest) -> str | None:
    with TemporaryDirectory() as directory:
        return seen_in("Backed up", "topic", "backup", TOPIC, f"{directory}/file")(guest)


PROBES: Final[Mapping[str, Callable[[Guest], str | None]]] = {
    "topics, leaders, in-sync replicas, throughput": seen_in(TOPIC, "topic", "list"),
    "topic configs": seen_in("retention.ms", "config", "get", "--topic", TOPIC, "--all"),
    "the controller and the quorum (KRaft)": not_a_fault("controller"),
    "disk usage, failed log directories": sizes_are_reported,
    "partition reassignments": not_a_fault("reassignments"),
    "broker configs": seen_in("log.retention", "config", "get", "--broker", "1", "--all"),
    "broker log levels": seen_in("root", "broker", "log-level", "1"),
    "consumer groups": seen_in(GROUP, "group", "list"),
    "a group's members and lag": seen_in(TOPIC, "group", "describe", GROUP),
    "group configs": seen_in("session.timeout.ms", "config", "get", "--group", GROUP, "--all"),
    "the causes of consumer lag": seen_in("no committed offset for orders-1", "group", "why", GROUP),
    "group history, from `__consumer_offsets`": seen_in("history starts", "group", "history", GROUP),
    "a topic's producers": seen_in("", "topic", "producers", TOPIC),
    "a topic's hot keys and record sizes": seen_in("null keys (100.0%)", "topic", "keys", TOPIC),
    "whether an open transaction is hanging": verdict_is_known,
    "the topic review": review_is_complete,
    "a topic backup": backup_is_written,
    "ACLs": seen_in(PRINCIPAL, "acl", "list"),
    "SCRAM users": seen_in("guest", "user", "list"),
    "quotas": seen_in("", "quota", "list"),
    "records": seen_in("a record", "tail", TOPIC),
    "dead letters": seen_in("no cause in the headers", "dlq", "causes", TOPIC),
}
WITHOUT_WORDS: Final = {
    "topics, leaders, in-sync replicas, throughput",
    "consumer groups",
    "a group's members and lag",
    "the causes of consumer lag",
    "a topic's producers",
    "whether an open transaction is hanging",
    "the topic review",
}
"""The rows whose data brokers omit silently, without an authorization error."""


def probed() -> list[DataAccess]:
    """Return the rows that need a permission on brokers.

    The metadata log is read from controllers. The upgrade check needs an older release, so `test_upgrade_setups.py`
    probes its permissions.
    """
    return [use for use in READ_ACCESS if use.needs and use.name not in ("live-log", "upgrade")]


def test_every_documented_read_permission_is_covered_by_a_test() -> None:
    assert {use.what for use in probed()} == set(PROBES)


@pytest.mark.parametrize("use", probed(), ids=lambda use: use.what)
def test_each_read_operation_needs_its_documented_permission(guest: Guest, use: DataAccess) -> None:
    if ("KRaft" in use.what or use.what == "group configs") and guest.secured.mode is SandboxMode.ZOOKEEPER:
        skip_inapplicable(NEVER)
    guest.permissions.set(())
    output = PROBES[use.what](guest)
    assert output is not None
    if use.what in WITHOUT_WORDS:
        assert "may" in output or "not authorized" in output or "needs Describe on Topic" in output
    else:
        right = use.needs[0].text.replace("on Topic", "on topic").replace("on Group", "on group")
        assert right in output or "needs Describe on topic " in output, output
    guest.permissions.set(use.needs)
    assert PROBES[use.what](guest) is None
    if use.instead is not None:
        guest.permissions.set((use.instead,))
        assert PROBES[use.what](guest) is None


def test_topic_keys_command_needs_read_permission_but_not_describe_configs(guest: Guest) -> None:
    guest.permissions.set({DESCRIBE_TOPIC})
    code, out, err = guest.run("topic", "keys", TOPIC, "--json")
    assert (code, out) == (1, "")
    assert f"Read on topic {TOPIC}" in err
    guest.permissions.set({READ_TOPIC})
    found = json.loads(guest.run("topic", "keys", TOPIC, "--json")[1])
    assert (found["null_key_share"], found["max_message_bytes"], found["compacted"]) == (1, None, None)


def test_producing_keyed_records_needs_read_permission_only_with_the_auto_partitioner(guest: Guest) -> None:
    guest.secured.client.create("write-only", 2, 1)
    write(guest.secured, "write-only")
    guest.permissions.set({RequiredPermission(AclOperation.WRITE, ResourceKind.TOPIC)})
    words = ("produce", "write-only", "--key", "k")
    code, out, errors = guest.run(*words, typed="v\n")
    assert (code, out.startswith("Wrote 1 record")) == (0, True), errors
    code, _, errors = guest.run(*words, "--partitioner", "auto", typed="v\n")
    assert (code, "requires Read" in errors) == (2, True), errors


def test_group_lag_is_unknown_without_describe_permission_on_the_consumed_topic(guest: Guest) -> None:
    guest.permissions.set({DESCRIBE_GROUP})
    code, out, err = guest.run("group", "describe", GROUP, "--json")
    (described,) = json.loads(out)["groups"]
    assert (code, described["lag"], described["behind_s"]) == (1, None, None), err
    assert described["reason"].endswith("needs Describe on Topic")
    code, out, _ = guest.run("group", "why", GROUP, "--for", "0")
    assert code == 1
    assert "The lag is unknown: you are not authorized" in out
    code, _, err = guest.run("group", "delete-offsets", GROUP, "--topic", TOPIC, "--confirm", GROUP)
    assert code == 1
    assert f"Requires Describe on topic {TOPIC}" in err
    guest.permissions.set({DESCRIBE_GROUP, DESCRIBE_TOPIC})
    assert guest.run("group", "describe", GROUP)[0] == 0


# Changes


def change_command(name: str, use: DocumentedChange, spare: str) -> tuple[tuple[str, ...], str]:
    """Return a command that makes this change on an expendable topic or group, and its input."""
    if use.commands == ("config set --broker",):
        return ("config", "set", "--broker", "1", "log.cleaner.backoff.ms=15000"), ""
    if "config set --group" in use.commands:
        return ("config", "set", "--group", GROUP, "consumer.session.timeout.ms=50000"), ""
    words: dict[str, tuple[str, ...]] = {
        "create-topic": ("topic", "create", "made", "--partitions", "1", "--replication-factor", "1"),
        "delete-topic": ("topic", "delete", spare, "--confirm", spare),
        "restore-topic": ("topic", "restore", str(FORMAT_1), "--execute"),
        "produce": ("produce", TOPIC),
        "send-back": ("dlq", "send-back", spare, "--to", TOPIC, "--wait", "0", "--execute"),
        "add-partitions": ("topic", "alter", spare, "--partitions", "4"),
        "alter-config": ("config", "set", "--topic", TOPIC, "retention.ms=86400000"),
        "delete-records": ("topic", "delete-records", spare, "--before-offset", "1", "--confirm", spare),
        "reset-offsets": ("group", "reset", GROUP, "--to-earliest", "--topic", TOPIC, "--execute"),
        "delete-group": ("group", "delete", spare, "--confirm", spare),
        "create-acls": ("acl", "create", *RULE),
        "set-user": ("user", "set", spare, "--password-command", "echo made"),
        "set-quota": ("quota", "set", "--user", spare, "--producer-rate", "5M"),
    }
    return words[name], "another record\n" if name == "produce" else ""


CHANGED: Final = [
    (operation.name, use)
    for operation in OPERATIONS_BY_NAME.values()
    for use in operation.documented_changes
    if use.permissions
    and operation.name
    not in {
        "delete-topics", "alter-configs", "cancel-reassignment", "clear-throttle", "unregister-broker",
        "finalize-upgrade", "add-voter", "remove-voter",
        "delete-group-offsets", "delete-acls", "delete-user", "delete-quota", "elect-leaders", "delete-groups",
        "elect-unclean", "set-log-level", "abort-transaction", "fence-producer",
        "balance-disks", "resume-balance", "cancel-balance", "reassign",
    }
]  # fmt: skip
"""The others need the permissions of another row, a change in progress, or a second broker."""


@pytest.mark.parametrize(("name", "use"), CHANGED, ids=[use.what for _, use in CHANGED])
def test_each_admin_change_needs_its_documented_permission(
    guest: Guest, name: str, use: DocumentedChange
) -> None:
    """A principal that can read everything gets an error naming the permission, and succeeds with it."""
    secured = guest.secured
    if "group configs" in use.what and secured.mode is SandboxMode.ZOOKEEPER:
        skip_inapplicable(NEVER)
    spare = use.what.replace(" ", "-")
    secured.client.create(spare, 2, 1)
    write(secured, spare)
    commit(secured, spare)
    words, typed = change_command(name, use, spare)
    guest.permissions.set(MONITORING_PERMISSIONS)
    code, out, err = guest.run(*words, typed=typed)
    assert code == 1, out + err
    needs = [
        RequiredPermission(grant.operation, ResourceKind(grant.kind.value.title()))
        for grant in use.permissions
    ]
    assert any(name_of(grant) in err for grant in needs), err
    guest.permissions.set({*MONITORING_PERMISSIONS, *needs})
    code, out, err = guest.run(*words, typed=typed)
    if name == "delete-topic" and secured.mode is SandboxMode.ZOOKEEPER:
        # Delete is enough for the deletion, but not for verifying that the replicas are gone.
        assert (code, f"The deletion of {spare} is queued" in err) == (4, True), out + err
        wait_until(lambda: not secured.client.topic(spare), SERVER_PATIENCE_S, f"{spare} is deleted")
        return
    assert code == 0 or not MISSING_PERMISSION.search(err), out + err


def name_of(grant: RequiredPermission) -> str:
    return grant.operation.value


@pytest.fixture
def guest_of_two_brokers(tmp_path: Path) -> Iterator[Guest]:
    """Start a cluster whose second broker is empty."""
    secured = Secured(SandboxMode.KRAFT, tmp_path / "cluster", tmp_path, brokers=2)
    try:
        secured.sandbox.up()
        secured.client.create(TOPIC, assignment=[[1]] * 4)
        ledger = Ledger(secured.at(PLAINTEXT))
        for index in range(4):
            ledger.fill(TOPIC, index, 8 * MB)
        yield Guest(secured)
    finally:
        discard(secured.sandbox)


def interrupt_a_balance(guest: Guest) -> None:
    """Start a slow balance on a terminal, which shows the progress of planning, and press Ctrl-C."""
    words = (
        *BALANCE,
        "--throttle",
        "1k",
        "--max-moves",
        "1",
        "--execute",
        *guest.secured.words(*guest.words),
    )
    with Terminal(ktui(*words), env=guest.secured.env, keeps_bytes=True) as terminal:
        terminal.wait_for("Reassigning: 0 of 2", SERVER_PATIENCE_S)
        assert b"\rPlanning: " in terminal.raw
        assert "Planning: " not in terminal.screen()
        terminal.signal(signal.SIGINT)
        terminal.wait_exit(SERVER_PATIENCE_S)


@pytest.mark.kraft
def test_partition_balance_needs_exactly_its_documented_permissions(guest_of_two_brokers: Guest) -> None:
    guest = guest_of_two_brokers
    client = guest_of_two_brokers.secured.client
    needs = {
        RequiredPermission(grant.operation, ResourceKind(grant.kind.value.title()))
        for grant in BALANCE_PERMISSIONS
    }
    guest.permissions.set(needs - {DESCRIBE_TOPIC})
    assert "1 topic that you are not authorized to describe" in guest.run(*BALANCE, "--execute")[2]
    # Alter implies Describe, so Describe on Cluster cannot be withheld by itself.
    for missing in (need for need in needs if need.operation is not AclOperation.DESCRIBE):
        guest.permissions.set(needs - {missing})
        code, out, err = guest.run(*BALANCE, "--execute")
        assert (code, out, missing.text.lower() in err.lower()) == (1, "", True), err
    assert [seen.replicas for seen in client.topic(TOPIC).values()] == [(1,)] * 4
    guest.permissions.set(needs)
    interrupt_a_balance(guest)
    assert "Cancelled the reassignment" in guest.output_of("partition", "balance", "--cancel")
    interrupt_a_balance(guest)
    code, out, err = guest.run(*BALANCE, "--resume", "--throttle", "50M")
    assert (code, "Reassigned 2 partitions." in out) == (0, True), out + err
    assert sorted(seen.replicas for seen in client.topic(TOPIC).values()) == [(1,), (1,), (2,), (2,)]
    assert not [key for key in client.settings(TOPIC) if "throttled" in key]
    code, out, err = guest.run(*BALANCE)
    assert (code, "are balanced" in out, "Planning" in out + err) == (0, True, False), out + err


# The console


SCREENS_WITHOUT: Final = {
    "1": ("(unknown: topics", NO_VISIBLE_TOPICS_MESSAGE),
    "2": ("needs Describe on Cluster",),
    "3": (NO_VISIBLE_TOPICS_MESSAGE,),
    "4": (NO_VISIBLE_TOPICS_MESSAGE,),
    "5": (NO_VISIBLE_TOPICS_MESSAGE,),
    "6": ("not authorized to describe any",),
    ":acls": ("ACLs could not be read: needs Describe on Cluster",),
    ":users": ("SCRAM users could not be read: needs Describe on Cluster",),
    ":quotas": ("Quotas could not be read: needs DescribeConfigs on Cluster",),
    ":reassignments": ("Cannot list reassignments: needs Describe on Cluster",),
    f":topic {TOPIC}": ("or you are not authorized to describe it",),
    f":group {GROUP}": ("or you are not authorized to describe it",),
    f":tail {TOPIC}": ("needs Describe on topic orders",),
}


def go(terminal: Terminal, where: str) -> None:
    if where.startswith(":"):
        terminal.press(":")
        terminal.type(where[1:])
        terminal.press("enter")
    else:
        terminal.press(where)


def test_each_screen_names_the_permission_it_needs_if_the_principal_has_no_acls(guest: Guest) -> None:
    guest.permissions.set(())
    listener, config = guest.words
    with Terminal(
        ktui(*guest.secured.words(listener, config)), columns=110, rows=34, env=guest.secured.env
    ) as terminal:
        terminal.wait_for("(unknown: topics", 60)
        for where, messages in SCREENS_WITHOUT.items():
            go(terminal, where)
            for message in messages:
                terminal.wait_for(lambda lines, one=message: one in joined(lines), 30)
        go(terminal, "2")
        # Other data and brokers with the same cause share the line.
        log_dirs = re.compile(r"log dirs[^:▲]* broker 1[^:▲]*: needs Describe on Cluster")
        terminal.wait_for(lambda lines: log_dirs.search(joined(lines)), 30)
        if guest.secured.mode is SandboxMode.KRAFT:
            go(terminal, "9")
            terminal.wait_for("The quorum state is unknown: needs Describe on Cluster", 30)


def joined(lines: list[str]) -> str:
    """Join the lines, because messages may wrap."""
    return " ".join(" ".join(lines).split())


def test_no_screen_shows_a_permission_error_if_the_monitoring_and_topic_read_acls_are_granted(
    guest: Guest,
) -> None:
    guest.permissions.set((*MONITORING_PERMISSIONS, READ_TOPIC))
    assert guest.status() == {}
    listener, config = guest.words
    with Terminal(
        ktui(*guest.secured.words(listener, config)), columns=110, rows=34, env=guest.secured.env
    ) as terminal:
        terminal.wait_for(" OK", 60)
        seen = {"2": "log", "3": TOPIC, "4": TOPIC, "6": GROUP, ":acls": PRINCIPAL, ":users": "guest"}
        seen |= {f":topic {TOPIC}": "PART", f":group {GROUP}": TOPIC, f":tail {TOPIC}": "following"}
        for where, what in seen.items():
            go(terminal, where)
            if where != "2":
                terminal.wait_for(what, 30)
            assert not MISSING_PERMISSION.search(terminal.screen()), where


def test_console_uses_newly_granted_permissions_without_a_restart(guest: Guest) -> None:
    """The permissions are granted one at a time."""
    guest.permissions.set(())
    listener, config = guest.words
    with Terminal(
        ktui(*guest.secured.words(listener, config)), columns=110, rows=34, env=guest.secured.env
    ) as terminal:
        terminal.wait_for("(unknown: topics", 60)
        guest.permissions.set((DESCRIBE_TOPIC,))
        terminal.wait_gone("(unknown: topics", 30)
        terminal.press("3")
        terminal.wait_for(TOPIC, 30)
        guest.permissions.set(
            (DESCRIBE_TOPIC, RequiredPermission(AclOperation.DESCRIBE, ResourceKind.CLUSTER))
        )
        if guest.secured.mode is SandboxMode.KRAFT:
            terminal.press("1")
            terminal.press("r")  # A denied request is otherwise repeated only after ten minutes.
            terminal.wait_for("◆ 101", 30)


def test_doctor_lists_each_missing_permission_with_the_features_that_require_it(guest: Guest) -> None:
    guest.permissions.set((DESCRIBE_GROUP,))
    code, out, _ = guest.run("doctor")
    assert code == 0
    assert "cluster permissions: unknown (requires Describe on Cluster)" in out
    (lost,) = (line for line in out.splitlines() if "missing Describe on Cluster, required for: " in line)
    assert "the controller and the quorum" in lost
    assert (
        "missing DescribeConfigs on Cluster, required for: upgrade readiness, broker configs, broker log"
        in out
    )


def test_acls_from_the_manual_are_sufficient_for_the_status_command(guest: Guest) -> None:
    """The test runs the commands in docs/reference/permissions.md for the guest principal."""
    guest.permissions.set(())
    manual = (Path(__file__).parents[2] / "docs/reference/permissions.md").read_text()
    for line in manual.splitlines():
        if line.startswith("    ktui acl create"):
            command = line.replace(" -b broker1:9092", "")
            words = command.replace("User:watch", PRINCIPAL).replace("'", "").split()[1:]
            guest.secured.done(PLAINTEXT, None, *words)
    assert guest.status() == {}


def test_reassignment_needs_its_documented_permissions(guest_of_two_brokers: Guest) -> None:
    guest = guest_of_two_brokers
    words = ("partition", "reassign", "--move", f"{TOPIC}:0=2", "--execute")
    guest.permissions.set(MONITORING_PERMISSIONS)
    code, out, err = guest.run(*words)
    assert (code, "Alter on Cluster" in err) == (1, True), out + err
    (use,) = OPERATIONS_BY_NAME["reassign"].documented_changes
    needs = (
        RequiredPermission(grant.operation, ResourceKind(grant.kind.value.title()))
        for grant in use.permissions
    )
    guest.permissions.set({*MONITORING_PERMISSIONS, *needs})
    assert "Reassigned 1 partition." in guest.output_of(*words)
