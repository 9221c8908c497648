"""Creating and deleting ACLs on a simulated cluster."""

import shlex
from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.changes.acls.acl_fields import acl_command_args
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConfigError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.tui.cli.acls.commands import create
from ktui.tui.cli.changes.change_command import parse_field_values
from tests.adapters.changes.audit_lines import audit_lines
from tests.adapters.changes.operations.group_stage import Stage
from tests.adapters.changes.scenarios import READ

WRITE = replace(READ, operation="Write")
CREATE = OPERATIONS_BY_NAME["create-acls"]
DENY_ALL = AclEntry("User:*", "Group", "g", "prefixed", "All", "Deny", "10.0.0.1")


def acls_from_options(words: str) -> tuple[AclEntry, ...]:
    """Return the ACLs that the CLI builds from these options."""
    given = create.make_context("create", shlex.split(words)).params
    change = CREATE.build_change(parse_field_values(CREATE, given))
    CREATE.check(change)
    assert isinstance(change, CreateAcls)
    return change.entries


@pytest.fixture
def stage(tmp_path: Path) -> Stage:
    return Stage(tmp_path)


async def test_create_acls_adds_only_the_acls_that_do_not_exist(stage: Stage) -> None:
    plan = await stage.plan(CreateAcls((READ, WRITE, WRITE)))
    assert plan.facts == ("+ Allow User:alice Write on Topic orders",)
    assert plan.warnings == ()
    assert plan.undo.startswith(
        "ktui acl delete --allow-principal User:alice --operation Write --topic orders"
    )
    outcome = await stage.operator.apply(plan, typed="yes")
    assert outcome.message == "Created 1 ACL."
    assert stage.cluster.acls == [READ, WRITE]
    assert "these ACLs already exist" in await stage.refused(CreateAcls((READ, WRITE)))


@pytest.mark.parametrize(
    ("fields", "warning"),
    [
        (
            {"name": "orders*"},
            'To match names that start with "orders", use that name with the prefixed pattern type.',
        ),
        ({"name": "orders*", "pattern": "prefixed"}, "The * in orders* is not a wildcard."),
        (
            {"principal": "user:alice"},
            "user:alice matches no user, because the principal type must match exactly. Use User:alice.",
        ),
        ({"principal": "User:app-*"}, "The * in User:app-* is not a wildcard"),
        ({"host": "app1.example"}, "app1.example matches no client"),
        ({"host": "10.0.0.0/8"}, "10.0.0.0/8 might not match any client"),
        ({"host": "10.0.0.0/33"}, "10.0.0.0/33 matches no client"),
        ({"host": "2001:db8::1"}, "Write 2001:db8:0:0:0:0:0:1 instead"),
        ({"kind": "Group"}, "Write has no effect on a Group"),
    ],
)
async def test_plan_warns_if_a_new_acl_would_have_no_effect(
    stage: Stage, fields: dict[str, str], warning: str
) -> None:
    stage.cluster.mode = Mode.UNKNOWN  # The release is then unknown too.
    plan = await stage.plan(CreateAcls((replace(WRITE, permission="Deny", **fields),)))
    assert warning in plan.warnings[0]


async def test_plan_warns_about_a_deny_acl_for_all_users(stage: Stage) -> None:
    plan = await stage.plan(CreateAcls((DENY_ALL,)))
    assert (
        "denies All on every Group with the prefix g to all users connecting from 10.0.0.1 except super users"
        in plan.warnings[0]
    )
    assert plan.kafka_command is not None
    assert plan.kafka_command.endswith(
        "--add --deny-principal 'User:*' --operation All --group g --resource-pattern-type prefixed "
        "--deny-host 10.0.0.1"
    )


