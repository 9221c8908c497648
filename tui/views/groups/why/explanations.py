"""Explains the causes of consumer lag in sentences, with the evidence and advice for each."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.formats import and_more, counted, first_few
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.groups.why.facts import GroupFacts, OpenTransaction, PartitionFacts
from ktui.adapters.groups.why.finding import (
    BeyondEndEvidence,
    BrokerEvidence,
    Finding,
    LagCause,
    LostRecordsEvidence,
    MemberChurnEvidence,
    MissingSourceEvidence,
    NoMembersEvidence,
    OpenTransactionEvidence,
    RebalanceEvidence,
    StuckRecordEvidence,
    ThroughputEvidence,
)
from ktui.adapters.groups.why.inconclusive import MAX_INSPECTION_S, is_inconclusive
from ktui.adapters.groups.why.rules import possible_losses
from ktui.adapters.groups.why.stalls import (
    has_paused,
    is_off_by_one,
    is_stalled,
    rests_off_by_one,
    uses_manual_assignment,
)
from ktui.adapters.records.decoding.binary_keys import is_mostly_printable, read_binary
from ktui.adapters.records.decoding.formats import is_text, read_scalar
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.text.formats import age, number, rate
from ktui.tui.text.sanitise import safe
from ktui.tui.text.subscriptions import subscription_terms
from ktui.tui.text.transactions import abort_command, fence_command

_MAX_KEY_LENGTH: Final = 60
_NO_TIMEOUT_S: Final = (2**31 - 1) / 1000
"""The timeout of a transaction that takes part in a two-phase commit (KIP-939)."""
_MAX_LISTED_PARTITIONS: Final = 3
"""The maximum number of partitions named in one sentence."""
TITLES: Final[Mapping[LagCause, str]] = {
    LagCause.STUCK_RECORD: "stuck on one record",
    LagCause.OPEN_TRANSACTION: "open transaction",
    LagCause.MEMBERS_COME_AND_GO: "members keep leaving",
    LagCause.TOO_FEW_MEMBERS: "too few members",
    LagCause.HOT_PARTITION: "hot partition",
    LagCause.TOO_SLOW: "consumers too slow",
    LagCause.NO_MEMBERS: "no consumers",
    LagCause.BROKER_PROBLEM: "broker problem",
    LagCause.REBALANCING: "stuck rebalance",
    LagCause.RECORDS_LOST: "records lost",
    LagCause.BEYOND_END: "offset beyond the log end",
    LagCause.MISSING_SOURCE_TOPIC: "missing source topic",
}


def without_masked_keys(findings: Iterable[Finding], masks: Masks) -> tuple[Finding, ...]:
    """Return the findings, removing the record key from those whose topic has a mask rule for keys."""
    return tuple(
        replace(finding, key=None)
        if finding.topic is not None and masks.rules_for(finding.topic, RecordPart.KEY)
        else finding
        for finding in findings
    )


def format_finding_position(finding: Finding) -> str:
    """Format a finding's position, such as `orders-2 @ 1234`, or return "" if it applies to the whole group."""
    if finding.topic is None:
        return ""
    where = safe(finding.topic) + ("" if finding.partition is None else f"-{finding.partition}")
    return where if finding.offset is None else f"{where} @ {finding.offset}"


def explain_finding(finding: Finding, now: float) -> str:
    """Return sentences that describe a finding's evidence and how to resolve it."""
    evidence = _explain_evidence(finding, now)
    last_commit = _describe_last_commit(finding, now)
    if isinstance(finding.evidence, OpenTransactionEvidence):  # Nothing may follow its command.
        return f"{last_commit} {evidence}".lstrip()
    return evidence + last_commit


