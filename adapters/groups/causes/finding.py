"""What a rule found: one cause, where it is, and the facts that show it. No text for people."""

from __future__ import annotations

from enum import StrEnum

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.causes.facts import OpenTransaction
from ktui.frozen import frozen


class LagCause(StrEnum):
    """The names that scripts rely on."""

    STUCK_RECORD = "stuck-record"
    OPEN_TRANSACTION = "open-transaction"
    MEMBERS_COME_AND_GO = "members-come-and-go"
    TOO_FEW_MEMBERS = "too-few-members"
    HOT_PARTITION = "hot-partition"
    TOO_SLOW = "too-slow"
    NO_MEMBERS = "no-members"
    BROKER_TROUBLE = "broker-trouble"
    REBALANCING = "rebalancing"
    RECORDS_LOST = "records-lost"
    BEYOND_END = "beyond-end"


@frozen
class StandsStill:
    """Of `stuck-record`."""

    unread: int
    client: str | None
    waiting: tuple[TopicPartition, ...] = ()
    """Others of the same member, which stand still too."""
    at_once: int = 0
    """How many records it usually commits together: any of them may be the one. 0: not known."""
    has_begun: bool = True
    """Whether it has ever committed anything of the partition."""
    is_pause_known: bool = True
    """Whether it has committed often enough to tell how often it does."""
    committed: int | None = None
    """Only where no record lies at that offset, but the end of a transaction or a gap of compaction."""


@frozen
class HeldUp:
    """Of `open-transaction`."""

    transaction: OpenTransaction
    waiting: int
    """Offsets from its first record to the end."""


@frozen
class Left:
    """Of `members-come-and-go`."""

    who: str
    times: int
    within_s: float
    is_at_one_record: bool = False
    """None of them got past the record that is told."""


@frozen
class FallsBehind:
    """Of `too-slow`, `too-few-members` and `hot-partition`; records a second of the partitions that are meant."""

    written: float
    read: float
    members: int
    partitions: int
    """That are written to."""
    needed: int | None = None
    """This many members would keep up, at this pace."""
    share: float | None = None
    """The part of the topic's records that the partition gets, from 0 to 1."""
    key_share: float | None = None


@frozen
class Nobody:
    """Of `no-members`."""

    unread: int
    has_others: bool = False
    """The group has members, and none of them has it."""


@frozen
class BrokerFails:
    """Of `broker-trouble`."""

    broker: int | None
    reason: str


@frozen
class GoesOn:
    """Of `rebalancing`."""

    state: str
    for_s: float
    members: int
    committed_at: float | None = None
    """The last time; None: not known."""


@frozen
class Lost:
    """Of `records-lost`."""

    count: int
    """0: none yet."""
    deleted_at: float | None = None
    """When the next ones may be deleted; None: when their partition has grown enough."""
    older_than: float | None = None
    """Those that were lost were written before."""


@frozen
class Beyond:
    """Of `beyond-end`."""

    committed: int
    end: int


Evidence = (
    StandsStill | HeldUp | Left | FallsBehind | Nobody | BrokerFails | GoesOn | Lost | Beyond
)  # fmt: skip


@frozen
class Finding:
    """Fields that do not apply, or are not known, are None."""

    cause: LagCause
    evidence: Evidence
    topic: str | None = None
    partition: int | None = None
    offset: int | None = None
    key: bytes | None = None
    producer_id: int | None = None
    since: float | None = None
