"""Collects the evidence for verdicts on open transactions, using only read requests."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from itertools import count
from operator import attrgetter
from typing import Final, NamedTuple

from ktui.adapters.acls.model import ANY_NAME, AclPatternType, ResourceKind
from ktui.adapters.acls.requests.acls import describe_acls
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.describe_producers import ActiveProducer, describe_producers
from ktui.adapters.client.requests.metadata.named import read_named_metadata
from ktui.adapters.client.requests.transactions import (
    Transaction,
    describe_transactions,
    find_transactions,
    may_describe,
)
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.coordinator_partition import probe_names
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topic_names import TRANSACTION_TOPIC
from ktui.adapters.common.errors import AdapterError, FailureKind, NotSupportedError, RequestError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.transactions.verdict import (
    NOT_QUERIED,
    CoordinatorReport,
    TransactionStatus,
    TransactionVerdict,
    judge_transaction,
)
from ktui.frozen import frozen

type ProducerKey = tuple[str, int, int]
"""A topic, partition and producer ID."""
_UNSUPPORTED_REASON: Final = FailureReason(
    "the brokers do not support ListTransactions, which requires Kafka 3.0 or later"
)
"""This has no kind, because the note for unsupported data would not name the release."""
_HIDDEN_REASON: Final = FailureReason(
    "the transactional ID may be hidden from this principal (requires Describe on TransactionalId *)",
    FailureKind.DENIED,
)


class PartitionProducer(NamedTuple):
    """A producer as the leader of one partition reported it."""

    topic: str
    partition: int
    producer: ActiveProducer
    leader: Link

    @property
    def key(self) -> ProducerKey:
        return self.topic, self.partition, self.producer.id


@frozen
class Diagnosis:
    """The transactions of a set of producers, with a verdict on each open one and any broker errors."""

    transactions: Mapping[int, Transaction]
    """The transactions by producer ID."""
    verdicts: Mapping[ProducerKey, TransactionVerdict]
    """The verdict on each open transaction, except those that turned out to have ended meanwhile."""
    errors: Mapping[int, AdapterError]
    """The error of each broker that did not report its transactions."""


class _Leader(NamedTuple):
    """The leader of one partition of `__transaction_state`; the ID is negative if there is none."""

    id: int
    epoch: int


class _Report(NamedTuple):
    """One broker's transactions, and the coordinators according to that broker before and after it listed them."""

    transactions: Mapping[int, Transaction]
    leaders: tuple[tuple[_Leader, ...] | FailureReason, ...]


class _Listing(NamedTuple):
    """The transactions that all brokers reported in one round of requests."""

    transactions: Mapping[int, Transaction]
    errors: Mapping[int, AdapterError]
    coordinators: tuple[_Leader, ...] | FailureReason
    """The leader of each `__transaction_state` partition, or the reason why one may be missing from the listing."""


async def describe_leader_producers(
    link: Link, partitions: Mapping[str, Sequence[int]]
) -> Mapping[TopicPartition, tuple[PartitionProducer, ...] | AdapterError]:
    """Return the producers of one leader's partitions, each with the link that `diagnose` queries again."""
    try:
        response = await describe_producers(link, partitions)
    except NotSupportedError:
        raise NotSupportedError("Listing a topic's producers requires Kafka 2.8 or later.") from None
    return {
        key: result
        if isinstance(result, RequestError)
        else tuple(PartitionProducer(*key, producer, link) for producer in result)
        for key, result in response.items()
    }


async def diagnose(brokers: Mapping[int, Link], producers: Sequence[PartitionProducer]) -> Diagnosis:
    """Find the producers' transactions and return a verdict on each open one. An error makes a verdict unknown."""
    if not producers:
        return Diagnosis({}, {}, {})
    ids = {entry.producer.id for entry in producers}
    open_entries = [entry for entry in producers if entry.producer.open_since_offset is not None]
    topics = {entry.topic for entry in open_entries}
    listing = await _list_transactions(brokers, ids, topics)
    coordinators = listing.coordinators
    hidden_reason: FailureReason | None = NOT_QUERIED
    if isinstance(coordinators, tuple) and any(
        entry.producer.id not in listing.transactions for entry in open_entries
    ):
        hidden_reason = await _hidden_reason(brokers, coordinators)
        if hidden_reason is None:
            # The probes say nothing about the earlier listing: a coordinator or an ACL may be newer than it.
            listing = await _list_transactions(brokers, ids, topics)
            if listing.coordinators != coordinators:
                hidden_reason = FailureReason(f"the leaders of {TRANSACTION_TOPIC} have just changed")
    incomplete_reason = listing.coordinators if isinstance(listing.coordinators, FailureReason) else None
    view = CoordinatorReport(listing.transactions, incomplete_reason, hidden_reason)
    verdicts = {entry.key: _verdict_for(entry, view, is_still_open=True) for entry in open_entries}
    suspects = [entry for entry in open_entries if verdicts[entry.key].status is TransactionStatus.HANGING]
    still_open = await _recheck_open(suspects)
    for entry in suspects:
        if entry.key not in still_open:
            verdicts[entry.key] = _verdict_for(entry, view, is_still_open=False)
        elif not still_open[entry.key]:
            del verdicts[entry.key]
    return Diagnosis(listing.transactions, verdicts, listing.errors)


