"""Polls until a change has taken effect.

Only the state that a server reports counts, never the response to the change alone.
"""

from collections.abc import Awaitable, Callable, Collection
from functools import partial
from typing import Final

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.shared_reads import shared
from ktui.adapters.changes.topics.warnings import brokers_with_verb, missing_brokers
from ktui.adapters.changes.validate_only import might_apply_validation
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.backoff import Attempts, Backoff
from ktui.adapters.common.errors import AdapterError, AuthorizationError
from ktui.frozen import frozen

_BACKOFF_FACTOR: Final = 1.5
_MAX_BACKOFF_INTERVALS: Final = 10


@frozen
class WaitPolicy:
    """The timeout and poll interval, in seconds, for waiting until a change has taken effect."""

    wait_s: float = 15.0
    poll_s: float = 0.2

    def attempts(self, *, wait_factor: float = 1.0, backs_off: bool = False) -> Attempts:
        """Return the polls of a wait that starts now. With `backs_off`, the pauses grow."""
        backoff = Backoff(self.poll_s, self.poll_s * _MAX_BACKOFF_INTERVALS, _BACKOFF_FACTOR)
        return Attempts(
            wait_factor * self.wait_s, backoff.delay_s if backs_off else self.poll_s, ends_on_time=True
        )

    async def poll_until[T](
        self, read: Callable[[], Awaitable[T]], is_over: Callable[[T], bool], *, backs_off: bool = False
    ) -> T:
        """Call `read` repeatedly until `is_over` accepts its result or the wait times out, and return the last
        result. With `backs_off`, the pauses grow.
        """
        async for _ in self.attempts(backs_off=backs_off):
            status = await read()
            if is_over(status):
                break
        return status


@frozen
class CreationStatus:
    """The last observed state of a new topic or new partitions. `reason` is None if every partition has a leader."""

    topic: TopicDescription | None
    reason: str | None
    is_final: bool = False
    """Whether further polling is pointless."""
    is_hidden: bool = False
    """Whether the principal may not describe the topic."""

    def evidence(
        self, lost: str | None, is_as_requested: bool, *, made: str, done: str, unknown: str
    ) -> ChangeEvidence:
        """Convert this status to the evidence for the change.

        `made` says that the partitions exist, without a period. `done` says that they also have leaders. The
        controller responds only after creating them, so `is_as_requested` matters only if the response was lost.
        """
        is_seen = lost is None or is_as_requested
        is_whole = self.reason is None or self.is_hidden
        notes = (
            (f"Cannot check whether the partitions have leaders: {self.reason}.",) if self.is_hidden else ()
        )
        if self.reason is not None:
            done = f"{made}." if self.is_hidden else f"{made}, but {self.reason}."
        return ChangeEvidence(
            lost,
            is_seen,
            done=done,
            unknown=unknown,
            is_complete=is_whole,
            notes=notes if is_seen else (),
            topic=self.topic,
        )


@frozen
class DeletionStatus:
    """The last observed state of a topic that is being deleted."""

    is_gone: bool
    reason: str | None
    """The reason why the topic is not gone yet, or why that cannot be checked."""
    is_queued: bool = False
    """Whether the topic is marked for deletion (ZooKeeper mode), which finishes without further action."""
    successor: TopicDescription | None = None
    """A new topic with the same name, if there is one."""


async def wait_for_creation(
    admin: BrokerAdmin, name: str, topic_id: bytes | None, partitions: int | None, patience: WaitPolicy
) -> CreationStatus:
    """Poll until all partitions of a topic exist and have a leader, or the wait times out."""
    check = partial(_check_creation, admin, name, topic_id, partitions)
    return await patience.poll_until(check, lambda status: status.is_final)


