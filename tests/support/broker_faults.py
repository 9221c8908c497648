"""Snapshots of a three-broker KRaft cluster in which one node has a fault."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from itertools import permutations
from typing import Final

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, QuorumReplica
from ktui.adapters.cluster.topics import Topic, TopicSettings
from ktui.adapters.problems.tracker import ProblemsSnapshot
from tests.tui.builders import broker, kraft, partition, quorum, topic

OLD_DISK: Final = "7kYVF1ThQ8KmkJ52hTLrLg"
NEW_DISK: Final = "LFKFJteGTOevPXk8sQRftg"


def replica(node: int, directory_id: str | None = None, *, age_s: float = 0.2) -> QuorumReplica:
    """Return a quorum replica that last fetched, and was last caught up, `age_s` ago."""
    return QuorumReplica(node, 5_000, 0, age_s, None, directory_id or f"disk-{node}", age_s)


def with_isr(name: str, isr: Sequence[int] = (1, 2, 3), *, min_isr: int = 2) -> Topic:
    return topic(name, [partition(0, (1, 2, 3), isr)], settings=TopicSettings(min_isr=min_isr))


def cluster(
    *topics: Topic,
    states: Mapping[int, BrokerState] | None = None,
    replicas: Sequence[QuorumReplica] = (),
    voters: Sequence[QuorumReplica] = (),
    **fields: object,
) -> ClusterSnapshot:
    """Return a snapshot. `replicas` and `voters` take the place of the observers and voters with their IDs."""

    def merged(given: Sequence[QuorumReplica], nodes: Sequence[int]) -> tuple[QuorumReplica, ...]:
        others = (replica(node) for node in nodes if all(each.id != node for each in given))
        return tuple(sorted((*given, *others), key=lambda each: each.id))

    states = states or {}
    brokers = tuple(broker(node, states.get(node, BrokerState.UP)) for node in (1, 2, 3))
    running = [node for node in (1, 2, 3) if node not in states]
    led = replace(quorum(), voters=merged(voters, (101, 102, 103)), observers=merged(replicas, running))
    return kraft(topics, **{"brokers": brokers, "quorum": led, **fields})


def replaced_voter() -> ClusterSnapshot:
    """Return a cluster whose controller 103 has returned with an empty disk."""
    voter = replace(replica(103, OLD_DISK, age_s=90), endpoint="10.0.1.103:9093")
    return cluster(with_isr("orders"), voters=[voter], replicas=[replica(103, NEW_DISK)])


def counted(problems: ProblemsSnapshot) -> list[str]:
    return [f"{problem.severity} {problem.key}" for problem in problems.counted_problems]


def network(
    is_broken: Callable[[int, int], bool],
    *,
    size: int = 3,
    topics: int = 2,
    restarted: Sequence[int] = (),
    **fields: object,
) -> ClusterSnapshot:
    """Return a cluster with every placement of three replicas. A restarted broker leads and follows nothing."""
    ids = range(1, size + 1)
    rows = []
    for index, replicas in enumerate(permutations(ids, 3)):
        leader, *followers = (each for each in replicas if each not in restarted)
        isr = (leader, *(each for each in followers if not is_broken(leader, each)))
        rows.append(partition(index, replicas, isr, leader=leader))
    made = (topic(f"t{number}", rows, settings=TopicSettings(min_isr=2)) for number in range(topics))
    return cluster(*made, brokers=tuple(map(broker, ids)), **fields)