def _describe_last_commit(finding: Finding, now: float) -> str:
    """Say when the offset last moved and how many members have left since, unless the evidence already has."""
    if finding.last_commit is None:
        return ""
    (topic, index), at, is_exact, departures = finding.last_commit
    if finding.cause is LagCause.STUCK_RECORD and not departures:
        return ""
    elapsed = age(max(0.0, now - at))
    moved = f"last moved {elapsed} ago" if is_exact else f"has not moved for at least {elapsed}"
    left = f", and {counted(departures, 'member')} left after that" if departures else ""
    return f" The offset of {safe(topic)}-{index} {moved}{left}."


def _explain_evidence(finding: Finding, now: float) -> str:
    match finding.evidence:
        case StuckRecordEvidence() as observed:
            return _explain_stuck_record(observed, finding, now)
        case OpenTransactionEvidence() as observed:
            return _explain_open_transaction(observed, finding, now)
        case MemberChurnEvidence() as observed:
            return _explain_member_churn(observed)
        case ThroughputEvidence() as observed:
            return _explain_throughput(observed, finding)
        case NoMembersEvidence(unread, is_not_ready=True):
            return (
                f"The Streams group is NotReady, so its members get no tasks, and {counted(unread, 'record')}"
                f" {_waiting_phrase(unread)}. Check the application's log for a topic that is missing, cannot be"
                " created or has the wrong number of partitions."
            )
        case NoMembersEvidence(unread, has_others):
            subject = "No member is assigned to this topic" if has_others else "The group has no members"
            return f"{subject}, and {counted(unread, 'record')} {_waiting_phrase(unread)}."
        case BrokerEvidence(broker, reason):
            subject = "The partition has no leader" if broker is None else f"Broker {broker}"
            return f"{subject}: {safe(reason)}. See the cluster events for details."
        case RebalanceEvidence(state, for_s, members, committed_at):
            at = None if finding.last_commit else committed_at
            last = "" if at is None else f", and the last commit was {age(now - at)} ago"
            return (
                f"The group has been in {safe(state)} for at least {age(for_s)} with "
                f"{counted(members, 'member')}{last}. One member has not rejoined. The coordinator waits "
                "until max.poll.interval.ms expires or, if the member has died, until its session times out."
            )
        case LostRecordsEvidence() as observed:
            return _explain_lost_records(observed, now)
        case BeyondEndEvidence() as observed:
            return _explain_beyond_end(observed, finding)
        case MissingSourceEvidence(is_running):
            effect = "Its members get no tasks" if is_running else "It cannot start"
            return (
                f"The application reads {safe(finding.topic or '')}, which does not exist. {effect} until you create"
                " the topic. If the name is wrong, correct it in the application, export any offsets and"
                " delete the group: Kafka rejects a changed topology for an existing Streams group."
            )


def _explain_beyond_end(observed: BeyondEndEvidence, finding: Finding) -> str:
    """Explain what an offset beyond the end means for the group's consumers."""
    offsets = f"{number(observed.committed)}, but the end offset is {number(observed.end)}"
    if finding.is_share_group:
        return (
            f"The start offset is {offsets}. The share group skips all records before its start offset."
            " To consume them, run ktui group reset."
        )
    return (
        f"The committed offset is {offsets}. The topic was recreated or lost records. Consumers resume according"
        " to their offset reset policy. To choose the offset yourself, run ktui group reset."
    )


def _explain_member_churn(observed: MemberChurnEvidence) -> str:
    uncommitted = observed.uncommitted
    never = f"The group has no committed offset for {_name_partitions(uncommitted)}. " if uncommitted else ""
    record = " No member got past this record, so it may be the cause." if observed.is_at_one_record else ""
    return (
        f"{never}{safe(observed.who)} left {observed.times} times in {age(observed.within_s)}, and each rebalance "
        f"pauses consumption.{record} Check the consumer's log: the consumer either exits or exceeds "
        "max.poll.interval.ms."
    )


