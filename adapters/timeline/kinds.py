"""Define the kinds of timeline events."""

from __future__ import annotations

from enum import StrEnum
from typing import Final


class Kind(StrEnum):
    """The kind of a timeline event. The values appear in the output of `ktui events --json`."""

    BROKER_JOINED = "broker-joined"
    BROKER_LEFT = "broker-left"
    BROKER_RESTARTED = "broker-restarted"
    BROKER_FENCED = "broker-fenced"
    BROKER_UNFENCED = "broker-unfenced"
    BROKER_SHUTTING_DOWN = "broker-shutting-down"
    CONTROLLER_MOVED = "controller-moved"
    QUORUM_LOST = "quorum-lost"
    QUORUM_REGAINED = "quorum-regained"
    LEADER_MOVED = "leader-moved"
    LEADER_LOST = "leader-lost"
    ISR_SHRANK = "isr-shrank"
    ISR_EXPANDED = "isr-expanded"
    UNCLEAN_ELECTION = "unclean-election"
    TOPIC_CREATED = "topic-created"
    TOPIC_DELETED = "topic-deleted"
    TOPIC_RECREATED = "topic-recreated"
    PARTITIONS_ADDED = "partitions-added"
    REASSIGNMENT_STARTED = "reassignment-started"
    REASSIGNMENT_FINISHED = "reassignment-finished"
    CONFIG_CHANGED = "config-changed"
    ACL_CHANGED = "acl-changed"
    FEATURE_CHANGED = "feature-changed"
    SOURCE_STALE = "source-stale"
    SOURCE_RESUMED = "source-resumed"
    GAP = "gap"
    CONNECTOR_FAILED = "connector-failed"
    """The connector or some of its tasks failed."""
    CONNECTOR_RECOVERED = "connector-recovered"
    POSSIBLY_UNCLEAN_ELECTION = "possibly-unclean-election"
    """The new leader was not in the last ISR seen, but it may have rejoined between two polls."""


KINDS: Final = tuple(Kind)
NUMBER_OF: Final = {kind: number for number, kind in enumerate(KINDS)}
"""The number that represents each kind in a column."""

AWAY: Final = frozenset({Kind.BROKER_LEFT, Kind.BROKER_FENCED, Kind.BROKER_SHUTTING_DOWN})
"""The events in which a broker goes down, losing leadership and leaving ISRs."""
BACK: Final = frozenset({Kind.BROKER_JOINED, Kind.BROKER_RESTARTED, Kind.BROKER_UNFENCED})
"""The events in which a broker comes up, joining ISRs and gaining leadership."""
UNCLEAN: Final = frozenset({Kind.UNCLEAN_ELECTION, Kind.POSSIBLY_UNCLEAN_ELECTION})
OF_LEADERS: Final = frozenset({Kind.LEADER_MOVED, Kind.LEADER_LOST, *UNCLEAN})
OF_ISR: Final = frozenset({Kind.ISR_SHRANK, Kind.ISR_EXPANDED})
OF_MOVES: Final = frozenset({Kind.REASSIGNMENT_STARTED, Kind.REASSIGNMENT_FINISHED})
OF_CONNECTORS: Final = frozenset({Kind.CONNECTOR_FAILED, Kind.CONNECTOR_RECOVERED})
OF_TOPICS: Final = frozenset({Kind.TOPIC_CREATED, Kind.TOPIC_DELETED, Kind.PARTITIONS_ADDED})