@pytest.mark.parametrize(
    ("rule", "options"),
    [
        (
            AclEntry("User:a", "DelegationToken", "t-1", "literal", "Describe", "Allow"),
            "--delegation-token t-1",
        ),
        (AclEntry("User:a", "User", "User:b", "literal", "CreateTokens", "Allow"), "--user-principal User:b"),
        (AclEntry("User:a", "TransactionalId", "x", "literal", "Write", "Allow"), "--transactional-id x"),
        (AclEntry("User:a", "Cluster", "kafka-cluster", "literal", "Alter", "Allow"), "--cluster"),
    ],
)
async def test_acl_deletion_plan_shows_an_undo_command_that_recreates_the_same_acl(
    stage: Stage, rule: AclEntry, options: str
) -> None:
    stage.cluster.acls = [rule, replace(rule, principal="User:admin")]
    plan = await stage.plan(DeleteAcls((rule,)))
    words = f"--allow-principal User:a --operation {rule.operation} {options}"
    assert plan.undo == f"ktui acl create {words}"
    assert plan.command == f"ktui acl delete {words} --confirm User:a"
    assert plan.kafka_command == f"kafka-acls.sh --bootstrap-server HOST:PORT --remove {words}"
    assert acls_from_options(words) == (rule,)


@pytest.mark.parametrize("verb", ["allow", "deny"])
async def test_acl_create_expands_several_principals_and_hosts_into_one_acl_per_pair(
    stage: Stage, verb: str
) -> None:
    principals = ("User:ann", "User:CN=bob,O=shop")
    hosts = ("10.0.0.1", "10.0.0.2")
    whom = [f"--{verb}-principal {one}" for one in principals] + [f"--{verb}-host {one}" for one in hosts]
    entries = acls_from_options(f"{' '.join(whom)} {whom[0]} --operation Read --topic orders")
    assert [(entry.principal, entry.host) for entry in entries] == [*product(principals, hosts)]
    plan = await stage.plan(CreateAcls(entries))
    assert acls_from_options(plan.command.removeprefix("ktui acl create ")) == entries
    assert all(option in " ".join(CREATE.kafka_command_args(CreateAcls(entries))) for option in whom)
    for undo, principal in zip(plan.undo.split("; "), principals, strict=True):
        undone = acls_from_options(
            undo.removeprefix("ktui acl delete ").removesuffix(f" --confirm {principal}")
        )
        assert undone == tuple(entry for entry in entries if entry.principal == principal)


def test_commands_generated_for_a_set_of_acls_parse_back_into_the_same_acls() -> None:
    entries = [READ, WRITE, replace(READ, principal="User:bob"), replace(READ, host="10.0.0.1")]
    named = [entry for words in acl_command_args(entries) for entry in acls_from_options(shlex.join(words))]
    assert sorted(named) == sorted(entries)


ON_TOPIC = "on Topic orders"
CONSUMER = {f"Read {ON_TOPIC}", f"Describe {ON_TOPIC}", "Read on Group billing"}
PRODUCER = {f"Write {ON_TOPIC}", f"Describe {ON_TOPIC}", f"Create {ON_TOPIC}"}
TRANSACTIONS = {"Write on TransactionalId tx", "Describe on TransactionalId tx"}


@pytest.mark.parametrize(
    ("options", "rules"),
    [
        ("--consumer --topic orders --group billing", CONSUMER),
        ("--producer --topic orders", PRODUCER),
        ("--producer --topic orders --transactional-id tx", PRODUCER | TRANSACTIONS),
        ("--producer --topic orders --idempotent", PRODUCER | {"IdempotentWrite on Cluster"}),
        (
            "--consumer --producer --topic orders --group billing --transactional-id tx",
            CONSUMER | PRODUCER | TRANSACTIONS,
        ),
        (
            "--producer --topic orders --resource-pattern-type prefixed --idempotent",
            {*(f"{rule}*" for rule in PRODUCER), "IdempotentWrite on Cluster"},
        ),
    ],
)
async def test_consumer_and_producer_options_create_the_same_acls_as_the_kafka_acls_tool(
    stage: Stage, options: str, rules: set[str]
) -> None:
    """`AclCommand.getResourceFilterToAcls`."""
    words = f"--allow-principal User:app {options}"
    entries = acls_from_options(words)
    assert sorted(entry.text for entry in entries) == sorted(f"Allow User:app {rule}" for rule in rules)
    plan = await stage.plan(CreateAcls(entries))
    assert plan.warnings == ()
    (undone,) = plan.undo.split("; ")
    assert {
        *acls_from_options(undone.removeprefix("ktui acl delete ").removesuffix(" --confirm User:app"))
    } == {*entries}
    assert {*acls_from_options(plan.command.removeprefix("ktui acl create "))} == {*entries}


