"""Random topics, and the rows that they must decode to."""

import random
import uuid
from typing import Any

from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED, Partition
from tests.adapters.client.requests.metadata.responses import P, T


def random_topics(rng: random.Random, count: int) -> list[T]:
    """Generate topics of all sizes: uniform and mixed, sorted and unsorted, healthy and unhealthy."""
    topics = []
    for number in range(count):
        size = rng.choice((0, 1, 2, 3, 7, 40))
        factor = rng.choice((0, 1, 3, 5))
        is_mixed = rng.random() < 0.4
        is_sorted = rng.random() < 0.5
        parts = []
        for index in range(size):
            replicas = tuple(rng.sample(range(9), factor))
            isr = replicas[: rng.randint(0, factor)] if is_mixed else replicas
            error = rng.choice((0, 0, 0, 5, 9, 72)) if is_mixed else 0
            leader = -1 if error in (5, 72) else rng.choice((*isr, 4))
            offline = tuple(set(replicas) - set(isr))[: rng.randint(0, 2)]
            parts.append(P(index, leader, rng.randrange(99), replicas, isr, offline, error))
        if not is_sorted:
            rng.shuffle(parts)
        name = f"topic-{number}" if rng.random() < 0.9 else f"topic-{number}-" + "x" * 130
        topics.append(T(name, tuple(parts), id=uuid.UUID(int=number + 1), is_internal=rng.random() < 0.1))
    return topics


def expected_rows(version: int, kio_topic: Any) -> list[Partition]:
    """Return the expected rows, based on kio's decoding of the same bytes."""
    rows = []
    for part in kio_topic.partitions:
        leader = part.leader_id
        if leader == NO_LEADER and int(part.error_code) not in (0, 5):
            leader = NOT_LOADED
        rows.append(
            Partition(
                part.partition_index,
                leader,
                part.leader_epoch if version >= 7 else -1,
                tuple(part.replica_nodes),
                tuple(part.isr_nodes),
                tuple(part.offline_replicas) if version >= 5 else (),
                -1,
            )
        )
    return sorted(rows, key=lambda row: row.index)