def _explain_stuck_record(observed: StuckRecordEvidence, finding: Finding, now: float) -> str:
    """Explain that a consumer is stuck on a record or has never committed, with any caveats."""
    subject = "The consumer" if observed.client is None else f"Client {safe(observed.client)}"
    at_least = "at least " if observed.may_be_older else ""
    duration = "" if finding.since is None else f" for {at_least}{age(now - finding.since)}"
    backlog = f"{counted(observed.unread, 'record')} {_waiting_phrase(observed.unread)}"
    blocked = (
        f" This also blocks {_format_partition_list(observed.waiting)} on the same consumer."
        if observed.waiting
        else ""
    )
    if finding.is_share_group:
        # A share group's past is not logged, so the time can be the record's age, from before a reset.
        at_most = "" if finding.since is None else f" for up to {age(now - finding.since)}"
        return _explain_stuck_share_partition(backlog, at_most)
    if observed.has_left:
        subject = "The group"
    if not observed.has_begun:
        offset_caveat = (
            ""
            if finding.offset is not None
            else " Depending on its offset reset policy, it may be stuck on an older record."
        )
        return (
            f"{subject} has not committed an offset for this partition{duration}, and {backlog}."
            f" It is either stuck or never commits.{offset_caveat}{blocked}"
        )
    if observed.may_have_hung:
        return (
            f"The group has not committed on this partition{duration}, and {backlog}. Commits stopped on several"
            " partitions, so the consumer may have hung, and this record may be fine. Check the consumer's log"
            f" before you skip a record.{blocked}"
        )
    key = "" if finding.key is None else f" (key {_format_key(finding.key)})"
    doubts = "".join(f" {doubt}" for doubt in _doubts_about_record(observed))
    return f"{subject} has been stuck on this record{key}{duration}, and {backlog}.{doubts}{blocked}"


def _doubts_about_record(observed: StuckRecordEvidence) -> Iterator[str]:
    """Yield the reasons why the record that is shown may not be the one that stopped the consumer."""
    if observed.committed is not None:
        yield f"The committed offset {number(observed.committed)} has no record, so the next record is shown."
    if not observed.is_pause_known:
        yield "The consumer may just commit rarely: too few commits have been seen to be sure."
    if observed.open_session_s is not None:
        yield (
            "The consumer may have died instead: it remains a member until its session timeout of "
            f"{age(observed.open_session_s)} expires."
        )
    if observed.at_once > 1:
        yield (
            f"The consumer commits about {number(observed.at_once)} records at a time, so a later record may be "
            "the cause."
        )


def _explain_stuck_share_partition(backlog: str, duration: str) -> str:
    """Explain a stall in a share group, whose records belong to no single member and need no skipping."""
    return (
        f"The share group's start offset has not moved{duration}, and {backlog}. An unacknowledged record is"
        " delivered again after share.record.lock.duration.ms, and given up after share.delivery.count.limit"
        " attempts. Check that the consumers still poll and acknowledge."
    )


def _format_partition_list(partitions: Sequence[TopicPartition]) -> str:
    """Format a shortened list of partitions, such as `orders-0, orders-1, orders-2 and 4 more`."""
    names = ", ".join(f"{safe(topic)}-{index}" for topic, index in partitions[:_MAX_LISTED_PARTITIONS])
    return names + and_more(len(partitions) - _MAX_LISTED_PARTITIONS)


def _waiting_phrase(count: int) -> str:
    """Return "is waiting" or "are waiting" to agree with `count`."""
    return "is waiting" if count == 1 else "are waiting"


def _explain_open_transaction(observed: OpenTransactionEvidence, finding: Finding, now: float) -> str:
    """Explain which open transaction blocks read_committed consumers, and what to do about it."""
    transaction = observed.transaction
    name = transaction.transactional_id
    owner = (
        f"producer {transaction.producer_id}"
        if name is None
        else f"{safe(name)} (producer {transaction.producer_id})"
    )
    opened = "is open" if transaction.since is None else f"has been open for {age(now - transaction.since)}"
    readers = (
        "share groups with share.isolation.level=read_committed"
        if finding.is_share_group
        else "read_committed consumers"
    )
    return (
        f"The transaction of {owner} {opened} and holds back {counted(observed.waiting, 'offset')} from"
        f" {readers}. {_transaction_advice(transaction, finding, now)}"
    )


