"""ACL hosts. The expected matches are those of `CidrUtils.isInRange` in Kafka 4.4.0."""

import pytest

from ktui.adapters.acls.evaluate import AccessDecision, evaluate_access
from ktui.adapters.acls.hosts import cluster_supports_cidr, host_matches
from ktui.adapters.acls.model import Permission, ResourceKind
from ktui.adapters.changes.acls.ineffective_acls import ineffective_acl_warnings
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, Mode
from ktui.tui.cli.acls.reading import verdict_document
from tests.adapters.acls.sample_acls import ALICE, make_acl

READ = AclOperation.READ


@pytest.mark.parametrize(
    ("acl_host", "client", "matches"),
    [
        ("127.0.0.9/8", "127.0.0.1", True),
        ("0.0.0.0/0", "200.0.0.1", True),
        ("10.0.0.0/8", "10.0.0.0", True),
        ("10.0.0.0/8", "10.255.255.255", True),
        ("10.0.0.0/8", "11.0.0.0", False),
        ("10.0.0.1/32", "10.0.0.1", True),
        ("010.0.0.0/08", "10.0.0.1", True),
        ("10.0.0.0/255.0.0.0", "10.0.0.1", False),
        ("10.0.0.0/33", "10.0.0.1", False),
        ("::/0", "10.0.0.1", False),
        ("0.0.0.0/0", "::1", False),
        ("::/0", "::1", True),
        ("[::1]/128", "::1", True),
        ("::ffff:10.0.0.0/104", "10.0.0.1", False),
        ("2001:DB8::5/32", "2001:db8::1", True),
        ("fe80::/10", "fe80::1%2", True),
        ("10.0.0.0/8", "::ffff:10.0.0.1", True),
        ("2001:db8:0:0:0:0:0:1", "2001:db8::1", True),
        ("2001:db8::1", "2001:db8::1", False),
        ("10.0.0.0/8", "app.example", None),
    ],
)
def test_cidr_ranges_in_acls_match_the_same_client_addresses_as_in_kafka_4_4(
    acl_host: str, client: str, matches: bool | None
) -> None:
    assert host_matches(acl_host, client, has_cidr=True) is matches


@pytest.mark.parametrize(
    ("allow", "deny", "has_cidr", "decision", "allowed"),
    [
        ("10.0.0.0/8", "11.0.0.0/8", True, AccessDecision.ALLOWED, True),
        ("10.0.0.0/8", "11.0.0.0/8", False, AccessDecision.NOT_ALLOWED, False),
        ("10.0.0.0/8", "11.0.0.0/8", None, AccessDecision.UNKNOWN, None),
        ("*", "10.0.0.0/8", True, AccessDecision.DENIED, False),
        ("*", "10.0.0.0/8", False, AccessDecision.ALLOWED, True),
        ("*", "10.0.0.0/8", None, AccessDecision.UNKNOWN, None),
        ("*", "11.0.0.0/8", None, AccessDecision.ALLOWED, True),
        ("10.0.0.0/8", "10.0.0.1", None, AccessDecision.DENIED, False),
        ("11.0.0.1", "10.0.0.0/8", None, AccessDecision.NOT_ALLOWED, False),
    ],
)
def test_access_is_unknown_if_it_depends_on_a_cidr_acl_and_broker_cidr_support_is_unknown(
    allow: str, deny: str, has_cidr: bool | None, decision: AccessDecision, allowed: bool | None
) -> None:
    acls = [make_acl(READ, host=allow), make_acl(READ, host=deny, permission=Permission.DENY)]
    verdict = evaluate_access(
        acls, ALICE, READ, ResourceKind.TOPIC, "orders", host="10.0.0.1", has_cidr=has_cidr
    )
    assert (verdict.answer, verdict_document(READ, verdict)["allowed"]) == (decision, allowed)
    assert ("10.0.0.0/8" in verdict.explanation and "4.4" in verdict.explanation) is (allowed is None)


@pytest.mark.parametrize("has_cidr", [True, False])
def test_access_check_mentions_a_deny_acl_for_a_cidr_range_only_if_brokers_support_cidr(
    has_cidr: bool,
) -> None:
    acls = [make_acl(READ), make_acl(READ, host="10.0.0.0/8", permission=Permission.DENY)]
    assert (
        bool(evaluate_access(acls, ALICE, READ, ResourceKind.TOPIC, "orders", has_cidr=has_cidr).elsewhere)
        is has_cidr
    )


@pytest.mark.parametrize(
    ("mode", "metadata_version", "releases", "expected"),
    [
        (Mode.KRAFT, "4.4-IV1", (None, None), True),
        (Mode.KRAFT, "4.1-IV1", ("4.4", "newer than 4.4"), True),
        (Mode.KRAFT, "level 40", ("newer than 4.4",), True),
        (Mode.KRAFT, "4.1-IV1", ("4.1", "4.3"), False),
        (Mode.KRAFT, "4.1-IV1", ("4.1", "4.4"), None),
        (Mode.KRAFT, "4.1-IV1", ("4.1", None), None),
        (Mode.UNKNOWN, None, (), None),
        (Mode.ZOOKEEPER, None, (None,), False),
    ],
)
def test_cidr_support_is_inferred_from_the_metadata_version_and_broker_releases(
    mode: Mode, metadata_version: str | None, releases: tuple[str | None, ...], expected: bool | None
) -> None:
    brokers = tuple(
        Broker(number, "host", 9092, None, BrokerState.UP, version=release)
        for number, release in enumerate(releases)
    )
    snapshot = ClusterSnapshot(mode=mode, metadata_version=metadata_version, brokers=brokers)
    assert cluster_supports_cidr(snapshot) is expected


@pytest.mark.parametrize("mode", [Mode.KRAFT, Mode.ZOOKEEPER, Mode.UNKNOWN])
def test_cidr_acl_support_is_unknown_on_a_kafka_compatible_server(mode: Mode) -> None:
    broker = Broker(1, "h", 9092, None, BrokerState.UP, version=KAFKA_COMPATIBLE)
    snapshot = ClusterSnapshot(mode=mode, metadata_version="4.4-IV2", brokers=(broker,))
    assert cluster_supports_cidr(snapshot) is None


def test_warning_says_that_a_cidr_acl_matches_no_client_if_brokers_lack_cidr_support() -> None:
    for host in ("10.0.0.0/8", "2001:db8::/32", "2001:db8:0:0:0:0:0:1", "10.0.0.1"):
        assert not list(ineffective_acl_warnings(make_acl(READ, host=host), has_cidr=True))
    (warning,) = ineffective_acl_warnings(make_acl(READ, host="10.0.0.0/8"), has_cidr=False)
    assert warning.startswith("10.0.0.0/8 matches no client")
