"""Explains why a suggested reassignment cannot work, using the conditions of the planner."""

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.partitions.brokers import can_receive, is_measured
from ktui.adapters.partitions.preconditions import can_reach_factor, missing_racks, polled_brokers
from ktui.adapters.problems.model import Problem, SuggestedAction


def placement_obstacle(snapshot: ClusterSnapshot, problem: Problem) -> str | None:
    """Return why the reassignment or balance that a problem suggests would be refused, or None if it may work."""
    if problem.next is SuggestedAction.FREE_SPACE:
        reason = _why_not_balance(snapshot, problem.subject.broker)
        return reason and f"{reason}, so enlarge the disk or lower the retention"
    factor = problem.replication_factor
    topic = snapshot.topics.get(problem.subject.topic or "")
    if not can_reach_factor(polled_brokers(snapshot), factor, topic):
        return f"fewer than {factor} brokers can take replicas now"
    return None


def _why_not_balance(snapshot: ClusterSnapshot, full: int | None) -> str | None:
    """Return why a balance cannot relieve a broker's disk, or None if it may."""
    brokers = polled_brokers(snapshot)
    if not any(is_measured(broker) for broker in brokers if broker.id == full):
        return "a balance skips a broker that is down"
    if not any(can_receive(broker) for broker in brokers if broker.id != full):
        return "no other broker can take replicas"
    if missing_racks(brokers):
        return "a balance needs broker.rack on all brokers or on none"
    return None