async def _list_transactions(
    brokers: Mapping[int, Link], producers: Collection[int], topics: Collection[str]
) -> _Listing:
    """List the producers' transactions on all brokers, and check that every coordinator is covered."""
    results = await asyncio.gather(*(_query_broker(link, producers, topics) for link in brokers.values()))
    by_broker = dict(zip(brokers, results, strict=True))
    reports = {broker: result for broker, result in by_broker.items() if isinstance(result, _Report)}
    errors = {broker: result for broker, result in by_broker.items() if isinstance(result, AdapterError)}
    found = {
        id_: transaction for report in reports.values() for id_, transaction in report.transactions.items()
    }
    return _Listing(found, errors, _agreed_coordinators(reports, errors))


def _verdict_for(
    entry: PartitionProducer, view: CoordinatorReport, *, is_still_open: bool
) -> TransactionVerdict:
    """Return the verdict on one producer's open transaction on its partition."""
    return judge_transaction(
        (entry.topic, entry.partition), entry.producer, view, is_still_open=is_still_open
    )


async def _query_broker(
    link: Link, producers: Collection[int], topics: Collection[str]
) -> _Report | AdapterError:
    """List a broker's transactions, or return the error. `topics` are those with an open transaction.

    A broker that does not know yet that it is a coordinator lists nothing, without an error. Its own metadata
    is therefore read before and after.
    """
    try:
        if not topics:
            return _Report(await find_transactions([link], producers), ())
        before = await _fetch_coordinators(link, topics)
        transactions = await find_transactions([link], producers)
        return _Report(transactions, (before, await _fetch_coordinators(link, topics)))
    except AdapterError as error:
        return error


async def _fetch_coordinators(link: Link, topics: Collection[str]) -> tuple[_Leader, ...] | FailureReason:
    """Fetch the leaders of `__transaction_state`, or return why the broker's response lacks them.

    DescribeTransactions silently omits topics that the principal may not describe, so `topics` are checked too.
    """
    try:
        metadata = await read_named_metadata(link, sorted({TRANSACTION_TOPIC, *topics}))
    except RequestError as error:
        return FailureReason.from_error(error)
    for name, code in metadata.topic_errors.items():
        rejection = error_for_code(code, needs=f"Describe on Topic {name}")
        return FailureReason.from_error(rejection, f"cannot describe {name}: ")
    table = next((topic.table for topic in metadata.topics if topic.name == TRANSACTION_TOPIC), None)
    leaders = (
        ()
        if table is None
        else tuple(_Leader(partition.leader, partition.leader_epoch) for partition in partitions(table))
    )
    return leaders or FailureReason(f"{TRANSACTION_TOPIC} has no partitions")


def _agreed_coordinators(
    reports: Mapping[int, _Report], errors: Mapping[int, AdapterError]
) -> tuple[_Leader, ...] | FailureReason:
    """Return the coordinators if all of them responded, or else why one may be missing from the reports."""
    views = [leaders for report in reports.values() for leaders in report.leaders]
    if not views:
        return _failure_reason(*min(errors.items())) if errors else FailureReason("no broker was queried")
    leaders = views[0]
    if isinstance(leaders, FailureReason):
        return leaders
    for index, leader in enumerate(leaders):
        if leader.id < 0:
            return FailureReason(f"{TRANSACTION_TOPIC}-{index} has no leader")
        if leader.id in errors:
            return _failure_reason(leader.id, errors[leader.id])
        if leader.id not in reports:
            return FailureReason(f"broker {leader.id}, a transaction coordinator, was not queried")
    listed = [id_ for report in reports.values() for id_ in report.transactions]
    if any(other != leaders for other in views) or len(listed) != len(set(listed)):
        return FailureReason(f"the brokers disagree about the leaders of {TRANSACTION_TOPIC}")
    return leaders


