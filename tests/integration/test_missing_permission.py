"""Missing permissions, ACLs, users and quotas on real KRaft and ZooKeeper authorizers."""

import json
import subprocess
from collections.abc import Iterator
from typing import Any, Final

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from kio.schema.alter_client_quotas.v1 import request as quota_request
from kio.schema.alter_client_quotas.v1 import response as quota_response
from kio.static.primitive import f64

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.authorizers import AUTHORIZERS, CLUSTER, KINDS
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.clusters.simulated_brokers import ControllerSocket
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration

GUARDED: Final = "guarded"
NEW: Final = "guarded-new"


@pytest.fixture(scope="module", params=KINDS)
def guarded(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    """Start a broker where everything is allowed except deleting one topic and creating another."""
    properties = {
        "authorizer.class.name": AUTHORIZERS[request.param],
        "allow.everyone.if.no.acl.found": "true",
    }
    folder = tmp_path_factory.mktemp("guarded")
    with running_sandbox(
        SandboxSpec(request.param, folder, 1, 1, properties, is_combined=request.param is SandboxMode.KRAFT)
    ) as sandbox:
        Librdkafka(sandbox.bootstrap_servers).create(GUARDED, 1, 1)
        deny(sandbox, ResourceType.TOPIC, GUARDED, AclOperation.DELETE)
        deny(sandbox, ResourceType.TOPIC, NEW, AclOperation.CREATE)
        # The permission on the cluster would cover every topic.
        deny(sandbox, ResourceType.BROKER, CLUSTER, AclOperation.CREATE, AclOperation.DELETE)
        yield sandbox


def deny(sandbox: Sandbox, kind: ResourceType, name: str, *operations: AclOperation) -> None:
    """Deny these operations and allow all others, which a resource with ACLs would otherwise deny."""
    admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers})
    judged = [(AclPermissionType.ALLOW, AclOperation.ALL)]
    judged += [(AclPermissionType.DENY, operation) for operation in operations]
    entries = [
        AclBinding(kind, name, ResourcePatternType.LITERAL, "User:*", "*", what, permission)
        for permission, what in judged
    ]
    for done in admin.create_acls(entries).values():
        done.result(SERVER_PATIENCE_S)
    wanted = {("User:*", permission.name, what.name, name, "*") for permission, what in judged}
    wait_until(lambda: wanted <= described_acls(sandbox), SERVER_PATIENCE_S, "the broker judges by them")


def run(sandbox: Sandbox, *words: str) -> subprocess.CompletedProcess[str]:
    return shell(sandbox, "topic", *words)


def shell(sandbox: Sandbox, *words: str) -> subprocess.CompletedProcess[str]:
    command = ktui(*words, "-b", sandbox.bootstrap_servers)
    return run_command(command, timeout=SERVER_PATIENCE_S)


def test_delete_topic_without_permission_is_refused_and_changes_nothing(guarded: Sandbox) -> None:
    done = run(guarded, "delete", GUARDED, "--confirm", GUARDED)
    assert done.returncode == 1
    assert "Delete" in done.stderr
    assert "Traceback" not in done.stderr
    assert Librdkafka(guarded.bootstrap_servers).topic(GUARDED)


def test_create_topic_without_permission_is_refused_and_changes_nothing(guarded: Sandbox) -> None:
    done = run(guarded, "create", NEW, "--partitions", "1", "--replication-factor", "1")
    assert done.returncode == 1
    assert "Create" in done.stderr
    assert not Librdkafka(guarded.bootstrap_servers).topic(NEW)


def test_topic_delete_dialog_names_the_required_acl_if_delete_permission_is_missing(guarded: Sandbox) -> None:
    with Terminal(
        ktui("-b", guarded.bootstrap_servers, "--topic", GUARDED), columns=100, rows=34
    ) as terminal:
        terminal.wait_for(" OK", 60)
        terminal.press("ctrl+d")
        terminal.wait_for(
            lambda lines: "Requires Delete" in " ".join(" ".join(lines).replace("│", " ").split()), 20
        )
        terminal.wait_for("Delete (refused)", 20)
        assert not terminal.shows("Type the topic name")
    assert Librdkafka(guarded.bootstrap_servers).topic(GUARDED)


