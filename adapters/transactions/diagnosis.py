"""Collect the evidence for verdicts on open transactions. Only reads."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Final, NamedTuple, TypeAlias
from uuid import uuid4

from ktui.adapters.acls.model import ANY_NAME, Pattern, ResourceKind
from ktui.adapters.acls.requests.acls import describe_acls
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.errors import AdapterError, NotSupported, Refused
from ktui.adapters.common.steps import in_steps
from ktui.adapters.connections.link import Link
from ktui.adapters.protocol.error_codes import Code, refusal
from ktui.adapters.requests.describe_producers import ActiveProducer, describe_producers
from ktui.adapters.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.requests.metadata.request import fetch_metadata
from ktui.adapters.requests.transactions import Transaction, may_describe, transactions_of
from ktui.adapters.transactions.verdict import (
    CoordinatorView,
    TransactionStatus,
    TransactionVerdict,
    judge_transaction,
)
from ktui.frozen import frozen

Key: TypeAlias = tuple[str, int, int]
"""Topic, partition and producer ID."""
_STATE_TOPIC: Final = "__transaction_state"
_TOO_OLD: Final = "the brokers do not support ListTransactions (Kafka 3.0 and later do)"
_HIDDEN: Final = (
    "its transactional ID may be hidden from this principal (needs Describe on TransactionalId *)"
)


class PartitionProducer(NamedTuple):
    """A producer as the leader of one partition reported it."""

    topic: str
    partition: int
    producer: ActiveProducer
    leader: Link

    @property
    def key(self) -> Key:
        return self.topic, self.partition, self.producer.id


@frozen
class Diagnosis:
    """What the coordinators know about some producers."""

    transactions: Mapping[int, Transaction]
    """By producer ID."""
    verdicts: Mapping[Key, TransactionVerdict]
    """For each open transaction, except those that turned out to have ended meanwhile."""
    errors: Mapping[int, AdapterError]
    """By broker: why it did not report its transactions."""


class _Leader(NamedTuple):
    """The leader of one partition of `__transaction_state`; the ID is negative if there is none."""

    id: int
    epoch: int


class _Report(NamedTuple):
    """One broker's transactions, and the coordinators according to that broker before and after it listed them."""

    transactions: Mapping[int, Transaction]
    leaders: tuple[tuple[_Leader, ...] | AdapterError, ...]


async def diagnose(brokers: Mapping[int, Link], producers: Sequence[PartitionProducer]) -> Diagnosis:
    """Find the producers' transactions, and judge those that are open. An error makes a verdict unknown."""
    if not producers:
        return Diagnosis({}, {}, {})
    ids = {one.producer.id for one in producers}
    open_ones = [one for one in producers if one.producer.open_since_offset is not None]
    topics = {one.topic for one in open_ones}
    results = await asyncio.gather(*(_report(link, ids, topics) for link in brokers.values()))
    by_broker = dict(zip(brokers, results, strict=True))
    reports = {broker: one for broker, one in by_broker.items() if isinstance(one, _Report)}
    errors = {broker: one for broker, one in by_broker.items() if isinstance(one, AdapterError)}
    found = {id_: one for report in reports.values() for id_, one in report.transactions.items()}
    view = CoordinatorView(found, _incomplete_reason(reports, errors))
    if view.incomplete_reason is None and any(one.producer.id not in found for one in open_ones):
        view = replace(view, hidden_reason=await _hidden_reason(brokers[next(iter(reports))]))
    verdicts = {one.key: _judge(one, view, is_still_open=True) for one in open_ones}
    suspects = [one for one in open_ones if verdicts[one.key].status is TransactionStatus.HANGING]
    still_open = await _read_again(suspects)
    for one in suspects:
        if one.key not in still_open:
            verdicts[one.key] = _judge(one, view, is_still_open=False)
        elif not still_open[one.key]:
            del verdicts[one.key]
    return Diagnosis(found, verdicts, errors)


def _judge(one: PartitionProducer, view: CoordinatorView, *, is_still_open: bool) -> TransactionVerdict:
    return judge_transaction((one.topic, one.partition), one.producer, view, is_still_open=is_still_open)


async def _report(link: Link, producers: Collection[int], topics: Collection[str]) -> _Report | AdapterError:
    """List a broker's transactions; `topics` are those with an open transaction.

    A broker that does not know yet that it is a coordinator lists nothing, without an error. So its own metadata is
    read before and after.
    """
    try:
        if not topics:
            return _Report(await transactions_of([link], producers), ())
        before = await _coordinators(link, topics)
        transactions = await transactions_of([link], producers)
        return _Report(transactions, (before, await _coordinators(link, topics)))
    except AdapterError as error:
        return error