async def _check_creation(
    admin: BrokerAdmin, name: str, topic_id: bytes | None, partitions: int | None
) -> CreationStatus:
    """Check once whether the brokers report all partitions of a new topic with a leader."""
    try:
        views = await admin.describe_on_brokers(name)
        reported = [topic for topic in views if topic is not None]
        if other := next((topic for topic in reported if _has_different_id(topic, topic_id)), None):
            reason = "it has since been deleted and recreated"
            return CreationStatus(other, reason, is_final=True)
        if len(reported) < len(views):
            return CreationStatus(reported[0] if reported else None, "not all brokers report it yet")
        worst = max(reported, key=lambda topic: (-len(topic.partitions), len(topic.leaderless)))
        if partitions is not None and len(worst.partitions) < partitions:
            return CreationStatus(
                worst, f"the brokers report only {len(worst.partitions)} of {partitions} partitions"
            )
        if worst.leaderless:
            identity = await shared("live brokers", admin.identity, is_polled=True)
            return CreationStatus(worst, _leaderless_reason(worst, identity.brokers))
    except AuthorizationError:
        reason = "you are not authorized to describe the topic (requires Describe)"
        return CreationStatus(None, reason, is_final=True, is_hidden=True)
    except AdapterError as error:
        return CreationStatus(None, f"its state cannot be checked: {error}")
    admin.confirm(ApiKey.CREATE_TOPICS)
    admin.confirm(ApiKey.CREATE_PARTITIONS)
    return CreationStatus(worst, None, is_final=True)


def _leaderless_reason(topic: TopicDescription, live: Collection[int]) -> str:
    """Return a clause that lists the partitions without a leader and those of their brokers that are down."""
    indexes = topic.leaderless
    shown = ", ".join(map(str, indexes[:10])) + (", …" if len(indexes) > 10 else "")
    holders = {broker for p in topic.partitions if p.index in indexes for broker in p.replicas}
    down = sorted(holders - set(live))
    cause = f" ({brokers_with_verb(down)} down or not on this listener)" if down else ""
    if len(indexes) == 1:
        return f"partition {shown} has no leader{cause}"
    return f"{len(indexes)} partitions have no leader{cause}: {shown}"


async def wait_for_deletion(
    admin: BrokerAdmin, name: str, topic_id: bytes | None, holders: Collection[int], patience: WaitPolicy
) -> DeletionStatus:
    """Poll until the topic is gone or the wait times out. `holders` are the brokers that hold its replicas."""
    check = partial(_check_deletion, admin, name, topic_id, holders)
    return await patience.poll_until(check, lambda status: status.is_gone)


async def _check_deletion(
    admin: BrokerAdmin, name: str, topic_id: bytes | None, holders: Collection[int]
) -> DeletionStatus:
    """Check once whether a topic is gone from the brokers' metadata and, in ZooKeeper mode, fully deleted."""
    try:
        views = [topic for topic in await admin.describe_on_brokers(name) if topic is not None]
        if not all(_has_different_id(topic, topic_id) for topic in views):
            return DeletionStatus(False, "some brokers still report it")
        admin.confirm(ApiKey.DELETE_TOPICS)
        topic = views[0] if views else None
        identity = await admin.identity()
        if identity.mode in (Mode.KRAFT, Mode.MIGRATING) or topic is not None:
            return DeletionStatus(True, None, successor=topic)
        # That check can validate a new topic with the same name.
        is_marked = False if might_apply_validation(identity) else await admin.is_marked_for_deletion(name)
    except AdapterError as error:
        return DeletionStatus(False, f"its state cannot be checked: {error}")
    if is_marked is None:
        requirement = (
            "ktui needs ZooKeeper access or the Create permission to check that its replicas are gone"
        )
        return DeletionStatus(False, requirement, is_queued=True)
    if not is_marked:
        return DeletionStatus(True, None)
    down = missing_brokers(holders, identity)
    reason = "the controller has not finished deleting it"
    if down:
        reason = f"{brokers_with_verb(down)} down, and offline replicas cannot be removed until their broker comes back"
    return DeletionStatus(False, reason, is_queued=True)


def _has_different_id(topic: TopicDescription, topic_id: bytes | None) -> bool:
    """Return whether both topic IDs are known and differ."""
    return topic_id is not None and topic.id is not None and topic.id != topic_id