def described_acls(sandbox: Sandbox) -> set[tuple[str, str, str, str, str]]:
    """Return the ACLs according to librdkafka, as (principal, permission, operation, name, host)."""
    admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers})
    wanted = AclBindingFilter(
        ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY
    )
    return {
        (found.principal, found.permission_type.name, found.operation.name, found.name, found.host)
        for found in admin.describe_acls(wanted).result(SERVER_PATIENCE_S)
    }


def document(sandbox: Sandbox, *words: str) -> Any:
    done = shell(sandbox, *words, "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def as_acl_tuple(one: dict[str, str]) -> tuple[str, str, str, str, str]:
    upper = one["permission"].upper(), one["operation"].upper()
    return (one["principal"], *upper, one["name"], one["host"])


def test_acl_list_returns_the_same_acls_as_librdkafka(guarded: Sandbox) -> None:
    listed = document(guarded, "acl", "list")["acls"]
    assert {as_acl_tuple(one) for one in listed} == described_acls(guarded)
    about = document(guarded, "acl", "list", "--topic", GUARDED)["acls"]
    assert {(one["permission"], one["operation"]) for one in about} == {("Allow", "All"), ("Deny", "Delete")}


def test_acl_check_reports_allowed_and_denied_operations(guarded: Sandbox) -> None:
    operations = document(guarded, "acl", "check", "User:ANONYMOUS", "--topic", GUARDED)["operations"]
    answers = {one["operation"]: one["allowed"] for one in operations}
    assert answers == {which: which != "Delete" for which in answers}
    why = shell(guarded, "acl", "check", "User:ANONYMOUS", "--topic", GUARDED).stdout
    assert f"Denied by: Deny User:* Delete on Topic {GUARDED}." in why
    assert "Super users bypass ACLs" in why


def test_deleting_acls_is_refused_in_read_only_mode_or_with_the_wrong_confirmation(
    guarded: Sandbox,
) -> None:
    words = ("--allow-principal", "User:alice", "--operation", "read", "--operation", "Describe-Configs",
             "--topic", "team-", "--resource-pattern-type", "prefixed")  # fmt: skip
    before = described_acls(guarded)
    made = shell(guarded, "acl", "create", *words)
    assert (made.returncode, made.stdout) == (0, "Created 2 ACLs.\n"), made.stderr
    assert "first ACL" not in made.stderr, "no topic has the prefix"
    requested = {
        ("User:alice", "ALLOW", operation, "team-", "*") for operation in ("READ", "DESCRIBE_CONFIGS")
    }
    wait_until(
        lambda: described_acls(guarded) - before == requested, SERVER_PATIENCE_S, "the rules are there"
    )
    again = shell(guarded, "acl", "create", *words)
    assert (again.returncode, "these ACLs already exist" in again.stderr) == (0, True)
    assert shell(guarded, "acl", "delete", *words, "--confirm", "User:bob").returncode == 3
    assert shell(guarded, "acl", "delete", *words, "--read-only", "--confirm", "User:alice").returncode == 3
    # The ACLs hide the prefix from the caller, so ktui cannot see that it is unused.
    assert shell(guarded, "acl", "delete", *words, "--confirm", "User:alice").returncode == 3
    gone = shell(guarded, "acl", "delete", *words, "--confirm", "User:alice and open access")
    assert (gone.returncode, gone.stdout) == (0, "Deleted 2 ACLs.\n"), gone.stderr
    wait_until(lambda: described_acls(guarded) == before, SERVER_PATIENCE_S, "the rules are gone")


def test_scram_users_and_quotas_created_by_another_admin_client_are_listed(guarded: Sandbox) -> None:
    admin = AdminClient({"bootstrap.servers": guarded.bootstrap_servers})
    secret = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 8192)
    change = UserScramCredentialUpsertion("ann", secret, b"secret-of-ann", b"salt-of-ann")
    for done in admin.alter_user_scram_credentials([change]).values():
        done.result(SERVER_PATIENCE_S)
    ann = {"name": "ann", "mechanisms": [{"name": "SCRAM-SHA-256", "iterations": 8192}]}
    wait_until(lambda: document(guarded, "user", "list")["users"] == [ann], 30, "the user is there")
    assert "secret" not in shell(guarded, "user", "list").stdout
    set_quota(guarded, "ann", 1024.0)
    quota = {"entity": {"user": "ann"}, "limits": {"producer_byte_rate": 1024.0}}
    wait_until(lambda: quota in document(guarded, "quota", "list")["quotas"], 30, "the quota is there")


