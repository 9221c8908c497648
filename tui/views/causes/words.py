"""Why a group is behind, in sentences: what it is, and the evidence with what can be done about it."""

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
"""Partitions in one sentence."""
TITLES: Final[Mapping[LagCause, str]] = {
    LagCause.STUCK_RECORD: "stuck at one record",
    LagCause.OPEN_TRANSACTION: "an open transaction",
    LagCause.MEMBERS_COME_AND_GO: "members come and go",
    LagCause.TOO_FEW_MEMBERS: "too few members",
    LagCause.HOT_PARTITION: "one hot partition",
    LagCause.TOO_SLOW: "too slow for what is written",
    LagCause.NO_MEMBERS: "nobody reads",
    LagCause.BROKER_TROUBLE: "trouble of a broker",
    LagCause.REBALANCING: "a rebalance that does not end",
    LagCause.RECORDS_LOST: "records lost",
    LagCause.BEYOND_END: "committed beyond the end",
}


def without_masked_keys(findings: Iterable[Finding], masks: Masks) -> tuple[Finding, ...]:
    """Keys that a rule masks are not shown."""
    return tuple(
        replace(one, key=None) if one.topic is not None and masks.rules_of(one.topic, RecordPart.KEY) else one
        for one in findings
    )


def place(finding: Finding) -> str:
    """`orders-2 @ 1234`; empty where it is about the whole group."""
    if finding.topic is None:
        return ""
    where = safe(finding.topic) + ("" if finding.partition is None else f"-{finding.partition}")
    return where if finding.offset is None else f"{where} @ {finding.offset}"


def evidence(finding: Finding, now: float) -> str:
    """What shows it, and what ends it, in plain sentences."""
    match finding.evidence:
        case StandsStill() as told:
            return _stands_still(told, finding, now)
        case HeldUp() as told:
            return _held_up(told, finding, now)
        case Left(who, times, within_s, is_at_one_record):
            record = (
                " None of them got past this record: it may be what ends them." if is_at_one_record else ""
            )
            return (
                f"{safe(who)} left {times} times in {age(within_s)}; nothing is read while partitions change hands."
                f"{record} Its log says why: it ends, or takes longer than max.poll.interval.ms for what it has read."
            )
        case FallsBehind() as told:
            return _falls_behind(told, finding)
        case Nobody(unread, has_others):
            who = "No member of the group reads it" if has_others else "The group has no member"
            return f"{who}, and {counted(unread, 'record')} {_wait(unread)}."
        case BrokerFails(broker, reason):
            who = "No broker leads it" if broker is None else f"Broker {broker}"
            return f"{who}: {safe(reason)}. The events of the cluster tell more."
        case GoesOn(state, for_s, members, committed_at):
            last = "" if committed_at is None else f", and the last commit was {age(now - committed_at)} ago"
            return (
                f"{safe(state)} for {age(for_s)} at least, with {counted(members, 'member')}{last}. One of them does"
                " not take part, and is waited for until its max.poll.interval.ms is over; a dead one, its session."
            )
        case Lost() as told:
            return _lost(told, now)
        case Beyond(committed, end):
            return (
                f"Committed was {number(committed)}, and the partition ends at {number(end)}: the topic was made anew,"
                " or lost records. auto.offset.reset decides where members go on; ktui group reset sets it."
            )


def _stands_still(told: StandsStill, finding: Finding, now: float) -> str:
    who = "Its member" if told.client is None else f"Client {safe(told.client)}"
    stood = "" if finding.since is None else f" for {age(now - finding.since)}"
    waits = f"{counted(told.unread, 'record')} {_wait(told.unread)}"
    behind = (
        f" {_listed(told.waiting)}, which it reads too, {_wait(len(told.waiting))} behind it."
        if told.waiting
        else ""
    )
    if not told.has_begun:
        where = (
            ""
            if finding.offset is not None
            else " It may be stuck at an older one: auto.offset.reset decides."
        )
        return f"{who} has committed nothing of it{stood}, and {waits}: it is stuck, or never commits.{where}{behind}"
    seldom = "" if told.is_pause_known else " Too few commits are known to tell whether it commits seldom."
    batch = ""
    if told.at_once > 1:
        batch = f" It commits some {number(told.at_once)} at a time: the cause may be one of the next."
    key = "" if finding.key is None else f" (key {_short(finding.key)})"
    is_later = told.committed is not None
    gap = (
        f" It committed {number(told.committed)}, where no record lies; this is the next." if is_later else ""
    )
    return f"{who} has not got past it{key}{stood}; {waits}.{gap}{seldom}{batch}{behind}"


def _listed(parts: Sequence[TopicPartition]) -> str:
    """`orders-0, orders-1 and 4 more`."""
    named = ", ".join(f"{safe(topic)}-{index}" for topic, index in parts[:_NAMED])
    left = len(parts) - _NAMED
    return f"{named} and {number(left)} more" if left > 0 else named


def _wait(count: int) -> str:
    return "waits" if count == 1 else "wait"


