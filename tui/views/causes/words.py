"""Explains the causes of consumer lag in sentences, with the evidence and advice for each."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import Masks
from ktui.adapters.groups.causes.facts import GroupFacts, OpenTransaction
from ktui.adapters.groups.causes.finding import (
    Beyond,
    BrokerFails,
    FallsBehind,
    Finding,
    GoesOn,
    HeldUp,
    LagCause,
    Left,
    Lost,
    Nobody,
    StandsStill,
)
from ktui.adapters.groups.causes.standing import has_paused, is_off_by_one
from ktui.adapters.groups.causes.unsettled import LONGEST_S, is_unsettled
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.text.formats import age, counted, number, rate
from ktui.tui.text.sanitise import safe

_LONGEST_KEY: Final = 60
_NO_TIMEOUT_S: Final = (2**31 - 1) / 1000
"""The timeout of a transaction that takes part in a two-phase commit (KIP-939)."""
_NAMED: Final = 3
"""The maximum number of partitions named in one sentence."""
TITLES: Final[Mapping[LagCause, str]] = {
    LagCause.STUCK_RECORD: "stuck on one record",
    LagCause.OPEN_TRANSACTION: "open transaction",
    LagCause.MEMBERS_COME_AND_GO: "members keep leaving",
    LagCause.TOO_FEW_MEMBERS: "too few members",
    LagCause.HOT_PARTITION: "hot partition",
    LagCause.TOO_SLOW: "consumers too slow",
    LagCause.NO_MEMBERS: "no consumers",
    LagCause.BROKER_TROUBLE: "broker problem",
    LagCause.REBALANCING: "stuck rebalance",
    LagCause.RECORDS_LOST: "records lost",
    LagCause.BEYOND_END: "offset beyond the log end",
}


def without_masked_keys(findings: Iterable[Finding], masks: Masks) -> tuple[Finding, ...]:
    """Return the findings, removing the record key from those whose topic has a mask rule for keys."""
    return tuple(
        replace(one, key=None) if one.topic is not None and masks.rules_of(one.topic, RecordPart.KEY) else one
        for one in findings
    )


def place(finding: Finding) -> str:
    """Format a finding's position, such as `orders-2 @ 1234`, or return "" if it applies to the whole group."""
    if finding.topic is None:
        return ""
    where = safe(finding.topic) + ("" if finding.partition is None else f"-{finding.partition}")
    return where if finding.offset is None else f"{where} @ {finding.offset}"


def evidence(finding: Finding, now: float) -> str:
    """Return sentences that describe a finding's evidence and how to resolve it."""
    match finding.evidence:
        case StandsStill() as told:
            return _stands_still(told, finding, now)
        case HeldUp() as told:
            return _held_up(told, finding, now)
        case Left(who, times, within_s, is_at_one_record):
            record = " No member got past this record, so it may be the cause." if is_at_one_record else ""
            return (
                f"{safe(who)} left {times} times in {age(within_s)}, and each rebalance pauses consumption."
                f"{record} Check the consumer's log: it either exits or exceeds max.poll.interval.ms."
            )
        case FallsBehind() as told:
            return _falls_behind(told, finding)
        case Nobody(unread, has_others):
            who = "No member is assigned to this topic" if has_others else "The group has no members"
            return f"{who}, and {counted(unread, 'record')} {_wait(unread)}."
        case BrokerFails(broker, reason):
            who = "The partition has no leader" if broker is None else f"Broker {broker}"
            return f"{who}: {safe(reason)}. See the cluster events for details."
        case GoesOn(state, for_s, members, committed_at):
            last = "" if committed_at is None else f", and the last commit was {age(now - committed_at)} ago"
            return (
                f"The group has been in {safe(state)} for at least {age(for_s)} with {counted(members, 'member')}"
                f"{last}. One member has not rejoined. The coordinator waits for it until max.poll.interval.ms"
                " expires, or until its session times out if it has died."
            )
        case Lost() as told:
            return _lost(told, now)
        case Beyond(committed, end):
            return (
                f"The committed offset is {number(committed)}, but the end offset is {number(end)}. The topic was"
                " recreated or lost records. Consumers resume according to auto.offset.reset. To choose the offset"
                " yourself, run ktui group reset."
            )