def set_quota(sandbox: Sandbox, user: str, bytes_per_s: float) -> None:
    """Send AlterClientQuotas directly, because librdkafka does not support it."""
    connection = ControllerSocket(int(sandbox.bootstrap_servers.rpartition(":")[2]))
    entry = quota_request.EntryData(
        entity=(quota_request.EntityData(entity_type="user", entity_name=user),),
        ops=(quota_request.OpData(key="producer_byte_rate", value=f64(bytes_per_s), remove=False),),
    )
    request = quota_request.AlterClientQuotasRequest(entries=(entry,), validate_only=False)
    answer = connection.exchange(request, quota_response.AlterClientQuotasResponse)
    connection.close()
    assert [one.error_code.name for one in answer.entries] == ["none"]


@pytest.mark.extended
def test_acls_can_be_created_and_deleted_in_the_console(guarded: Sandbox) -> None:
    with Terminal(
        ktui("-b", guarded.bootstrap_servers, "--topic", GUARDED), columns=120, rows=34
    ) as terminal:
        terminal.wait_for(" OK", 60)
        for _ in range(4):
            terminal.press("tab")
        terminal.wait_for("all other principals", 20)
        terminal.press("enter")
        terminal.wait_for("✕ Delete", 20)
        terminal.press("escape")
        # An escape sent together with the next key would be read as one key.
        terminal.wait_gone("✕ Delete", 20)
        terminal.press(":")
        terminal.type("acls")
        terminal.press("enter")
        terminal.wait_for("ACLs", 20)
        terminal.wait_for(lambda lines: any(GUARDED in line and "Deny" in line for line in lines), 20)

        before = described_acls(guarded)
        terminal.press("a")
        terminal.wait_for("Create ACLs", 20)
        terminal.press("tab", "User:bob", "tab", "read", "tab", "tab", "tab", "orders")
        terminal.press("ctrl+s")
        change(terminal, "+ Allow User:bob Read on Topic orders", "yes", "Created 1 ACL")
        made = {("User:bob", "ALLOW", "READ", "orders", "*")}
        wait_until(lambda: described_acls(guarded) - before == made, SERVER_PATIENCE_S, "the rule is there")

        terminal.press("/")
        terminal.type("User:bob")
        terminal.press("enter")
        terminal.wait_for("1 of ", 20)
        terminal.press("ctrl+d")
        change(terminal, "- Allow User:bob Read on Topic orders", "User:bob and open access", "Deleted 1 ACL")
        wait_until(lambda: described_acls(guarded) == before, SERVER_PATIENCE_S, "the rule is gone")


def change(terminal: Terminal, plan: str, typed: str, end: str) -> None:
    """Confirm the plan that is shown, and wait until its dialog closes."""
    terminal.wait_for(plan, 20)
    terminal.type(typed)
    terminal.wait_for(f"> {typed}", 20)
    terminal.press("enter")
    terminal.wait_for(end, 30)
    terminal.wait_gone("╭", 20)


def test_group_history_reports_a_missing_read_permission_on_the_offsets_topic(guarded: Sandbox) -> None:
    consumer = Consumer({"bootstrap.servers": guarded.bootstrap_servers, "group.id": "reader"})
    consumer.commit(offsets=[TopicPartition(GUARDED, 0, 0)], asynchronous=False)
    consumer.close()
    assert shell(guarded, "group", "history", "reader").returncode == 0
    deny(guarded, ResourceType.TOPIC, "__consumer_offsets", AclOperation.READ)
    refused = "No history found for group reader: needs Read on topic __consumer_offsets."
    wait_until(
        lambda: refused in shell(guarded, "group", "history", "reader").stderr,
        SERVER_PATIENCE_S,
        "it is refused",
    )