def _held_up(told: HeldUp, finding: Finding, now: float) -> str:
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
    """Explain the verdict and what to do. Only a hanging transaction gets the abort command."""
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
                f"Whether it is live or hanging is unknown: {safe(transaction.verdict.reason or '')}."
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
    if transaction.since is None or transaction.timeout_s is None:
        return "The coordinator aborts it when it times out."
    if transaction.timeout_s >= _NO_TIMEOUT_S:
        return "It has no timeout."
    left_s = transaction.since + transaction.timeout_s - now
    if left_s <= 0:
        return "It has timed out, so the coordinator is about to abort it."
    return f"It times out in {age(left_s)}, and the coordinator then aborts it."


def _falls_behind(told: FallsBehind, finding: Finding) -> str:
    pace = f"{rate(told.written)} records a second are written and {rate(told.read)} are read"
    if finding.cause is LagCause.HOT_PARTITION:
        share = "" if told.share is None else f"It gets {told.share:.0%} of the records of its topic: "
        which = "the same key" if finding.key is None else f"the key {_short(finding.key)}"
        key = "" if told.key_share is None else f" {told.key_share:.0%} of them have {which}."
        return f"{share}{pace}.{key}"
    members = counted(told.members, "member")
    if finding.cause is LagCause.TOO_FEW_MEMBERS:
        needed = "" if told.needed is None else f"; {told.needed} would keep up, at this pace"
        return f"{pace}, by {members} for {counted(told.partitions, 'partition')}{needed}."
    return f"{pace}, by {members} for {counted(told.partitions, 'partition')}: more members would not help."


def _short(key: bytes) -> str:
    text = safe(key[: _LONGEST_KEY + 1].decode("utf-8", "backslashreplace"))
    return text if len(text) <= _LONGEST_KEY else f"{text[:_LONGEST_KEY]}…"


def _lost(told: Lost, now: float) -> str:
    if told.count:
        older = "" if told.older_than is None else f" older than {age(now - told.older_than)}"
        return f"{counted(told.count, 'record')}{older} {_were(told.count)} deleted before the group had read them."
    if told.deleted_at is None:
        return (
            "Nothing yet, but the first unread record is among the oldest, and the partition has nearly reached"
            " retention.bytes."
        )
    return f"Nothing yet, but retention may delete the first unread record in {age(max(0.0, told.deleted_at - now))}."


def _were(count: int) -> str:
    return "was" if count == 1 else "were"


def began_at(facts: GroupFacts, findings: Sequence[Finding]) -> float | None:
    """Since when the group is behind: as its causes tell, else since its oldest unread record was written."""
    known = [one.since for one in findings if one.since is not None]
    unread = [
        part.unread.at for part in facts.parts if part.unread is not None and part.unread.at is not None
    ]
    return min(known or (at for at in unread if at <= facts.now), default=None) if findings else None


def so_far(facts: GroupFacts) -> str:
    """What stands while watching longer may tell a cause."""
    lag = sum(part.lag for part in facts.parts)
    waits = f"{counted(lag, 'record')} {_wait(lag)}. " if lag else ""
    return f"{waits}Stay here: the answer comes within {age(max(1.0, LONGEST_S - facts.watched_s))}."


def all_is_well(facts: GroupFacts) -> str:
    """What stands where there is no cause."""
    lag = sum(part.lag for part in facts.parts)
    wait = f"{counted(lag, 'record')} {_wait(lag)}"
    if lag and facts.is_empty:
        return f"The group has no member, and {wait}."
    if all(part.lag <= 1 for part in facts.parts) and is_off_by_one(facts):
        return (
            "The consumers seem to commit the offset of the last processed record instead of the next one: every"
            " partition stops one offset before its end. If so, nothing is waiting, but a restart processes these"
            " records again. Commit the offset plus one."
        )
    if lag and facts.unknown:
        return f"No cause is known; {wait}."
    if lag and is_unsettled(facts):
        return f"It was watched for too short a time to say why {wait}."
    if paused := next((part for part in facts.parts if has_paused(part, facts.now)), None):
        where, for_s = (
            f"{safe(paused.topic)}-{paused.index}",
            facts.now - (paused.stands_since(facts.now) or 0.0),
        )
        return f"No cause is known yet: {where} has not moved for {age(for_s)}, and {wait}."
    if lag:
        return f"No cause was found: it reads, and {wait}."
    if facts.is_awaited or any(part.committed is not None and part.end is None for part in facts.parts):
        return "The lag is unknown: a broker did not return the offsets."
    if facts.is_partial:
        return "Whether it is behind is not known: this principal may not describe all of its topics."
    if all(part.committed is None for part in facts.parts):
        return doubt(facts) or "It has committed nothing on topics that this principal may describe."
    where = (
        " on the topics that this principal may describe" if facts.is_empty and not facts.knows_past else ""
    )
    return doubt(facts) or f"It is not behind{where}."


def doubt(facts: GroupFacts) -> str | None:
    """What cannot be told of members that have committed nothing."""
    new = sum(
        part.committed is None and part.begins_at is None and (part.end or 0) > (part.start or 0)
        for part in facts.parts
    )
    if not new:
        return None
    return (
        f"Nothing was committed in {counted(new, 'partition')} with records: the members wait for new ones"
        " (auto.offset.reset=latest), are stuck at the first one (earliest), or keep their offsets elsewhere."
    )