async def _coordinators(link: Link, topics: Collection[str]) -> tuple[_Leader, ...] | AdapterError:
    """Read the leaders of `__transaction_state`. Returns an error if the broker gave a response without them.

    DescribeTransactions silently omits topics that the principal may not describe, so `topics` are checked too.
    """
    try:
        raw = await fetch_metadata(link, sorted({_STATE_TOPIC, *topics}))
        metadata = await in_steps(MetadataDecoder().named(raw))
    except Refused as error:
        return error
    for name, code in metadata.topic_errors.items():
        reason = refusal(code, needs=f"Describe on Topic {name}")
        return AdapterError(f"cannot describe {name}: {reason}")
    table = next((topic.table for topic in metadata.topics if topic.name == _STATE_TOPIC), None)
    leaders = (
        () if table is None else tuple(_Leader(one.leader, one.leader_epoch) for one in partitions(table))
    )
    return leaders or AdapterError(f"{_STATE_TOPIC} has no partitions")


def _incomplete_reason(reports: Mapping[int, _Report], errors: Mapping[int, AdapterError]) -> str | None:
    """Return why a coordinator may be missing from the reports, or None if all of them responded."""
    views = [leaders for report in reports.values() for leaders in report.leaders]
    if not views:
        return _failure(*min(errors.items())) if errors else "no broker was queried"
    leaders = views[0]
    if isinstance(leaders, AdapterError):
        return str(leaders)
    for index, leader in enumerate(leaders):
        if leader.id < 0:
            return f"{_STATE_TOPIC}-{index} has no leader"
        if leader.id in errors:
            return _failure(leader.id, errors[leader.id])
        if leader.id not in reports:
            return f"broker {leader.id}, a transaction coordinator, was not queried"
    listed = [id_ for report in reports.values() for id_ in report.transactions]
    if any(other != leaders for other in views) or len(listed) != len(set(listed)):
        return f"the brokers disagree about the leaders of {_STATE_TOPIC}"
    return None


def _failure(broker: int, error: AdapterError) -> str:
    if isinstance(error, NotSupported):
        return _TOO_OLD
    return f"broker {broker} did not report its transactions: {error}"


async def _hidden_reason(link: Link) -> str | None:
    """Return why ListTransactions may have omitted an ID, or None if the principal may describe all of them.

    The ACLs alone cannot show this, because only the broker knows our principal and the super users. But the decision
    is the same for all IDs that match the same ACLs, so it is enough to describe one ID of each such set.
    """
    unused = f"ktui-{uuid4().hex}"
    try:
        if not await may_describe(link, [unused]):
            return _HIDDEN
        samples = {
            acl.name + unused if acl.pattern == Pattern.PREFIXED else acl.name
            for acl in await describe_acls(link, ResourceKind.TRANSACTIONAL_ID)
            if (acl.pattern, acl.name) != (Pattern.LITERAL, ANY_NAME)
        }
        return None if await may_describe(link, sorted(samples)) else _HIDDEN
    except AdapterError as error:
        if isinstance(error, Refused) and error.code == Code.SECURITY_DISABLED:
            return None
        return f"cannot check whether ACLs hide its transactional ID: {error}"


async def _read_again(suspects: Sequence[PartitionProducer]) -> dict[Key, bool]:
    """Return whether each transaction is still open. Those whose leader fails to report them are left out."""
    by_leader: dict[Link, list[PartitionProducer]] = {}
    for one in suspects:
        by_leader.setdefault(one.leader, []).append(one)
    results = await asyncio.gather(*(_read_at_leader(leader, some) for leader, some in by_leader.items()))
    return {key: is_open for result in results for key, is_open in result.items()}


async def _read_at_leader(leader: Link, suspects: Sequence[PartitionProducer]) -> dict[Key, bool]:
    indexes: dict[str, set[int]] = {}
    for one in suspects:
        indexes.setdefault(one.topic, set()).add(one.partition)
    try:
        response = await describe_producers(leader, {topic: sorted(some) for topic, some in indexes.items()})
    except AdapterError:
        return {}
    identity = attrgetter("id", "epoch", "open_since_offset")
    return {
        one.key: identity(one.producer) in map(identity, producers)
        for one in suspects
        if isinstance(producers := response.get((one.topic, one.partition)), tuple)
    }