@pytest.mark.parametrize(
    ("options", "why"),
    [
        ("--consumer --topic orders", "requires a group"),
        ("--producer", "require a topic"),
        ("--producer --topic orders --group billing", "does not need an ACL on Group billing"),
        (
            "--consumer --topic orders --group billing --transactional-id tx",
            "not need an ACL on TransactionalId tx",
        ),
        ("--consumer --topic orders --group billing --idempotent", "requires the producer role"),
        ("--producer --topic orders --operation Read", "cannot be combined with an operation"),
        ("--topic orders", "Specify an operation"),
        ("--operation Read", "Specify an operation"),
        ("--operation Read --topic orders --deny-host 10.0.0.1", "--allow-host with --allow-principal"),
        ("--operation Read --cluster --resource-pattern-type prefixed", "cannot use the prefixed"),
    ],
)
def test_invalid_acl_option_combinations_are_rejected(options: str, why: str) -> None:
    with pytest.raises(ConfigError, match=why):
        acls_from_options(f"--allow-principal User:app {options}")


def test_several_resource_and_operation_options_expand_into_one_acl_per_pair() -> None:
    words = "--deny-principal User:b --operation read --operation DESCRIBE --topic a --topic b --group g"
    text = " ".join(
        entry.text.removeprefix("Deny User:b ")
        for entry in acls_from_options(f"{words} --deny-host 10.0.0.1")
    )
    of_each = (
        f"{operation} on {thing} from 10.0.0.1"
        for thing in ("Topic a", "Topic b", "Group g")
        for operation in ("Read", "Describe")
    )
    assert text == " ".join(of_each)


async def test_acl_delete_with_the_consumer_option_succeeds_if_the_describe_acl_is_already_gone(
    stage: Stage,
) -> None:
    """Removing the producer role leaves a consumer without Describe, which Read implies."""
    words = "--allow-principal User:alice --consumer --topic orders --group billing"
    stage.cluster.acls = [READ, replace(READ, kind="Group", name="billing")]
    plan = await stage.plan(DeleteAcls(acls_from_options(words)))
    assert len(plan.facts) == 2
    assert plan.warnings[0] == "This ACL does not exist: Allow User:alice Describe on Topic orders."
    assert plan.command == f"ktui acl delete {words} --confirm User:alice"
    assert (await stage.operator.apply(plan, typed="User:alice")).message == "Deleted 2 ACLs."
    assert stage.cluster.acls == []


async def test_undo_command_combines_acls_that_differ_only_in_their_operation(stage: Stage) -> None:
    stage.cluster.acls = entries = [
        replace(READ, operation=word) for word in ("Read", "Write", "Create", "Delete")
    ]
    plan = await stage.plan(DeleteAcls(tuple(entries)))
    words = "--operation Read --operation Write --operation Create --operation Delete --topic orders"
    assert plan.undo == f"ktui acl create --allow-principal User:alice {words}"
    assert words in plan.command


