from itertools import product

import pytest

from ktui.adapters.acls.evaluate import (
    IMPLIED_BY,
    OPERATIONS,
    AccessDecision,
    evaluate_access,
    evaluate_all_operations,
)
from ktui.adapters.acls.model import ALL_OPERATIONS, AclEntry, AclPatternType, Permission, ResourceKind
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.tui.text.access import access_label
from tests.adapters.acls.sample_acls import ALICE, ALL_USERS, BOB, make_acl


def decision(
    entries: list[AclEntry], operation: AclOperation, topic: str = "orders", **given: str
) -> AccessDecision:
    return evaluate_access(
        entries, given.pop("principal", ALICE), operation, ResourceKind.TOPIC, topic, **given
    ).answer  # type: ignore[arg-type]


def test_access_check_reports_that_no_acl_applies_if_all_acls_are_for_other_resources() -> None:
    assert decision([], AclOperation.READ) is AccessDecision.NO_RULE
    assert decision([make_acl(AclOperation.READ, name="other")], AclOperation.READ) is AccessDecision.NO_RULE
    assert (
        decision([make_acl(AclOperation.READ, kind=ResourceKind.GROUP)], AclOperation.READ)
        is AccessDecision.NO_RULE
    )


def test_access_is_not_allowed_if_the_only_acl_is_for_another_principal_or_operation() -> None:
    assert (
        decision([make_acl(AclOperation.READ, principal=BOB)], AclOperation.READ)
        is AccessDecision.NOT_ALLOWED
    )
    assert decision([make_acl(AclOperation.WRITE)], AclOperation.READ) is AccessDecision.NOT_ALLOWED


@pytest.mark.parametrize(
    "entry",
    [
        make_acl(AclOperation.READ),
        make_acl(ALL_OPERATIONS),
        make_acl(AclOperation.READ, principal=ALL_USERS),
        make_acl(AclOperation.READ, name="*"),
        make_acl(AclOperation.READ, name="ord", pattern=AclPatternType.PREFIXED),
        make_acl(AclOperation.READ, name="orders", pattern=AclPatternType.PREFIXED),
    ],
)
def test_literal_prefixed_and_wildcard_acls_allow_access(entry: AclEntry) -> None:
    verdict = evaluate_access([entry], ALICE, AclOperation.READ, ResourceKind.TOPIC, "orders")
    assert (verdict.answer, verdict.decided_by) == (AccessDecision.ALLOWED, (entry,))
    assert entry.text in verdict.explanation


def test_prefixed_acls_do_not_expand_wildcards_and_literal_acls_do_not_match_by_prefix() -> None:
    assert (
        decision([make_acl(AclOperation.READ, name="*", pattern=AclPatternType.PREFIXED)], AclOperation.READ)
        is AccessDecision.NO_RULE
    )
    assert decision([make_acl(AclOperation.READ, name="ord")], AclOperation.READ) is AccessDecision.NO_RULE


def test_a_deny_acl_overrides_every_allow_acl() -> None:
    denial = make_acl(
        ALL_OPERATIONS,
        permission=Permission.DENY,
        principal=ALL_USERS,
        name="ord",
        pattern=AclPatternType.PREFIXED,
    )
    verdict = evaluate_access(
        [make_acl(ALL_OPERATIONS), denial], ALICE, AclOperation.READ, ResourceKind.TOPIC, "orders"
    )
    assert (verdict.answer, verdict.decided_by) == (AccessDecision.DENIED, (denial,))


@pytest.mark.parametrize(("implied", "by"), [(i, by) for i, many in IMPLIED_BY.items() for by in many])
def test_allow_acls_cover_implied_operations_such_as_describe_but_deny_acls_do_not(
    implied: AclOperation, by: AclOperation
) -> None:
    assert decision([make_acl(by)], implied) is AccessDecision.ALLOWED
    assert decision([make_acl(implied)], by) is AccessDecision.NOT_ALLOWED
    denied = [make_acl(ALL_OPERATIONS), make_acl(by, permission=Permission.DENY)]
    assert decision(denied, implied) is AccessDecision.ALLOWED
    assert decision(denied, by) is AccessDecision.DENIED