def _transaction_advice(transaction: OpenTransaction, finding: Finding, now: float) -> str:
    """Explain a transaction's status and what to do. Only a hanging transaction gets the abort command."""
    match transaction.verdict.status:
        case TransactionStatus.LIVE:
            return (
                f"It is live: its producer can still commit it. {_describe_timeout(transaction, now)}"
                " Wait, or check the producer. Do not abort it manually: that would break its atomicity."
                + _fence_advice(transaction)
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
                " it, run: " + abort_command(finding.topic or "", finding.partition, transaction.offset)
            )


def _fence_advice(transaction: OpenTransaction) -> str:
    """Return the sentence that explains how to end a live transaction early."""
    if transaction.transactional_id is None:
        return ""
    return (
        " To end it now on all its partitions, which usually stops the application, run:"
        f" {fence_command(transaction.transactional_id)}"
    )


def _describe_timeout(transaction: OpenTransaction, now: float) -> str:
    """Return a sentence that says when the coordinator will abort an open transaction."""
    if transaction.since is None or transaction.timeout_s is None:
        return "The coordinator aborts it when it times out."
    if transaction.timeout_s >= _NO_TIMEOUT_S:
        return "It has no timeout."
    left_s = transaction.since + transaction.timeout_s - now
    if left_s <= 0:
        return "It has timed out, so the coordinator is about to abort it."
    return f"It times out in {age(left_s)}, and the coordinator then aborts it."


def _explain_throughput(observed: ThroughputEvidence, finding: Finding) -> str:
    """Explain lag caused by a hot partition, too few members or slow consumers, comparing the two rates."""
    rates = f"Producers write {rate(observed.written)} records per second and the group consumes {rate(observed.read)}"
    if finding.cause is LagCause.HOT_PARTITION:
        share = (
            ""
            if observed.share is None
            else f"This partition receives {observed.share:.0%} of the topic's records. "
        )
        key_phrase = "the same key" if finding.key is None else f"the key {_format_key(finding.key)}"
        key = (
            ""
            if observed.key_share is None
            else f" {observed.key_share:.0%} of the records have {key_phrase}."
        )
        return f"{share}{rates}.{key}"
    if not observed.members:
        return f"{rates}. Its consumers commit without joining the group."
    size = f"{counted(observed.members, 'member')} for {counted(observed.partitions, 'partition')}"
    if finding.cause is LagCause.TOO_FEW_MEMBERS:
        needed = (
            ""
            if observed.needed is None
            else f" At this rate, the group needs {observed.needed} members to keep up."
        )
        return f"{rates}, with {size}.{needed}"
    return f"{rates}, with {size}. Adding members would not help."


def _format_key(key: bytes) -> str:
    """Decode a record key for display, and truncate it if it is too long."""
    # Without a sample, a key that starts like a schema ID cannot be told from a large Long.
    if not (has_schema_prefix(key) or is_mostly_printable(key)) and (scalar := read_scalar(key)):
        return scalar.text
    start = key[: _MAX_KEY_LENGTH + 1]
    text = safe(start.decode("utf-8", "backslashreplace") if is_text(key) else read_binary(start).text)
    return text if len(text) <= _MAX_KEY_LENGTH else f"{text[:_MAX_KEY_LENGTH]}…"


def _explain_lost_records(observed: LostRecordsEvidence, now: float) -> str:
    """Explain that retention has deleted, or is about to delete, records that were not consumed."""
    if observed.is_skipped:
        return (
            f"About {counted(observed.count, 'record')} {_was_or_were(observed.count)} probably deleted before being"
            " consumed: the group was at the retention limit when one commit advanced by far more than usual, over"
            " offsets that no longer exist."
        )
    if observed.count:
        older = "" if observed.older_than is None else f" older than {age(now - observed.older_than)}"
        records = counted(observed.count, "record")
        return f"{records}{older} {_was_or_were(observed.count)} deleted before being consumed."
    if observed.deleted_at is None:
        return (
            "No records are being lost now, but the first unconsumed record is among the oldest, and the partition has"
            " nearly reached retention.bytes."
        )
    time_left = age(max(0.0, observed.deleted_at - now))
    return (
        f"No records are being lost now, but retention may delete the first unconsumed record in {time_left}."
    )


