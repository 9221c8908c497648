"""The part of a cluster that a command needs. Pollers outside the scope are not started.

`topic describe`, `group describe` and `produce` read only the topics that they need. With more than 12 brokers,
`topic describe` contacts only those that hold the topic's replicas. All topics are still read with `--live-log` or
`--zookeeper`, to suggest a mistyped name, and for groups and internal topics before Kafka 3.1.
"""

from typing import Final

from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.frozen import frozen


@frozen
class Scope:
    """The data to poll besides the broker list. Cluster IDs are verified in every scope."""

    topics: frozenset[str] | None = None
    """The topics to read, or None for all. Absence from the snapshot says nothing about any other topic."""
    has_health: bool = True
    """Whether to read what health depends on: the controller, reassignments, configs and broker versions."""
    follows_changes: bool = False
    """Whether to keep polling the topics after the first response."""
    explains_stalls: bool = False
    """Whether to poll the controller once the command has become slow, so that a timeout can name the cause."""


LIVE: Final = Scope(follows_changes=True)
WHOLE_CLUSTER: Final = Scope()
ALL_TOPICS: Final = Scope(has_health=False)
COORDINATORS: Final = Scope(frozenset({OFFSETS_TOPIC}), has_health=False)
BROKERS: Final = Scope(frozenset(), has_health=False)
CHANGE: Final = Scope(frozenset(), has_health=False, explains_stalls=True)