def test_a_host_specific_acl_applies_only_to_that_host() -> None:
    here = make_acl(AclOperation.READ, host="10.0.0.1")
    assert decision([here], AclOperation.READ, host="10.0.0.1") is AccessDecision.ALLOWED
    assert decision([here], AclOperation.READ, host="10.0.0.2") is AccessDecision.NOT_ALLOWED
    verdict = evaluate_access([here], ALICE, AclOperation.READ, ResourceKind.TOPIC, "orders")
    assert (verdict.answer, verdict.elsewhere) == (AccessDecision.NOT_ALLOWED, (here,))
    denied = make_acl(AclOperation.READ, host="10.0.0.1", permission=Permission.DENY)
    verdict = evaluate_access(
        [make_acl(ALL_OPERATIONS), denied], ALICE, AclOperation.READ, ResourceKind.TOPIC, "orders"
    )
    assert (verdict.answer, verdict.elsewhere) == (AccessDecision.ALLOWED, (denied,))
    assert "The result differs for some hosts" in verdict.explanation
    assert access_label(verdict) == "allowed, except for some hosts"


def test_access_check_returns_a_result_for_every_operation_of_the_resource_type() -> None:
    for kind in ResourceKind:
        assert list(evaluate_all_operations([], ALICE, kind, "x")) == list(OPERATIONS[kind])


def reference_decision(entries: list[AclEntry], operation: AclOperation) -> AccessDecision:
    """Evaluate the ACLs with a plain loop, as a reference implementation."""
    about = False
    allowed = False
    for entry in entries:
        is_named = entry.name == "orders" or (entry.pattern == "literal" and entry.name == "*")
        is_prefix = entry.pattern == "prefixed" and "orders"[: len(entry.name)] == entry.name
        if entry.kind != "Topic" or not (is_prefix if entry.pattern == "prefixed" else is_named):
            continue
        about = True
        if entry.principal not in (ALICE, ALL_USERS):
            continue
        if entry.permission == "Deny" and entry.operation in ("All", operation.value):
            return AccessDecision.DENIED
        if entry.permission == "Allow":
            implied = {"Describe": "Read Write Delete Alter", "DescribeConfigs": "AlterConfigs"}
            words = implied.get(operation.value, "").split()
            allowed = allowed or entry.operation in ("All", operation.value, *words)
    return (
        (AccessDecision.ALLOWED if allowed else AccessDecision.NOT_ALLOWED)
        if about
        else AccessDecision.NO_RULE
    )


def test_access_check_agrees_with_a_reference_authorizer_on_pairs_of_acls() -> None:
    shapes = product(
        (ALICE, BOB, ALL_USERS),
        ("orders", "ord", "*", "other"),
        AclPatternType,
        (ALL_OPERATIONS, AclOperation.READ, AclOperation.DESCRIBE, AclOperation.ALTER_CONFIGS),
        Permission,
    )
    every = [
        make_acl(op, principal=who, name=name, pattern=pattern, permission=permission)
        for who, name, pattern, op, permission in shapes
    ]
    for number, first in enumerate(every):
        pair = [first, every[(number * 37 + 11) % len(every)]]
        for operation in OPERATIONS[ResourceKind.TOPIC]:
            assert decision(pair, operation) is reference_decision(pair, operation), (pair, operation)


@pytest.mark.parametrize("host", ["app.example", "10.0.0.1:555", "/10.0.0.1", "10.0.0.0/8", "*"])
def test_access_is_unknown_if_an_address_is_denied_and_the_host_is_not_an_address(host: str) -> None:
    allowed = make_acl(AclOperation.READ)
    denied = make_acl(AclOperation.READ, host="10.0.0.1", permission=Permission.DENY)
    assert decision([allowed, denied], AclOperation.READ, host=host) is AccessDecision.UNKNOWN
    assert decision([allowed], AclOperation.READ, host=host) is AccessDecision.ALLOWED
