"""Define the kinds of timeline events."""

from enum import StrEnum
from typing import Final


class EventKind(StrEnum):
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
    VOTER_ADDED = "voter-added"
    VOTER_REMOVED = "voter-removed"
    ISR_CHANGED = "isr-changed"
    """The ISR before the change is unknown, so it may have shrunk or expanded."""
    LEADER_EPOCH_CHANGED = "leader-epoch-changed"
    """Leader epochs of a broker's preferred partitions changed at some time after that of the entry."""
    REASSIGNMENT_CANCELED = "reassignment-canceled"
    REASSIGNMENT_ENDED = "reassignment-ended"
    """The source does not show whether the reassignment has finished or was canceled."""


KINDS: Final = tuple(EventKind)
KIND_NUMBERS: Final = {kind: number for number, kind in enumerate(KINDS)}
"""The number that represents each kind in a column."""

BROKER_DOWN_KINDS: Final = frozenset(
    {EventKind.BROKER_LEFT, EventKind.BROKER_FENCED, EventKind.BROKER_SHUTTING_DOWN}
)
"""The events in which a broker goes down, losing leadership and leaving ISRs."""
BROKER_UP_KINDS: Final = frozenset(
    {EventKind.BROKER_JOINED, EventKind.BROKER_RESTARTED, EventKind.BROKER_UNFENCED}
)
"""The events in which a broker comes up, joining ISRs and gaining leadership."""
UNCLEAN: Final = frozenset({EventKind.UNCLEAN_ELECTION, EventKind.POSSIBLY_UNCLEAN_ELECTION})
LEADER_KINDS: Final = frozenset({EventKind.LEADER_MOVED, EventKind.LEADER_LOST, *UNCLEAN})
ISR_KINDS: Final = frozenset({EventKind.ISR_SHRANK, EventKind.ISR_EXPANDED, EventKind.ISR_CHANGED})
REASSIGNMENT_KINDS: Final = frozenset(
    {
        EventKind.REASSIGNMENT_STARTED,
        EventKind.REASSIGNMENT_FINISHED,
        EventKind.REASSIGNMENT_CANCELED,
        EventKind.REASSIGNMENT_ENDED,
    }
)
CONNECTOR_KINDS: Final = frozenset({EventKind.CONNECTOR_FAILED, EventKind.CONNECTOR_RECOVERED})
TOPIC_KINDS: Final = frozenset({EventKind.TOPIC_CREATED, EventKind.TOPIC_DELETED, EventKind.PARTITIONS_ADDED})