def _stands_still(told: StandsStill, finding: Finding, now: float) -> str:
    """Explain that a consumer is stuck on a record or has never committed, with any caveats."""
    who = "The consumer" if told.client is None else f"Client {safe(told.client)}"
    stood = "" if finding.since is None else f" for {age(now - finding.since)}"
    waits = f"{counted(told.unread, 'record')} {_wait(told.unread)}"
    behind = f" This also blocks {_listed(told.waiting)} on the same consumer." if told.waiting else ""
    if not told.has_begun:
        where = (
            ""
            if finding.offset is not None
            else " Depending on auto.offset.reset, it may be stuck on an older record."
        )
        return (
            f"{who} has not committed an offset for this partition{stood}, and {waits}."
            f" It is either stuck or never commits.{where}{behind}"
        )
    seldom = "" if told.is_pause_known else " It may just commit rarely: too few commits are known to tell."
    batch = ""
    if told.at_once > 1:
        batch = (
            f" It commits about {number(told.at_once)} records at a time, so a later record may be the cause."
        )
    key = "" if finding.key is None else f" (key {_short(finding.key)})"
    is_later = told.committed is not None
    gap = (
        f" The committed offset {number(told.committed)} has no record, so the next record is shown."
        if is_later
        else ""
    )
    return f"{who} has been stuck on this record{key}{stood}, and {waits}.{gap}{seldom}{batch}{behind}"


def _listed(parts: Sequence[TopicPartition]) -> str:
    """Format a shortened list of partitions, such as `orders-0, orders-1, orders-2 and 4 more`."""
    named = ", ".join(f"{safe(topic)}-{index}" for topic, index in parts[:_NAMED])
    left = len(parts) - _NAMED
    return f"{named} and {number(left)} more" if left > 0 else named


def _wait(count: int) -> str:
    """Return "is waiting" or "are waiting" to agree with `count`."""
    return "is waiting" if count == 1 else "are waiting"


def _held_up(told: HeldUp, finding: Finding, now: float) -> str:
    """Explain which open transaction blocks read_committed consumers, and what to do about it."""
    held_by = told.transaction
    name = held_by.transactional_id
    whose = (
        f"producer {held_by.producer_id}"
        if name is None
        else f"{safe(name)} (producer {held_by.producer_id})"
    )
    opened = "is open" if held_by.since is None else f"has been open for {age(now - held_by.since)}"
    return (
        f"The transaction of {whose} {opened} and holds back {counted(told.waiting, 'offset')} from"
        f" read_committed consumers. {_transaction_advice(held_by, finding, now)}"
    )


def _transaction_advice(transaction: OpenTransaction, finding: Finding, now: float) -> str:
    """Explain a transaction's status and what to do. Only a hanging transaction gets the abort command."""
    match transaction.verdict.status:
        case TransactionStatus.LIVE:
            return (
                f"It is live: its producer can still commit it. {_timeout(transaction, now)} Wait, or check the"
                " producer. Do not abort it manually: that would break its atomicity."
            )
        case TransactionStatus.COMPLETING:
            return (
                f"It is completing ({safe(transaction.state or '')}), but the coordinator has not written the marker"
                " yet. Check that the partition has a leader and enough in-sync replicas. Do not abort it manually."
            )
        case TransactionStatus.UNKNOWN:
            return (
                f"Cannot tell if it is live or hanging: {safe(transaction.verdict.reason or '')}."
                " Do not abort it manually: that would break the atomicity of a live transaction."
            )
        case TransactionStatus.HANGING:
            return (
                "It is hanging: no coordinator will end it. Aborting it permanently hides its records on this"
                " partition from read_committed consumers, even if it was committed on other partitions. To abort"
                " it, stop its producer, check that it is still hanging, then run: kafka-transactions.sh"
                f" --bootstrap-server … abort --topic {safe(finding.topic or '')} --partition {finding.partition}"
                f" --start-offset {transaction.offset}"
            )


def _timeout(transaction: OpenTransaction, now: float) -> str:
    """Return a sentence that says when the coordinator will abort an open transaction."""
    if transaction.since is None or transaction.timeout_s is None:
        return "The coordinator aborts it when it times out."
    if transaction.timeout_s >= _NO_TIMEOUT_S:
        return "It has no timeout."
    left_s = transaction.since + transaction.timeout_s - now
    if left_s <= 0:
        return "It has timed out, so the coordinator is about to abort it."
    return f"It times out in {age(left_s)}, and the coordinator then aborts it."


def _falls_behind(told: FallsBehind, finding: Finding) -> str:
    """Explain lag caused by a hot partition, too few members or slow consumers, comparing the two rates."""
    pace = f"Producers write {rate(told.written)} records per second and the group consumes {rate(told.read)}"
    if finding.cause is LagCause.HOT_PARTITION:
        share = (
            "" if told.share is None else f"This partition receives {told.share:.0%} of the topic's records. "
        )
        which = "the same key" if finding.key is None else f"the key {_short(finding.key)}"
        key = "" if told.key_share is None else f" {told.key_share:.0%} of the records have {which}."
        return f"{share}{pace}.{key}"
    size = f"{counted(told.members, 'member')} for {counted(told.partitions, 'partition')}"
    if finding.cause is LagCause.TOO_FEW_MEMBERS:
        needed = "" if told.needed is None else f" At this rate, it needs {told.needed} members to keep up."
        return f"{pace}, with {size}.{needed}"
    return f"{pace}, with {size}. Adding members would not help."


