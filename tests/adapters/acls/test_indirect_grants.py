import pytest

from ktui.adapters.acls.evaluate import AccessDecision, AccessVerdict, evaluate_access
from ktui.adapters.acls.indirect_grants import IndirectGrants, indirect_grants
from ktui.adapters.acls.model import CLUSTER_NAME, AclEntry, AclPatternType, Permission, ResourceKind
from ktui.adapters.changes.acls.ineffective_acls import ineffective_acl_warnings
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, Mode
from ktui.tui.views.acls.rows import topic_rows
from tests.adapters.acls.sample_acls import ALICE, BOB, make_acl

ALLOWED = AccessDecision.ALLOWED
DENIED = AccessDecision.DENIED
UNKNOWN = AccessDecision.UNKNOWN
KRAFT = IndirectGrants(True, True)
ZOOKEEPER = IndirectGrants(False, True)
DENY_TOPIC = make_acl("All", permission=Permission.DENY)


def on_cluster(operation: str, **changes: str) -> AclEntry:
    return make_acl(operation, kind=ResourceKind.CLUSTER, name=CLUSTER_NAME, **changes)


def check(operation: str, *acls: AclEntry, grants: IndirectGrants = KRAFT) -> AccessVerdict:
    return evaluate_access(acls, ALICE, AclOperation(operation), ResourceKind.TOPIC, "orders", grants=grants)


@pytest.mark.parametrize(
    ("grants", "deletion"), [(KRAFT, ALLOWED), (ZOOKEEPER, DENIED), (IndirectGrants(), UNKNOWN)]
)
def test_all_on_cluster_overrides_a_topic_deny_only_for_creation_and_kraft_deletion(
    grants: IndirectGrants, deletion: AccessDecision
) -> None:
    verdicts = [
        check(operation, DENY_TOPIC, on_cluster("All"), grants=grants)
        for operation in ("Create", "Delete", "Read", "Describe", "Alter")
    ]
    assert [verdict.answer for verdict in verdicts] == [ALLOWED, deletion, DENIED, DENIED, DENIED]
    assert verdicts[0].decided_by == (on_cluster("All"),)


@pytest.mark.parametrize(
    "acls",
    [
        [],
        [on_cluster("Alter")],
        [on_cluster("All", principal=BOB)],
        [on_cluster("All"), on_cluster("Delete", permission=Permission.DENY)],
    ],
)
def test_topic_deny_stands_without_delete_on_cluster(acls: list[AclEntry]) -> None:
    verdict = check("Delete", DENY_TOPIC, *acls)
    assert (verdict.answer, verdict.decided_by, verdict.elsewhere) == (DENIED, (DENY_TOPIC,), ())


def test_deny_on_cluster_does_not_override_a_topic_allow() -> None:
    assert (
        check("Delete", make_acl("Delete"), on_cluster("All", permission=Permission.DENY)).answer is ALLOWED
    )


def test_host_exceptions_take_both_resources_into_account() -> None:
    one_host = on_cluster("Create", host="10.0.0.1")
    assert check("Create", DENY_TOPIC, one_host).elsewhere == (one_host,)
    denied_host = make_acl("Create", permission=Permission.DENY, host="10.0.0.1")
    assert check("Create", make_acl("Create"), denied_host, on_cluster("Create")).elsewhere == ()


@pytest.mark.parametrize(
    ("acls", "applies", "expected"),
    [
        ([make_acl("Write")], True, ALLOWED),
        ([make_acl("Write")], False, DENIED),
        ([make_acl("Write")], None, UNKNOWN),
        ([make_acl("Read")], True, DENIED),
        ([make_acl("Write"), DENY_TOPIC], True, DENIED),
        ([make_acl("Write", pattern=AclPatternType.PREFIXED), DENY_TOPIC], True, ALLOWED),
    ],
)
def test_write_on_any_topic_allows_idempotent_writes(
    acls: list[AclEntry], applies: bool | None, expected: AccessDecision
) -> None:
    entries = [*acls, on_cluster("IdempotentWrite", permission=Permission.DENY)]
    grants = IndirectGrants(idempotent_write=applies)
    verdict = evaluate_access(
        entries, ALICE, AclOperation.IDEMPOTENT_WRITE, ResourceKind.CLUSTER, grants=grants
    )
    assert verdict.answer is expected


@pytest.mark.parametrize(
    ("mode", "release", "expected"),
    [
        (Mode.KRAFT, "4.4", KRAFT),
        (Mode.ZOOKEEPER, "2.8", ZOOKEEPER),
        (Mode.ZOOKEEPER, "2.7", IndirectGrants(False, False)),
        (Mode.MIGRATING, "3.9", IndirectGrants(None, True)),
        (Mode.KRAFT, KAFKA_COMPATIBLE, IndirectGrants()),
    ],
)
def test_grants_follow_the_mode_and_release(mode: Mode, release: str, expected: IndirectGrants) -> None:
    broker = Broker(1, "localhost", 9092, None, state=BrokerState.UP, version=release)
    assert indirect_grants(ClusterSnapshot(mode=mode, brokers=(broker,))) == expected


def test_access_tab_lists_a_principal_that_has_only_a_cluster_acl() -> None:
    acls = [on_cluster("Delete"), on_cluster("Describe", principal=BOB)]
    (row,) = topic_rows(acls, "orders", lambda _: True, grants=KRAFT)
    assert (row.key, "".join(cell.text for cell in row.cells[1:])) == (ALICE, "????✓???")


def test_denying_delete_on_cluster_is_not_reported_as_ineffective() -> None:
    assert not list(ineffective_acl_warnings(on_cluster("Delete", permission=Permission.DENY)))
