"""Aborts a hanging transaction on one partition by writing an abort marker.

The broker accepts a marker for any transaction, and the request names no offset. The only safeguard is therefore
the verdict, which is obtained for the plan and again just before the marker is sent.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import (
    CLUSTER_RESOURCE,
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionRequirement,
    PermissionTemplate,
    ResourcePermission,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.changes.topic_checks import require_topic, same_topic
from ktui.adapters.client.client import all_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.describe_producers import ActiveProducer
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.client.requests.write_txn_markers import accepts_alter_permission, write_abort_marker
from ktui.adapters.client.retries import NO_RETRY
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    GuardError,
    RequestError,
    WrongClusterError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field, parse_whole_number
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.transactions.diagnosis import PartitionProducer, describe_leader_producers, diagnose
from ktui.adapters.transactions.examination import coordinator_links
from ktui.adapters.transactions.stable_offsets import read_offsets
from ktui.adapters.transactions.verdict import ONGOING, TransactionStatus, TransactionVerdict
from ktui.frozen import frozen

_READ_TOPIC: Final = PermissionTemplate(AclOperation.READ, SubjectKind.TOPIC)
_MAY_FOLLOW_APPEND: Final = frozenset({
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.UNKNOWN_SERVER_ERROR,
})  # fmt: skip
"""The errors that a leader can return for a marker that it has already appended."""
_MOVED_ON: Final = frozenset({
    ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.PRODUCER_FENCED, ErrorCode.TRANSACTION_COORDINATOR_FENCED,
})  # fmt: skip


@frozen
class AbortTransaction(Change):
    """A request to abort the hanging transaction that starts at an offset of one partition."""

    topic: str
    partition: int
    start_offset: int
    producer: ActiveProducer | None = None
    """The producer's state as the partition's leader reported it. Set during planning."""
    topic_id: bytes | None = None
    accepts_alter: bool = False
    """Whether the leader accepts Alter on Cluster in place of ClusterAction. Set during planning."""

    @property
    def topic_partition(self) -> TopicPartition:
        return self.topic, self.partition

    @property
    def text(self) -> str:
        """Return a phrase such as `transaction at offset 12 of orders-0`."""
        return f"transaction at offset {self.start_offset} of {self.topic}-{self.partition}"


class AbortTransactionOperation(Operation[AbortTransaction]):
    """The operation that aborts a transaction that is provably hanging."""

    name = "abort-transaction"
    change = AbortTransaction
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "abort a hanging transaction",
            "transaction abort",
            _READ_TOPIC,
            PermissionTemplate(AclOperation.CLUSTER_ACTION, SubjectKind.CLUSTER),
        ),
        DocumentedChange(
            "abort a hanging transaction without ClusterAction (Kafka 3.8 or later)",
            "transaction abort",
            _READ_TOPIC,
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
        ),
    )
    fields = (
        Field("topic", "Topic", metavar="TOPIC", is_needed=True, is_here=True),
        Field("partition", "Partition", "The partition that the transaction holds back.", option="--partition",
              metavar="P", read=parse_whole_number, is_needed=True, is_here=True),
        Field("start_offset", "Start offset", "The transaction's first offset, from 'ktui transaction list'.",
              option="--start-offset", metavar="OFFSET", read=parse_whole_number, is_needed=True, is_here=True),
    )  # fmt: skip
    confirm_option = ("TOPIC", "Confirm without a prompt by repeating the topic name.")
    done = "changed"
    spares_internal = False

    def subject(self, change: AbortTransaction) -> ChangeSubject:
        return ChangeSubject.topics(change.topic)

    def not_done_text(self, change: AbortTransaction) -> str:
        return _not_aborted(change)

    def required_permissions(self, change: AbortTransaction) -> tuple[PermissionRequirement, ...]:
        return PermissionRequirement.topic(AclOperation.READ, change.topic), _marker_permission(change)

    def command_args(self, change: AbortTransaction) -> tuple[str, ...]:
        where = ("--partition", str(change.partition), "--start-offset", str(change.start_offset))
        return ("transaction", "abort", Positional(change.topic), *where, "--confirm", change.topic)

    async def plan(self, context: PlanContext, change: AbortTransaction) -> PlanDraft:
        admin = context.admin
        topic = await require_topic(admin, change.topic, change.topic_id)
        entry, transaction = await _require_hanging(admin, change, topic)
        accepts_alter = await accepts_alter_permission(entry.leader)
        change = replace(change, producer=entry.producer, topic_id=topic.id, accepts_alter=accepts_alter)
        offsets = await read_offsets(admin.client, [change.topic_partition])
        held = offsets.held.get(change.topic_partition)
        held_back = None if held is None else max(0, held.end - max(held.stable, change.start_offset))
        granted = unknown_to_none(
            await best_effort(admin.authorized_operations(SubjectKind.CLUSTER, CLUSTER_RESOURCE))
        )
        return PlanDraft(
            change,
            request=f"WriteTxnMarkers: abort producer {entry.producer.id} on {change.topic}-{change.partition}",
            undo="not possible. The records stay in the log, marked as aborted.",
            receiver=f"broker {topic.partitions[change.partition].leader}, the partition's leader",
            facts=tuple(_plan_lines(change, entry.producer, transaction, held_back)),
            warnings=tuple(_plan_warnings(change, transaction, are_permissions_known=granted is not None)),
        )

    def parameters(self, plan: ChangePlan, change: AbortTransaction) -> Mapping[str, object]:
        producer = change.producer
        return {
            "partition": change.partition,
            "start_offset": change.start_offset,
            "producer_id": None if producer is None else producer.id,
            "producer_epoch": None if producer is None else producer.epoch,
            "coordinator_epoch": None if producer is None else producer.coordinator_epoch,
        }

    def preconditions(self, change: AbortTransaction) -> Preconditions:
        async def require_same_producer(admin: BrokerAdmin) -> None:
            topic = await require_topic(admin, change.topic, change.topic_id)
            if (await _require_hanging(admin, change, topic))[0].producer != change.producer:
                raise _not_hanging(
                    change, "its producer has written to the partition since the plan was made"
                )

        yield same_topic(change.topic, change.topic_id)
        yield Precondition("hanging producer", change.producer, require_same_producer)

    async def apply(
        self, context: ApplyContext, plan: ChangePlan, change: AbortTransaction
    ) -> ChangeEvidence:
        admin = context.admin
        producer = change.producer
        assert producer is not None, "the change was not planned"

        async def send(link: Link) -> tuple[ChangeResult | None, str | None]:
            context.report_sent(plan)
            return await context.await_result(write_abort_marker(link, change.topic_partition, producer))

        # A retry could reach a new leader long after the verdict.
        result, lost = await admin.client.on_leader(
            ApiKey.WRITE_TXN_MARKERS, change.topic_partition, send, retry=NO_RETRY
        )
        if result is not None and result.code in _MAY_FOLLOW_APPEND:
            lost = f"The leader did not confirm the marker: {result.reason}."
        elif result is not None and result.code:
            raise _request_error(change, result)
        has_ended = lost is None or await context.wait_for_proof(
            Proof(False, partial(_is_open, admin, change))
        )
        return ChangeEvidence(
            lost,
            has_ended,
            # Without a response, the producer's next marker may be what ended it.
            done=f"Aborted the {change.text}." if lost is None else f"The {change.text} is no longer open.",
            unknown=f"It is unknown whether the {change.text} was aborted.",
            notes=await _remaining_notes(admin, change) if has_ended else (),
        )


def _not_aborted(change: AbortTransaction) -> str:
    return f"The {change.text} was not aborted"


def _not_hanging(change: AbortTransaction, reason: str) -> GuardError:
    """Return the refusal of a transaction that is not provably hanging."""
    return GuardError(
        GuardName.NOT_HANGING, f"{_not_aborted(change)}: {reason.rstrip('.')}. Nothing was sent."
    )


def _marker_permission(change: AbortTransaction) -> PermissionRequirement:
    """Return the permission on the cluster that the leader requires for a marker."""
    operations = (AclOperation.CLUSTER_ACTION, *((AclOperation.ALTER,) if change.accepts_alter else ()))
    return PermissionRequirement(tuple(ResourcePermission(op, SubjectKind.CLUSTER) for op in operations))


async def _open_producers(
    admin: BrokerAdmin, partition: TopicPartition, leaders: LeaderMap | None = None
) -> dict[int, PartitionProducer]:
    """Return the producers that have a transaction open on the partition, by its start offset."""
    results = await admin.client.on_leaders(
        ApiKey.DESCRIBE_PRODUCERS, [partition], describe_leader_producers, leaders
    )
    entries = all_values(results)[partition]
    return {offset: entry for entry in entries if (offset := entry.producer.open_since_offset) is not None}


async def _require_hanging(
    admin: BrokerAdmin, change: AbortTransaction, topic: TopicDescription
) -> tuple[PartitionProducer, Transaction | None]:
    """Return the transaction's producer and the coordinator's state for it. Raises GuardError unless it is hanging."""
    if change.partition >= len(topic.partitions):
        text = f"Topic {topic.name} has no partition {change.partition}. Nothing was sent."
        raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
    brokers = (await admin.identity()).brokers
    try:
        producers = await _open_producers(admin, change.topic_partition, LeaderMap([topic]))
    except AuthorizationError, WrongClusterError:
        raise
    except AdapterError as error:
        raise _not_hanging(change, f"cannot prove that it is hanging: {error}") from error
    entry = producers.get(change.start_offset)
    if entry is None:
        offsets = ", ".join(map(str, sorted(producers)[:5]))
        others = f"Open transactions start at: {offsets}" if offsets else "The partition has none"
        raise _not_hanging(change, f"no open transaction starts there. {others}")
    diagnosis = await diagnose(coordinator_links(admin.client, brokers), [entry])
    verdict = diagnosis.verdicts.get(entry.key)
    transaction = diagnosis.transactions.get(entry.producer.id)
    if verdict is None or verdict.status is not TransactionStatus.HANGING:
        raise _not_hanging(change, _refusal_reason(verdict, transaction))
    return entry, transaction


def _refusal_reason(verdict: TransactionVerdict | None, transaction: Transaction | None) -> str:
    """Explain why a transaction with this verdict must not be aborted, and what to do instead."""
    if verdict is None:
        return "it has just ended"
    if verdict.status is TransactionStatus.UNKNOWN or transaction is None:
        return f"cannot prove that it is hanging: {verdict.reason}"
    if verdict.status is TransactionStatus.COMPLETING:
        return (
            f"it is completing ({transaction.state}), so its coordinator will write the marker. Check that the "
            "partition has a leader and enough in-sync replicas"
        )
    command = suggest("transaction", "fence", Positional(transaction.transactional_id))
    return f"it is live, so its producer can still commit it. Wait, or end it on all its partitions with `{command}`"


async def _is_open(admin: BrokerAdmin, change: AbortTransaction) -> bool:
    return change.start_offset in await _open_producers(admin, change.topic_partition)


async def _remaining_notes(admin: BrokerAdmin, change: AbortTransaction) -> tuple[str, ...]:
    """Return a note if the partition is still held back, or if that cannot be checked."""
    key = change.topic_partition
    name = f"{change.topic}-{change.partition}"
    offsets = await best_effort(read_offsets(admin.client, [key]))
    if offsets is UNKNOWN or offsets.unread:
        return (f"Cannot check whether another transaction holds {name} back.",)
    if (held := offsets.held.get(key)) is None:
        return ()
    return (
        f"{name} is still held back at offset {held.stable}. "
        f"See `{suggest('transaction', 'list', '--topic', change.topic)}`.",
    )


def _plan_lines(
    change: AbortTransaction, producer: ActiveProducer, transaction: Transaction | None, held_back: int | None
) -> Iterator[str]:
    """Yield the lines that identify the transaction and give the evidence that it is hanging."""
    size = "an unknown number of offsets" if held_back is None else counted(held_back, "offset")
    yield f"{change.topic}-{change.partition}   open since offset {change.start_offset}, holds back {size}"
    yield f"producer {producer.id}, epoch {producer.epoch}"
    if transaction is None:
        yield "hanging: no transaction coordinator knows this producer"
    else:
        yield f"hanging: the coordinator of {transaction.transactional_id} does not list this partition"


def _plan_warnings(
    change: AbortTransaction, transaction: Transaction | None, *, are_permissions_known: bool
) -> Iterator[str]:
    """Yield warnings about the records that are discarded, an active producer and unchecked permissions."""
    if change.topic == OFFSETS_TOPIC:
        yield "The offsets that it committed are discarded, so their groups may process some records again."
    else:
        where = ("--partition", str(change.partition), "--from", f"+{change.start_offset}")
        tail = ("tail", Positional(change.topic), *where, "--isolation-level", "read_uncommitted", "--json")
        yield (
            "read_committed consumers will never see its records on this partition, even if it was committed on "
            "other partitions. read_uncommitted consumers may already have read them. To save them first: "
            + suggest(*tail)
        )
    if transaction is not None and transaction.state == ONGOING:
        yield (
            f"{transaction.transactional_id} is running another transaction. Stop it first if it may write to this "
            "partition: records that arrive just before the marker are aborted too."
        )
    if transaction is not None and transaction.state in ("PrepareCommit", "CompleteCommit"):
        yield (
            f"The latest transaction of {transaction.transactional_id} was committed. If this is a part of it whose "
            "marker was lost, the producer's next commit on this partition would still deliver these records."
        )
    if not are_permissions_known:
        yield (
            "Cannot check your permissions without Describe on Cluster. Aborting requires "
            f"{_marker_permission(change).text}."
        )


def _request_error(change: AbortTransaction, result: ChangeResult) -> RequestError:
    """Convert a failed WriteTxnMarkers result into a RequestError."""
    prefix = _not_aborted(change)
    message = None
    if result.code in _MOVED_ON:
        listing = suggest("transaction", "list")
        message = f"{prefix}: its producer or coordinator has a newer epoch now. Check `{listing}` again."
    return refusal_error(result, prefix, message, needs=_marker_permission(change).text)