def _short(key: bytes) -> str:
    """Decode a record key for display, and truncate it if it is too long."""
    text = safe(key[: _LONGEST_KEY + 1].decode("utf-8", "backslashreplace"))
    return text if len(text) <= _LONGEST_KEY else f"{text[:_LONGEST_KEY]}…"


def _lost(told: Lost, now: float) -> str:
    """Explain that retention has deleted, or is about to delete, records that were not consumed."""
    if told.count:
        older = "" if told.older_than is None else f" older than {age(now - told.older_than)}"
        return f"{counted(told.count, 'record')}{older} {_were(told.count)} deleted before being consumed."
    if told.deleted_at is None:
        return (
            "No records are lost yet, but the first unconsumed record is among the oldest, and the partition has"
            " nearly reached retention.bytes."
        )
    left = age(max(0.0, told.deleted_at - now))
    return f"No records are lost yet, but retention may delete the first unconsumed record in {left}."


def _were(count: int) -> str:
    return "was" if count == 1 else "were"


def began_at(facts: GroupFacts, findings: Sequence[Finding]) -> float | None:
    """Return when the group began to lag, or None if there are no findings or the time is unknown.

    This is the earliest start time of any finding, or else the timestamp of the oldest unconsumed record.
    """
    known = [one.since for one in findings if one.since is not None]
    unread = [
        part.unread.at for part in facts.parts if part.unread is not None and part.unread.at is not None
    ]
    return min(known or (at for at in unread if at <= facts.now), default=None) if findings else None


def so_far(facts: GroupFacts) -> str:
    """Return the message shown while the group is still being observed, with its lag and the time remaining."""
    lag = sum(part.lag for part in facts.parts)
    waits = f"{counted(lag, 'record')} {_wait(lag)}. " if lag else ""
    return f"{waits}The diagnosis will be ready within {age(max(1.0, LONGEST_S - facts.watched_s))}."


def all_is_well(facts: GroupFacts) -> str:
    """Return the message shown when no cause was found.

    It says that the group is not lagging, or why its lag or the cause of the lag is unknown.
    """
    lag = sum(part.lag for part in facts.parts)
    wait = f"{counted(lag, 'record')} {_wait(lag)}"
    if lag and facts.is_empty:
        return f"The group has no members, and {wait}."
    if all(part.lag <= 1 for part in facts.parts) and is_off_by_one(facts):
        return (
            "The consumers seem to commit the offset of the last processed record instead of the next one: every"
            " partition stops one offset before its end. If so, nothing is waiting, but a restart processes these"
            " records again. Commit the offset plus one."
        )
    if lag and facts.unknown:
        return f"It is unknown why {wait}."
    if lag and is_unsettled(facts):
        return f"The group was not observed for long enough to tell why {wait}."
    if paused := next((part for part in facts.parts if has_paused(part, facts.now)), None):
        where, for_s = (
            f"{safe(paused.topic)}-{paused.index}",
            facts.now - (paused.stands_since(facts.now) or 0.0),
        )
        return (
            f"The cause is still unknown. The offset of {where} has not moved for {age(for_s)}, and {wait}."
        )
    if lag:
        return f"No cause was found. The group is consuming, and {wait}."
    if facts.is_awaited or any(part.committed is not None and part.end is None for part in facts.parts):
        return "The lag is unknown: a broker did not return the offsets."
    if facts.is_partial:
        return "The lag is unknown: you are not authorized to describe all of the group's topics."
    if all(part.committed is None for part in facts.parts):
        return doubt(facts) or "The group has no committed offsets on topics that you can describe."
    where = " on the topics that you can describe" if facts.is_empty and not facts.knows_past else ""
    return doubt(facts) or f"The group is not lagging{where}."


def doubt(facts: GroupFacts) -> str | None:
    """Return a caveat about non-empty partitions without committed offsets, or None if there are none."""
    new = sum(
        part.committed is None and part.begins_at is None and (part.end or 0) > (part.start or 0)
        for part in facts.parts
    )
    if not new:
        return None
    return (
        f"No offsets are committed for {counted(new, 'non-empty partition')}. The consumers may be waiting for new"
        " records (auto.offset.reset=latest), stuck on the first record (earliest), or storing offsets elsewhere."
    )
