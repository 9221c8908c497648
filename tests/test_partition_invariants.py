"""The invariants of the network partition tests notice wrong claims, and excuse only what ktui cannot know."""

from dataclasses import replace

import pytest

from tests.support.network.firewall import Block
from tests.support.partitions.claims import HealthClaim
from tests.support.partitions.combinations import SHAPES, Combination
from tests.support.partitions.faults import KTUI, Cut, Faults
from tests.support.partitions.invariants import Evidence, check_health, check_read, check_stops, suspects
from tests.support.partitions.probes import ACKNOWLEDGED, Leadership, View
from tests.support.partitions.truth import BROKERS, Placement, Truth

ORDERS = ("orders", 0)
QUORUM = ("zookeeper-1", "zookeeper-2", "zookeeper-3")
PEERS = ("broker-2", "broker-3")
NAMES = {str(each): f"broker-{each}" for each in BROKERS}
OLD = View(frozenset(BROKERS), {ORDERS: Leadership(0, 1, frozenset(BROKERS))})
NEW = View(frozenset({2, 3}), {ORDERS: Leadership(1, 2, frozenset({2, 3}))})
STALE = Truth(
    faults=Faults((Cut("broker-1", QUORUM),)),
    placements={ORDERS: Placement(BROKERS, 2)},
    is_kraft=False,
    quorum=QUORUM,
    quorum_leader=QUORUM[0],
    in_quorum=frozenset(QUORUM),
    controller="broker-2",
    views={1: OLD, 2: NEW, 3: NEW},
    current=NEW,
    writes={ORDERS: ACKNOWLEDGED},
)
RIGHT = HealthClaim(frozenset({"broker-cut-off:1"}), passes=False)


def kinds(violations):
    return [violation.partition(":")[0] for violation in violations]


@pytest.mark.parametrize(
    ("claim", "expected"),
    [
        (RIGHT, []),
        (HealthClaim(), ["healthy"]),
        (HealthClaim(passes=False), ["unknown"]),
        (replace(RIGHT, offline=frozenset({ORDERS}), offline_count=1), ["offline"]),
        (replace(RIGHT, causes=RIGHT.causes | {"broker-catching-up:2"}), ["blame"]),
        (replace(RIGHT, causes=frozenset({"zookeeper-unreachable"})), ["blame"]),
        (replace(RIGHT, is_frozen=True), ["blame"]),
    ],
)
def test_wrong_health_claim_is_a_violation(claim, expected):
    assert kinds(check_health(Evidence(STALE), claim, NAMES)) == expected


@pytest.mark.parametrize(("answer", "expected"), [("no", []), ("yes", ["safe"]), ("unknown", ["unknown"])])
def test_broker_at_min_isr_must_be_called_unsafe_to_stop(answer, expected):
    answers = {"broker-1": "yes", "broker-2": answer, "broker-3": "no"}
    assert kinds(check_stops(Evidence(STALE), answers)) == expected


@pytest.mark.parametrize(
    ("unreachable", "has_zookeeper", "is_excused"),
    [(PEERS, False, True), (PEERS, True, False), (PEERS[:1], False, False)],
)
def test_stale_claims_are_excused_only_if_no_reachable_node_knows_better(
    unreachable, has_zookeeper, is_excused
):
    evidence = Evidence(
        replace(STALE, faults=Faults((*STALE.faults.cuts, Cut(KTUI, unreachable)))), has_zookeeper
    )
    found = [
        *check_health(evidence, HealthClaim(), NAMES),
        *check_read(evidence, {ORDERS: 20}, is_complete=True),
    ]
    assert kinds(found) == ([] if is_excused else ["healthy", "complete"])


@pytest.mark.parametrize(
    ("others", "expected"), [(PEERS, {"broker-1"}), (PEERS[:1], {"broker-1", "broker-2"})]
)
def test_suspects_are_the_fewest_nodes_that_explain_the_links(others, expected):
    assert suspects(replace(STALE, current=OLD, faults=Faults((Cut("broker-1", others),)))) == expected


@pytest.mark.parametrize("seed", range(3))
def test_two_turns_cover_each_shape_with_both_blocks_and_both_sources(seed):
    for shape in range(len(SHAPES)):
        turns = [Combination(seed, shape), Combination(seed, shape + len(SHAPES))]
        assert {each.faults(STALE).cuts[0].block for each in turns} == set(Block)
        assert {each.uses_direct_source for each in turns} == {False, True}