def _was_or_were(count: int) -> str:
    return "was" if count == 1 else "were"


def lag_start_time(facts: GroupFacts, findings: Sequence[Finding]) -> float | None:
    """Return when the group began to lag, or None if there are no findings or the time is unknown.

    This is the earliest start time of any finding, or else the timestamp of the oldest unconsumed record.
    """
    known = [finding.since for finding in findings if finding.since is not None]
    unread = [
        part.unread.at for part in facts.partitions if part.unread is not None and part.unread.at is not None
    ]
    return min(known or (at for at in unread if at <= facts.now), default=None) if findings else None


def pending_diagnosis_message(facts: GroupFacts) -> str:
    """Return the message shown while the group is still being observed, with its lag and the time remaining."""
    lag = sum(part.lag for part in facts.partitions)
    backlog = f"{counted(lag, 'record')} {_waiting_phrase(lag)}. " if lag else ""
    return f"{backlog}The diagnosis will be ready within {age(max(1.0, MAX_INSPECTION_S - facts.watched_s))}."


def no_cause_message(facts: GroupFacts) -> str:
    """Return the message shown when no cause was found.

    It says that the group is not lagging, or why its lag or the cause of the lag is unknown.
    """
    if facts.standby_of is not None:
        return (
            f"The group is a standby: MirrorMaker syncs its offsets from {safe(facts.standby_of)}, and no consumers"
            " are expected here. ktui mirror status shows whether it can fail over."
        )
    return " ".join(filter(None, (_no_cause_summary(facts), _possible_loss_message(facts))))


def _no_cause_summary(facts: GroupFacts) -> str:
    if messages := [*filter(None, (_lag_message(facts), uncommitted_partitions_message(facts)))]:
        return " ".join(messages)
    if all(part.committed is None for part in facts.partitions):
        return (
            _unmatched_subscription_message(facts)
            or "The group has no committed offsets on topics that you can describe."
        )
    where = " on the topics that you can describe" if facts.is_empty and not facts.knows_past else ""
    return f"The group is not lagging{where}."


def _memberless_message(facts: GroupFacts, backlog: str) -> str:
    if not uses_manual_assignment(facts):
        return f"The group has no members, and {backlog}."
    stalled = next((part for part in facts.partitions if is_stalled(part, facts.now)), None)
    stall = "" if stalled is None else f" Commits have stopped on {safe(stalled.topic)}-{stalled.index}."
    return f"The consumers commit without joining the group, and {backlog}.{stall}"


def _lag_message(facts: GroupFacts) -> str | None:
    """Describe the lag of the partitions in which the group has a position, or return None if there is none."""
    lag = sum(part.lag for part in facts.partitions)
    backlog = f"{counted(lag, 'record')} {_waiting_phrase(lag)}"
    if lag and facts.is_empty:
        return _memberless_message(facts, backlog)
    is_one_short = all(part.lag <= 1 for part in facts.partitions) and is_off_by_one(facts)
    if is_one_short and rests_off_by_one(facts):
        return (
            "The consumers seem to commit the offset of the last processed record instead of the next one: every"
            " partition stops one offset before its end. If so, nothing is waiting, but a restart processes these"
            " records again. Commit the offset plus one."
        )
    pauses = (part for part in facts.partitions if has_paused(part, facts.now))
    paused = min(pauses, key=lambda part: part.stalled_since(facts.now) or 0.0, default=None)
    if lag and facts.unknown:
        stall = "" if paused is None else f" {_describe_pause(paused, facts.now)}."
        return f"It is unknown why {backlog}.{stall}"
    if lag and is_inconclusive(facts):
        return f"The group was not observed for long enough to tell why {backlog}."
    if paused is not None:
        # If the producer's clock is slightly ahead, off-by-one commits seem to precede their records.
        either = (
            " The consumers are either stuck on the last record of each partition, or commit the offset of the last"
            " processed record instead of the next one."
            if is_one_short and is_stalled(paused, facts.now)
            else ""
        )
        return f"The cause is still unknown. {_describe_pause(paused, facts.now)}, and {backlog}.{either}"
    if lag:
        return f"No cause was found. The group is consuming, and {backlog}."
    if facts.is_awaited or any(part.committed is not None and part.end is None for part in facts.partitions):
        return "The lag is unknown: a broker did not return the offsets."
    if facts.is_partial:
        return "The lag is unknown: you are not authorized to describe all of the group's topics."
    return None