def _failure_reason(broker: int, error: AdapterError) -> FailureReason:
    """Return why a broker did not report its transactions."""
    if isinstance(error, NotSupportedError):
        return _UNSUPPORTED_REASON
    return FailureReason.from_error(error, f"broker {broker} did not report its transactions: ")


async def _hidden_reason(
    brokers: Mapping[int, Link], coordinators: Sequence[_Leader]
) -> FailureReason | None:
    """Return why ListTransactions may omit an ID, or None if every coordinator lists all of its IDs."""
    probes: dict[int, list[str]] = {}
    for leader, probe in zip(coordinators, probe_names(len(coordinators)), strict=True):
        probes.setdefault(leader.id, []).append(probe)
    reasons = await asyncio.gather(
        *(_probe_coordinator(broker, brokers[broker], ids) for broker, ids in probes.items())
    )
    return next(filter(None, reasons), None)


async def _probe_coordinator(broker: int, link: Link, probe_ids: Sequence[str]) -> FailureReason | None:
    """Return why this coordinator may omit a transactional ID from its listing, or None if it omits none.

    Brokers can differ in their authorizer and their super users. A KRaft broker also reports itself as the
    leader before its coordinator takes over, and lists nothing until then. Only DescribeTransactions fails for
    such a partition, so `probe_ids` has one ID for each partition that the broker leads.
    """
    try:
        if not (
            await may_describe(link, probe_ids[:1]) and await may_describe(link, await _acl_samples(link))
        ):
            return _HIDDEN_REASON
    except AdapterError as error:
        return FailureReason.from_error(error, "cannot check whether ACLs hide the transactional ID: ")
    try:
        await describe_transactions(link, probe_ids)
    except AdapterError as error:
        return _failure_reason(broker, error)
    return None


async def _acl_samples(link: Link) -> list[str]:
    """Return one transactional ID for each set of IDs that match the same ACLs, and so get the same decision.

    The ACLs alone cannot show what is hidden, because only the broker knows our principal and the super users.
    """
    try:
        acls = await describe_acls(link, ResourceKind.TRANSACTIONAL_ID)
    except RequestError as error:
        if error.code == ErrorCode.SECURITY_DISABLED:
            return []
        raise
    literals = {acl.name for acl in acls if acl.pattern == AclPatternType.LITERAL} - {ANY_NAME}
    prefixes = {"", *(acl.name for acl in acls if acl.pattern == AclPatternType.PREFIXED)}
    # After a character that no ACL contains, a sample cannot match a longer prefix by accident.
    used = set("".join(literals | prefixes))
    separator = next(char for char in map(chr, count(ord("+"))) if char not in used)
    return sorted(literals | {f"{prefix}{separator}ktui-probe" for prefix in prefixes})


async def _recheck_open(suspects: Sequence[PartitionProducer]) -> dict[ProducerKey, bool]:
    """Return whether each transaction is still open, omitting those whose leader fails to report them."""
    by_leader: dict[Link, list[PartitionProducer]] = {}
    for suspect in suspects:
        by_leader.setdefault(suspect.leader, []).append(suspect)
    results = await asyncio.gather(
        *(_recheck_on_leader(leader, leader_suspects) for leader, leader_suspects in by_leader.items())
    )
    return {key: is_open for result in results for key, is_open in result.items()}


async def _recheck_on_leader(leader: Link, suspects: Sequence[PartitionProducer]) -> dict[ProducerKey, bool]:
    """Return whether each transaction on one leader is still open with the same producer epoch and start offset.

    Transactions that have received more records are omitted.
    """
    indexes: dict[str, set[int]] = {}
    for suspect in suspects:
        indexes.setdefault(suspect.topic, set()).add(suspect.partition)
    try:
        response = await describe_producers(
            leader, {topic: sorted(topic_indexes) for topic, topic_indexes in indexes.items()}
        )
    except AdapterError:
        return {}
    identity = attrgetter("id", "epoch", "open_since_offset")
    is_open: dict[ProducerKey, bool] = {}
    for suspect in suspects:
        if isinstance(producers := response.get((suspect.topic, suspect.partition)), tuple):
            current = next((p for p in producers if identity(p) == identity(suspect.producer)), None)
            # A producer that has written since may have added the partition to a live transaction.
            if current is None or current.last_sequence == suspect.producer.last_sequence:
                is_open[suspect.key] = current is not None
    return is_open