async def test_trailing_spaces_in_a_principal_are_quoted_and_preserved(stage: Stage) -> None:
    rule = replace(READ, principal="User:trail ")
    stage.cluster.acls = [READ, rule]
    plan = await stage.plan(DeleteAcls((rule,)))
    assert plan.facts == ('- Allow "User:trail " Read on Topic orders',)
    assert "--allow-principal 'User:trail '" in plan.undo
    assert plan.kafka_command is None
    await stage.operator.apply(plan, typed="User:trail ")
    assert stage.cluster.acls == [READ]
    assert audit_lines(stage.paths)[0]["parameters"] == {
        "rules": ['Allow "User:trail " Read on Topic orders']
    }


async def test_deleting_an_acl_is_confirmed_with_its_principal(stage: Stage) -> None:
    plan = await stage.plan(DeleteAcls((READ,)))
    assert plan.confirmation.expected == "User:alice"
    outcome = await stage.operator.apply(plan, typed="User:alice")
    assert outcome.message == "Deleted 1 ACL."
    assert stage.cluster.acls == []
    assert "This ACL does not exist: Allow User:alice" in await stage.refused(DeleteAcls((READ,)))


async def test_deleting_acls_of_several_principals_requires_a_confirmation_phrase(stage: Stage) -> None:
    stage.cluster.acls = [READ, DENY_ALL]
    plan = await stage.plan(DeleteAcls((READ, DENY_ALL)))
    assert plan.confirmation.expected == "delete 2 ACLs"
    assert plan.confirmation.rejection_reason("delete 2 ACLs") is None
    assert plan.confirmation.rejection_reason("delete 2 rules") is not None
    assert "Deleting a Deny ACL restores any access that another ACL allows." in plan.warnings


async def test_acl_deletion_fails_if_someone_else_deleted_the_acl_after_planning(stage: Stage) -> None:
    plan = await stage.plan(DeleteAcls((READ,)))
    stage.cluster.acls = []
    with pytest.raises(RequestError, match="This ACL does not exist"):
        await stage.operator.apply(plan, typed="User:alice")
    assert stage.cluster.changes == []


EACH = pytest.mark.parametrize(
    ("change", "api"),
    [(CreateAcls((WRITE,)), ApiKey.CREATE_ACLS), (DeleteAcls((READ,)), ApiKey.DELETE_ACLS)],
    ids=["create", "delete"],
)


@EACH
async def test_acl_change_reports_a_missing_permission_or_authorizer(
    stage: Stage, change: Change, api: ApiKey
) -> None:
    stage.cluster.reject_next(api, 31)
    with pytest.raises(AuthorizationError, match="needs Alter on Cluster"):
        await stage.do(change)
    stage.cluster.reject_next(api, 54)
    with pytest.raises(RequestError, match="no authorizer is configured"):
        await stage.do(change)
    assert stage.cluster.acls == [READ]


@EACH
async def test_acl_change_succeeds_after_a_lost_response_if_the_cluster_applied_the_change(
    stage: Stage, change: Change, api: ApiKey
) -> None:
    stage.cluster.disconnects_after.add(api)
    outcome = await stage.do(change)
    assert (outcome.state, outcome.notes != ()) == (OutcomeState.DONE, True)


@EACH
async def test_acl_change_has_an_unknown_outcome_if_the_response_is_lost_and_the_acls_are_unchanged(
    stage: Stage, change: Change, api: ApiKey
) -> None:
    stage.cluster.disconnects_after.add(api)
    stage.cluster.takes_effect = False
    with pytest.raises(UnknownOutcomeError, match="unknown whether"):
        await stage.do(change)


@pytest.mark.parametrize(
    "bad",
    [
        (),
        (replace(READ, principal="alice"),),
        (replace(READ, name=""),),
        (replace(READ, kind="kind 9"),),
        (replace(READ, kind="Cluster", pattern="prefixed"),),
    ],
)
async def test_invalid_acls_are_rejected(stage: Stage, bad: tuple[AclEntry, ...]) -> None:
    with pytest.raises(ConfigError):
        await stage.plan(CreateAcls(bad))
