"""The values that describe a change from its draft and plan to its progress and outcome."""

import time
from collections.abc import Callable
from dataclasses import field
from enum import StrEnum
from pathlib import Path

from ktui.adapters.changes.change import Change, ChangeSubject, Confirmation
from ktui.adapters.changes.guard import GuardRefusal
from ktui.adapters.changes.harms import Harm, HarmCheck, found_harms
from ktui.adapters.changes.preconditions import Preconditions
from ktui.adapters.changes.topics.definition import TopicDefinition
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.partitions.model import DEFAULT_LIMIT, BrokerUsage, Concentration
from ktui.frozen import frozen


@frozen
class TopicImpact:
    """The size and settings of the topic that a change creates or deletes.

    A field is None if it is unknown or left to the cluster.
    """

    partitions: int | None
    replication_factor: int | None
    topic_id: bytes | None = None
    size_bytes: int | None = None
    is_internal: bool = False
    last_write_ms: int | None = None
    """The newest record timestamp in epoch milliseconds, or None if it is unknown or there are no records."""
    is_empty: bool = False
    """Whether the topic is known to hold no records."""
    offsets: int | None = None
    """The total offset span of all partitions. For a compacted topic, it exceeds the number of records."""
    min_isr: int | None = None
    """The effective min ISR of a topic to create: its own override or the brokers' default."""
    is_written: bool = False
    """Whether records are known to have just arrived, whatever `last_write_ms` says."""
    internal_topic: str | None = None
    """Which of several topics is internal."""


@frozen
class PlanDraft:
    """An operation's part of a plan, before the executor adds the results of the guards."""

    change: Change
    """The change as it will be sent. It has the requested type, but may be more specific, as with a topic ID."""
    request: str
    """A description of the request that will be sent."""
    undo: str
    warnings: tuple[str, ...] = ()
    facts: tuple[str, ...] = ()
    """Lines that compare the current and the new state, such as a config diff or a list of reassignments."""
    receiver: str | None = None
    """A description of the node that receives the request, if it is not the usual receiver of changes."""
    impact: TopicImpact | None = None
    definitions: tuple[TopicDefinition, ...] = ()
    """The topic definitions to save before a deletion."""
    refusals: tuple[GuardRefusal, ...] = ()
    """The operation's own objections. Unlike an exception, they let the user see the rest of the plan."""
    disks: tuple[BrokerUsage, ...] = ()
    """The forecast of each broker's disk usage, for a change that moves replicas."""
    disk_limit: float = DEFAULT_LIMIT
    """The fraction of a disk to mark in that forecast."""
    concentration: Concentration | None = None
    """The most concentrated topic before and after such a change."""
    preconditions: Preconditions = field(default=(), compare=False, repr=False)
    """The preconditions that the plan has read. Checking the draft adds those of `Operation.preconditions`."""
    harm_checks: tuple[HarmCheck, ...] = ()
    changes_nothing: bool = False
    is_checked: bool = field(default=False, compare=False, repr=False)


@frozen
class ChangePlan:
    """A change that is ready for the user to review and for `ChangeExecutor` to apply. Nothing has been sent yet."""

    change: Change
    subject: ChangeSubject
    cluster_id: str | None
    mode: Mode
    request: str
    """A description of the request that will be sent."""
    receiver: str
    """A description of the node that receives the request."""
    facts: tuple[str, ...]
    """Lines that compare the current and the new state."""
    impact: TopicImpact | None
    warnings: tuple[str, ...]
    undo: str
    command: str
    """The equivalent `ktui` command."""
    kafka_command: str | None
    """The equivalent command for Kafka's own tools, or None if there is none."""
    confirmation: Confirmation
    refusals: tuple[GuardRefusal, ...]
    """The guard objections that no typed confirmation can override."""
    definitions: tuple[TopicDefinition, ...] = ()
    """The topic definitions to save before a deletion."""
    disks: tuple[BrokerUsage, ...] = ()
    """The forecast of each broker's disk usage, for a change that moves replicas."""
    disk_limit: float = DEFAULT_LIMIT
    """The fraction of a disk to mark in that forecast."""
    concentration: Concentration | None = None
    """The most concentrated topic before and after such a change."""
    profile_notices: tuple[str, ...] = ()
    """The sentences that name this cluster's profiles, if the connection does not use them."""
    changes_nothing: bool = False
    """Whether the cluster already reports the requested state."""
    is_reviewed: bool = field(default=False, compare=False)
    """Whether the user confirmed the plan at a prompt or in a dialog."""
    preconditions: Preconditions = field(default=(), compare=False, repr=False)
    harm_checks: tuple[HarmCheck, ...] = ()
    planned_at_s: float = field(default_factory=time.monotonic, compare=False, repr=False)

    @property
    def harms(self) -> tuple[Harm, ...]:
        """Return the predicted losses, which `confirmation` covers."""
        return found_harms(self.harm_checks)

    @property
    def name(self) -> str:
        """Return a short description of the plan's subject, such as `orders` or `12 topics`."""
        return self.subject.text


class OutcomeState(StrEnum):
    """The degree to which an accepted change was completed. Only DONE means complete."""

    DONE = "done"
    QUEUED = "queued"
    """A deletion was accepted and is pending (ZooKeeper mode), or was not seen to finish in time."""
    STARTED = "started"
    """The change was accepted, and the user chose not to wait for it."""
    INCOMPLETE = "incomplete"
    """The change was applied in part, or not confirmed in time. For example, a new topic has partitions without
    a leader.
    """


@frozen
class ChangeOutcome:
    """The result of a change that the cluster accepted."""

    state: OutcomeState
    message: str
    topic: TopicDescription | None = None
    """After a creation, the topic as last seen. After a deletion, a new topic with the same name, if there is one."""
    saved_to: tuple[Path, ...] = ()
    """The files in which the definitions of deleted topics were saved."""
    notes: tuple[str, ...] = ()
    rollback_path: Path | None = None
    """The file with the replicas from before a reassignment."""
    rollback_command: str | None = None
    """The `ktui` command that plans a rollback from that file, on the same cluster."""
    rollback_options: tuple[str, ...] = ()
    """The throttle and limits in that command."""
    is_backed_up: bool = False
    """Whether the records of the deleted topics were saved too."""

    @property
    def is_done(self) -> bool:
        return self.state is OutcomeState.DONE


class ChangeStage(StrEnum):
    """The stage that a change has reached while it is being applied."""

    CHECKING = "checking"
    SENT = "sent"
    WAITING = "waiting"
    LOST = "lost"
    """The response was lost, and ktui is checking whether the change was applied."""
    INTERRUPTED = "interrupted"
    """ktui is exiting. The message says what is known about the change."""


@frozen
class ChangeProgress:
    """A progress report for a change that is being applied."""

    stage: ChangeStage
    message: str
    cancel_wait: Callable[[], object] | None = field(default=None, compare=False, repr=False)
    """Set while a throttled request waits to be resent. Any thread may call it, and the request is then refused."""
    if_interrupted: Callable[[], str] | None = field(default=None, compare=False, repr=False)
    """Returns the message for an interruption from now on, if the operation knows more than the stage says."""
    so_far: Callable[[], str] | None = field(default=None, compare=False, repr=False)
    """Returns how much of a change to many resources is done, from now on."""
