"""Builds offset commits for tests."""

import struct
import time
from array import array
from collections.abc import Iterable
from typing import Any

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.groups.history.commits import Commits
from tests.support.clusters.simulated.cluster import SimulatedCluster

NOW = 10_000_000


def log_commits(
    cluster: SimulatedCluster, group: str, key: TopicPartition, ages_s: Iterable[int], metadata: str = ""
) -> None:
    """Create `__consumer_offsets` with the group's commits of these ages, oldest first."""
    (log,) = cluster.create(OFFSETS_TOPIC)
    for age_s in ages_s:
        at_ms = int(time.time() * 1000) - age_s * 1000
        append_commit(log, group, key, cluster.groups[group][key], at_ms, metadata)


def append_commit(
    log: Any, group: str, key: TopicPartition, offset: int, at_ms: int, metadata: str = ""
) -> None:
    name = struct.pack(">h", 1) + _string(group) + _string(key[0]) + struct.pack(">i", key[1])
    value = struct.pack(">hqi", 3, offset, -1) + _string(metadata) + struct.pack(">q", at_ms)
    log.append([(name, value)], timestamp=at_ms)


def _string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def commit(age_s: int, topic: str = "orders", offset: int = 5) -> dict[str, Any]:
    return {"commits": {(topic, 0): Commits(array("q", [NOW - age_s * 1000]), array("q", [offset]))}}
