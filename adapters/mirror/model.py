"""The result of checking the flows between two clusters. An unknown value is None."""

from dataclasses import replace
from enum import StrEnum

from ktui.adapters.records.decoding.mirror_records import FailedTask
from ktui.adapters.topics.diff.compare import Difference
from ktui.frozen import frozen
lazy from ktui.adapters.connectors.trace_masks import without_messages


@frozen
class MirroredTopic:
    """The progress of one topic's copy."""

    name: str
    target_name: str
    lag: int | None = None
    """An upper bound of the records that are not copied yet, in the partitions that could be read."""
    lag_s: float | None = None
    """The age of the oldest record that is not copied yet."""
    lost: int | None = None
    """The records that were deleted before they were copied. Their number is unknown after a recreation."""
    is_partial: bool = False
    """Whether some partitions could not be read, so that `lag` and `lost` may be higher."""
    is_recreated: bool = False
    is_deleted: bool = False
    """Whether the source no longer has the topic."""
    last_copy_age_s: float | None = None
    """The time since MirrorMaker last recorded progress, which the target knows even if the source is down."""
    weaker_settings: tuple[Difference, ...] = ()
    """The differences from the source by which the copy lacks partitions, or can lose or reject records."""
    is_incomplete: bool = False
    """Whether the copy was recreated or truncated, and lacks records that the source still has."""
    is_contradicted: bool = False
    """Whether the copy does not match MirrorMaker's offsets."""

    @property
    def has_loss(self) -> bool:
        return self.is_recreated or self.is_incomplete or bool(self.lost)


class Readiness(StrEnum):
    """Whether a group can continue on the target, or why not. Scripts rely on the values."""

    READY = "ready"
    SYNCED = "offsets-synced"
    """The target shows no obstacle, but the source was not read, so records may be uncopied."""
    NO_CHECKPOINT = "no-checkpoint"
    """MirrorMaker has not translated the group's offsets."""
    NOT_SYNCED = "not-synced"
    """There are checkpoints, but the group lacks offsets on the target."""
    ACTIVE = "active-on-target"
    """The group has members on the target, so MirrorMaker does not update its offsets."""
    AHEAD = "ahead-on-target"
    """The group would skip records that it has not consumed, usually after a rewind on the source."""
    OUT_OF_RANGE = "offset-out-of-range"
    """The copy does not have the group's offset, so `auto.offset.reset` would decide where it continues."""
    INCOMPLETE = "copy-incomplete"
    """The copy lacks unconsumed records that MirrorMaker will not copy again."""
    UNCONFIRMED = "copy-unconfirmed"
    """The records do not confirm MirrorMaker's offsets, so the readiness is unknown."""
    UNCOPIED = "records-not-copied"
    UNMIRRORED = "topic-not-mirrored"
    UNKNOWN = "unknown"


@frozen
class StandbyGroup:
    """What a consumer group would experience if it moved to the target now."""

    name: str
    readiness: Readiness
    duplicates: int | None = None
    missed: int | None = None
    topics: tuple[str, ...] = ()
    """The topics that the readiness is about."""

    @property
    def is_ready(self) -> bool | None:
        is_undecided = self.readiness in (Readiness.UNKNOWN, Readiness.UNCONFIRMED, Readiness.SYNCED)
        return None if is_undecided else self.readiness is Readiness.READY


@frozen
class Flow:
    """One replication flow. `source` and `target` are MirrorMaker's aliases, as far as they are known."""

    source: str
    target: str
    is_running: bool | None
    heartbeat_age_s: float | None
    topics: tuple[MirroredTopic, ...]
    groups: tuple[StandbyGroup, ...]
    has_source: bool = True
    """False if only the target was read. The groups are then judged by their last checkpoints."""
    failures: tuple[FailedTask, ...] = ()
    are_tasks_unreadable: bool = False

    @property
    def has_failed(self) -> bool:
        """Whether the flow has stopped, has a failed task or has lost records."""
        return self.is_running is False or bool(self.failures) or any(topic.has_loss for topic in self.topics)


@frozen
class MirrorReport:
    """The flows that were found, and what could not be checked."""

    flows: tuple[Flow, ...]
    not_checked: tuple[str, ...]

    def masked(self) -> MirrorReport:
        """Return the report for clusters with masks."""
        flows = (replace(flow, failures=masked_failures(flow.failures)) for flow in self.flows)
        return replace(self, flows=tuple(flows))


def masked_failures(failures: tuple[FailedTask, ...]) -> tuple[FailedTask, ...]:
    """Hide the exceptions' messages, which can quote a record of any topic that the task copies."""
    return tuple(failure._replace(error=without_messages(failure.error)) for failure in failures)
