"""The results of lag diagnosis rules: a cause, its location and its evidence. Contains no display text."""

from dataclasses import field
from enum import StrEnum

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.why.facts import OpenTransaction
from ktui.adapters.groups.why.last_commit import LastCommit
from ktui.frozen import frozen


class LagCause(StrEnum):
    """A cause of consumer lag. Scripts rely on the values."""

    STUCK_RECORD = "stuck-record"
    OPEN_TRANSACTION = "open-transaction"
    MEMBERS_COME_AND_GO = "members-come-and-go"
    TOO_FEW_MEMBERS = "too-few-members"
    HOT_PARTITION = "hot-partition"
    TOO_SLOW = "too-slow"
    NO_MEMBERS = "no-members"
    BROKER_PROBLEM = "broker-trouble"
    REBALANCING = "rebalancing"
    RECORDS_LOST = "records-lost"
    BEYOND_END = "beyond-end"
    MISSING_SOURCE_TOPIC = "missing-source-topic"


@frozen
class StuckRecordEvidence:
    """The evidence that a consumer is stuck on a record (`stuck-record`)."""

    unread: int
    client: str | None
    waiting: tuple[TopicPartition, ...] = ()
    """The same member's other partitions that are stalled too."""
    at_once: int = 0
    """The usual number of records per commit, any of which may be the culprit, or 0 if unknown."""
    has_begun: bool = True
    """Whether the group has ever committed an offset for the partition."""
    is_pause_known: bool = True
    """Whether enough commits were seen to know the commit interval."""
    committed: int | None = None
    """The committed offset, set only if it points to a transaction marker or a compaction gap."""
    has_left: bool = False
    """Whether the consumers that were stuck are gone."""
    may_have_hung: bool = False
    """Whether they stopped on several partitions at once, which one bad record in each is unlikely to explain."""
    open_session_s: float | None = None
    """The member's session timeout, set only if the member could have died without being removed yet."""
    may_be_older: bool = False
    """Whether the stall may have begun before the finding's start time."""


@frozen
class OpenTransactionEvidence:
    """The evidence that an open transaction blocks a partition (`open-transaction`)."""

    transaction: OpenTransaction
    waiting: int
    """The number of offsets from the transaction's first record to the end."""


@frozen
class MemberChurnEvidence:
    """The evidence that a member repeatedly leaves the group (`members-come-and-go`)."""

    who: str
    times: int
    within_s: float
    is_at_one_record: bool = False
    """Whether none of the members got past the reported record."""
    uncommitted: tuple[TopicPartition, ...] = ()
    """The partitions with records but no committed offset, in topics on which the group does commit."""


@frozen
class ThroughputEvidence:
    """The evidence that records are produced faster than they are consumed.

    It is used for `too-slow`, `too-few-members` and `hot-partition`. Rates are records per second on the
    affected partitions.
    """

    written: float
    read: float
    members: int
    partitions: int
    """The number of partitions that receive writes."""
    needed: int | None = None
    """The number of members that would keep up at the current rates."""
    share: float | None = None
    """The fraction of the topic's records that the partition receives, from 0 to 1."""
    key_share: float | None = None


@frozen
class NoMembersEvidence:
    """The evidence that no member consumes the unread records (`no-members`)."""

    unread: int
    has_others: bool = False
    """Whether the group has members, none of which is assigned the partitions."""
    is_not_ready: bool = False
    """Whether it is a Streams group whose coordinator cannot assign tasks."""


@frozen
class BrokerEvidence:
    """The evidence that a failed broker blocks the group (`broker-trouble`)."""

    broker: int | None
    reason: str


@frozen
class RebalanceEvidence:
    """The evidence that a rebalance is taking too long (`rebalancing`)."""

    state: str
    for_s: float
    members: int
    committed_at: float | None = None
    """The time of the last commit, or None if unknown."""


@frozen
class LostRecordsEvidence:
    """The evidence that retention has deleted unread records, or is about to (`records-lost`)."""

    count: int
    """The number of records lost, which is 0 if the loss is only imminent."""
    deleted_at: float | None = None
    """The time when the next records may be deleted, or None if that depends on the partition's size."""
    older_than: float | None = None
    """A time before which all the lost records were written."""
    is_skipped: bool = False
    """Whether the evidence is only that a commit jumped over `count` records that are deleted now."""


@frozen
class BeyondEndEvidence:
    """The evidence that a committed offset is beyond the end of its partition (`beyond-end`)."""

    committed: int
    end: int


@frozen
class MissingSourceEvidence:
    """The evidence that a streams group's source topic does not exist (`missing-source-topic`)."""

    is_running: bool


Evidence = (
    StuckRecordEvidence | OpenTransactionEvidence | MemberChurnEvidence | ThroughputEvidence
    | NoMembersEvidence | BrokerEvidence | RebalanceEvidence | LostRecordsEvidence | BeyondEndEvidence
    | MissingSourceEvidence
)  # fmt: skip


@frozen
class Finding:
    """A diagnosed cause of lag, with its evidence and location. Fields that do not apply or are unknown are None."""

    cause: LagCause
    evidence: Evidence
    topic: str | None = None
    partition: int | None = None
    offset: int | None = None
    key: bytes | None = None
    producer_id: int | None = None
    since: float | None = None
    is_share_group: bool = False
    """Whether the advice must be for a share group."""
    last_commit: LastCommit | None = field(default=None, compare=False)
