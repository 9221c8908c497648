"""The clients that a problem affects."""

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot
from ktui.adapters.groups.model import LagStatus
from ktui.adapters.problems.model import (
    NO_EFFECT,
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
)
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.lists.impact import NO_IMPACT, ImpactScanner
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.views.groups.topic_consumers import ConsumerIndexer
from ktui.tui.views.problems.affected_clients import KnownClients, affected_client_lines
from ktui.widgets.text.cells import plain
from tests.tui.builders import kraft, partition, small, topic, without_broker_2
from tests.tui.group_builders import detail, listed, part, view

STUCK = part(2, 55, 2_648, topic="payments", status=LagStatus.STALLED)
HEALTHY = part(0, 60, 60, status=LagStatus.OK)
DETAILS = {one.name: one for one in (detail("billing", HEALTHY), detail("reports", STUCK, HEALTHY))}
GROUPS = view(*map(listed, DETAILS), details=DETAILS)
SINK = Connector("to-warehouse", "sink", "FAILED", "w", class_name="JdbcSink", topics=("orders",), trace="x")
CONNECTORS = ConnectorsSnapshot((SINK,))


def affected_lines(
    about: ProblemSubject,
    kind: ProblemKind = ProblemKind.BROKER_MISSING,
    effect: ProblemImpact = NO_EFFECT,
    snapshot: ClusterSnapshot | None = None,
) -> list[str]:
    readers = run_steps_sync(ConsumerIndexer().update(GROUPS, ProblemsSnapshot(), CONNECTORS))
    damage = NO_IMPACT
    if about.broker is not None:
        damage = run_steps_sync(
            ImpactScanner(about.broker).find(without_broker_2(snapshot or small()).topics)
        )
    problem = Problem(kind, about, Severity.RED, impact=effect)
    return [
        plain(line)
        for line in affected_client_lines(problem, damage, KnownClients(readers, GROUPS, CONNECTORS))
    ]


def test_problem_that_blocks_writes_names_the_affected_producers_and_consumer_groups() -> None:
    result = affected_lines(
        ProblemSubject(topic="orders"), ProblemKind.PARTITIONS_OFFLINE, ProblemImpact(offline=1)
    )
    assert result == ["Affects  its producers (consumed by billing and reports)"]
    result = affected_lines(
        ProblemSubject(topic="clicks"), ProblemKind.UNDER_MIN_ISR, ProblemImpact(refuse_writes=1)
    )
    assert result == ["Affects  its producers (no consumer groups)"]


def test_internal_topic_outage_is_reported_as_affecting_offset_commits_and_transactions() -> None:
    own = [
        topic(f"__{name}", [partition(0, [2])], is_internal=True)
        for name in ("consumer_offsets", "transaction_state")
    ]
    snapshot = kraft([*own, topic("clicks", [partition(0, [2, 3, 1])])])
    (result,) = affected_lines(ProblemSubject(broker=2), snapshot=snapshot)
    assert result == "Affects  offset commits and transactions"
    result = affected_lines(
        ProblemSubject(topic="__consumer_offsets"), ProblemKind.UNDER_MIN_ISR, ProblemImpact(refuse_writes=1)
    )
    assert result == ["Affects  offset commits"]
    (result,) = affected_lines(
        ProblemSubject(broker=2), snapshot=kraft([own[0], topic("orders", [partition(0, [2])])])
    )
    assert result == "Affects  offset commits, and producers to orders (consumed by billing and reports)"


def test_broker_outage_details_name_the_affected_topics_and_their_consumer_groups() -> None:
    (result,) = affected_lines(ProblemSubject(broker=2))
    assert result.startswith("Affects  producers to ")
    assert "orders" in result
    assert result.endswith("(consumed by billing and reports)")


def test_hung_broker_affects_more_than_the_clients_of_its_offline_topics() -> None:
    topics = without_broker_2(kraft([topic("scratch", [partition(0, [2])])])).topics
    problem = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=2), Severity.RED)
    damage = run_steps_sync(ImpactScanner(2).find(topics))

    (result,) = map(plain, affected_client_lines(problem, damage, KnownClients(), is_hung=True))

    assert "producers to scratch" in result
    assert "waiting for broker 2" in result


def test_topic_at_min_isr_puts_its_clients_at_risk() -> None:
    (result,) = affected_lines(
        ProblemSubject(topic="orders"), ProblemKind.UNDER_REPLICATED, ProblemImpact(one_from_refusing=1)
    )
    assert result.startswith("At risk  one more failure would block its producers (consumed by")


def test_problem_details_show_the_partition_and_offset_where_a_group_is_stuck() -> None:
    (result,) = affected_lines(ProblemSubject(group="reports"), ProblemKind.GROUP_STUCK)
    assert result.startswith("At  payments-2 offset 55, lag 2,593")
    assert affected_lines(ProblemSubject(group="unknown"), ProblemKind.GROUP_STUCK) == []


def test_problem_details_name_the_topics_that_a_failed_sink_connector_consumes() -> None:
    (result,) = affected_lines(ProblemSubject(connector="to-warehouse"), ProblemKind.CONNECTOR_FAILED)
    assert result == "Affects  JdbcSink is delivering no records from orders"