def _describe_pause(part: PartitionFacts, now: float) -> str:
    for_s = now - (part.stalled_since(now) or part.moved_at)
    at_least = "at least " if part.may_have_stalled_earlier(now) else ""
    return f"The offset of {safe(part.topic)}-{part.index} has not moved for {at_least}{age(for_s)}"


def _unmatched_subscription_message(facts: GroupFacts) -> str | None:
    """Return a message that names the subscriptions if no member of a stable group has partitions, or else None."""
    if facts.state != "Stable" or any(member.assigned != {} for member in facts.members):
        return None
    names = sorted({text for member in facts.members for text in subscription_terms(member)})
    if not names:
        return None
    return (
        f"No member has partitions. The members subscribe to {safe(first_few(names, _MAX_LISTED_PARTITIONS))}."
        " Check that such a topic exists, and that the consumers are authorized to describe it."
    )


def caveats_of(facts: GroupFacts, *, has_findings: bool) -> list[str]:
    """Return what the diagnosis leaves open: a possible loss, and partitions without committed offsets."""
    uncommitted = None if has_findings and not facts.unclaimed else uncommitted_partitions_message(facts)
    return [*filter(None, (_possible_loss_message(facts), uncommitted))]


def _possible_loss_message(facts: GroupFacts) -> str | None:
    """Return a caveat about commits that jumped over records that are deleted now, or None if there are none."""
    if not (jumps := possible_losses(facts)):
        return None
    part, jump = max(jumps.items(), key=lambda item: item[1].at)
    return (
        f"A loss of records cannot be ruled out on {_name_partitions([each.key for each in jumps])}. The offset of"
        f" {_name_partitions([part.key])} jumped from {jump.before} to {jump.after}"
        f" {age(max(0.0, facts.now - jump.at))} ago, and the log now starts at {part.start}. Kafka does not report"
        " whether the records were deleted before or after that commit. Check the consumer's log for an offset reset."
    )


def uncommitted_partitions_message(facts: GroupFacts) -> str | None:
    """Return a caveat about non-empty partitions without committed offsets, or None if there are none."""
    assigned = [
        part.key
        for part in facts.partitions
        if part.committed is None and part.begins_at is None and (part.end or 0) > (part.start or 0)
    ]
    config = "share.auto.offset.reset" if facts.is_share_group else "auto.offset.reset"
    messages = []
    if assigned:
        messages.append(
            f"No offsets are committed for {counted(len(assigned), 'non-empty partition')}"
            f" ({_name_partitions(assigned)}). The consumers may be waiting for new records ({config}=latest), stuck"
            " on the first record (earliest), or storing offsets elsewhere."
        )
    if facts.unclaimed:
        messages.append(
            f"The group has no committed offset for {_name_partitions(facts.unclaimed)}, so its lag there is unknown."
            f" If it is meant to consume there, {config} decides where it starts."
        )
    return " ".join(messages) or None


def _name_partitions(keys: Sequence[TopicPartition]) -> str:
    return safe(first_few([f"{topic}-{index}" for topic, index in keys], _MAX_LISTED_PARTITIONS))
