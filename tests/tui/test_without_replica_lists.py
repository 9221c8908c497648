"""Servers such as Event Hubs return a leader for each partition, but no replicas and no ISR."""

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.tui.cells.partition_cells import isr_cell
from ktui.tui.cli.status.json import partition_counts
from ktui.tui.problems.all_clear import no_problems_message
from ktui.tui.text.labels import topic_health_text
from tests.tui.builders import NOW, kraft, partition, topic


def snapshot() -> ClusterSnapshot:
    return kraft([topic("orders", [partition(index, (), leader=1) for index in range(3)])])


def test_leaders_per_broker_are_counted_even_if_metadata_has_no_replica_lists() -> None:
    assert {broker: share.leaders for broker, share in snapshot().shares.items()} == {1: 3}


def test_isr_is_shown_as_unknown_if_metadata_has_no_replica_lists() -> None:
    assert "in sync" not in no_problems_message(snapshot())
    assert topic_health_text(snapshot().topics.health).text == "ISR unknown"
    assert isr_cell(partition(0, (), leader=1)).text == "?"


def test_health_check_lists_replicas_as_unknown_if_metadata_has_no_replica_lists() -> None:
    assert "replicas" in ProblemDetector().check(snapshot(), now=NOW).not_known


def test_under_replicated_and_min_isr_counts_are_unknown_if_metadata_has_no_replica_lists() -> None:
    unknown = {name for name, count in partition_counts(snapshot()).items() if count is None}
    assert unknown == {"under_min_isr", "at_min_isr", "under_replicated", "not_preferred_leader", "stalled"}
