"""The users of a topic, with the evidence for each, and the checks that could not be made."""

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from typing import Final

from ktui.frozen import frozen

DEAD_LETTERS: Final = "dead letters"


class UserKind(StrEnum):
    """The kinds of user, in the order in which they are listed. The values appear in JSON output."""

    STREAMS = "kafka-streams"
    MIRROR_MAKER = "mirror-maker"
    CONNECTOR = "connector"
    CONSUMER_GROUP = "consumer-group"
    SHARE_GROUP = "share-group"
    SCHEMA_REGISTRY = "schema-registry"
    CONNECT = "kafka-connect"
    DEBEZIUM = "debezium"
    CRUISE_CONTROL = "cruise-control"
    TOOL = "other-tool"


class Role(StrEnum):
    """What a user does with a topic, in the order in which they are listed. The values appear in JSON output."""

    OWNER = "owner"
    """The topic is internal to the user."""
    PRODUCER = "producer"
    CONSUMER = "consumer"
    SCHEMA = "schema"


class Check(StrEnum):
    """The checks of a search. Each value names what is unknown if the check fails."""

    GROUPS = "groups"
    MIRROR_MAKER = "MirrorMaker"
    CONNECTORS = "connectors"
    SCHEMA_REGISTRY = "Schema Registry"


@frozen
class MirrorProgress:
    """How far MirrorMaker is known to have copied a topic. It may be further, because it syncs only some offsets."""

    next_offsets: Mapping[int, int]
    """The offset after the last synced one, by partition."""
    synced_at_ms: int
    is_complete: bool
    """Whether a partition that is absent from `next_offsets` has never been synced."""

    def uncopied(self, offsets: Mapping[int, range], ends: Mapping[int, int]) -> int | None:
        """Return how many of these offsets may not have been copied, or None if that is unknown."""
        total = 0
        for index, part in offsets.items():
            if part and index not in self.next_offsets and not self.is_complete:
                return None
            position = self.next_offsets.get(index, 0)
            if position > ends[index]:  # The sync is about an earlier topic with the same name.
                position = 0
            total += len(range(max(position, part.start), part.stop))
        return total


@frozen
class TopicUser:
    """One group, application or tool that depends on a topic."""

    kind: UserKind
    role: Role
    name: str | None
    """The group, application ID, connector, subject or other cluster's alias, or None if it is unknown."""
    evidence: str
    is_guess: bool = False
    """Whether only a name suggests this user."""
    holds: str | None = None
    """What an owner or producer keeps in the topic, such as `changelog`."""
    is_running: bool | None = None
    progress: MirrorProgress | None = field(default=None, compare=False)


@frozen
class Gap:
    """A reason why a topic may have more users than were found."""

    check: Check
    reason: str
    is_permanent: bool = False
    """Whether the gap follows from the setup, and so applies to every topic every time. Plans omit such gaps."""
    is_failure: bool = field(default=False, compare=False)
    """Whether a coordinator has failed or is loading, as opposed to a limit of the search or a missing permission."""


@frozen
class TopicUsers:
    """The result of a search for one topic."""

    users: tuple[TopicUser, ...] = ()
    gaps: tuple[Gap, ...] = ()
