"""The lag diagnosis rules: pure functions that each yield findings for one cause, or a few mutually exclusive ones.

Records are about to be lost if the first unconsumed one has reached `RETENTION_WARNING_SHARE` of `retention.ms`, or
is in the oldest tenth of a partition that has reached that share of `retention.bytes` plus one segment.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.activity.skips import Jump, is_purged
from ktui.adapters.groups.why.churn import flapping_members, may_be_flapping
from ktui.adapters.groups.why.facts import GroupFacts, PartitionFacts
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
)
from ktui.adapters.groups.why.last_commit import LastCommit, last_commit
from ktui.adapters.groups.why.stalls import (
    exceeds_stall_timeout,
    is_stalled,
    last_member_left_at,
    stuck_partitions,
    uses_manual_assignment,
)
from ktui.adapters.groups.why.throughput_rules import find_throughput_causes

REBALANCE_S: Final = 12.0
"""The duration from which a rebalance is reported. Responsive members finish one sooner."""
TRANSACTION_S: Final = 10.0
"""The age from which an open transaction is reported. It delays the group by this much, and healthy ones end sooner.
"""
_MIN_OBSERVED_OPEN_S: Final = 5.0
"""The time for which a transaction must be observed to stay open, because broker clocks may be skewed."""
RETENTION_WARNING_SHARE: Final = 0.8
"""The fraction of the retention time or size at which unread records are about to be lost."""
_MIN_LOSS_LAG_S: Final = 10.0
"""A group with less time lag than this loses nothing, however short the retention."""
_NOT_ABOUT_COMMITS: Final = (LagCause.BROKER_PROBLEM, LagCause.MISSING_SOURCE_TOPIC, LagCause.BEYOND_END)


def diagnose_lag(facts: GroupFacts) -> tuple[Finding, ...]:
    """Apply all rules to the facts and return the findings, most urgent first."""
    rules = RULES if facts.standby_of is None else _STANDBY_RULES
    findings: list[Finding] = []
    described: set[LastCommit | None] = set()
    for finding in (finding for rule in rules for finding in rule(facts)):
        commit = _last_commit_of(finding, facts)
        new = None if commit in described else commit
        findings.append(replace(finding, is_share_group=facts.is_share_group, last_commit=new))
        described.add(commit)
    return tuple(findings)


def _last_commit_of(finding: Finding, facts: GroupFacts) -> LastCommit | None:
    if finding.cause in _NOT_ABOUT_COMMITS:
        return None
    return last_commit(facts, finding.topic, finding.partition)


def _find_missing_sources(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each source topic of a streams group that does not exist."""
    for topic in facts.missing_sources:
        yield Finding(LagCause.MISSING_SOURCE_TOPIC, MissingSourceEvidence(bool(facts.members)), topic)


def find_broker_issues(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each broker failure that affects the group."""
    for issue in facts.broker_issues:
        topic, partition = issue.part or (None, None)
        evidence = BrokerEvidence(issue.broker, issue.reason)
        yield Finding(LagCause.BROKER_PROBLEM, evidence, topic, partition, since=issue.since)


def find_lost_records(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each partition where retention has deleted unread records or is about to."""
    for part in facts.partitions:
        if part.committed is None or part.start is None:
            continue
        count = max(0, part.start - (part.position or 0))
        unread = part.unread
        if count:
            lost = LostRecordsEvidence(count, older_than=None if unread is None else unread.at)
            yield _partition_finding(part, LagCause.RECORDS_LOST, lost, offset=part.committed)
        elif part.jump is not None and (skipped := _skipped_records(facts, part)):
            lost = LostRecordsEvidence(skipped, is_skipped=True)
            yield _partition_finding(
                part, LagCause.RECORDS_LOST, lost, offset=part.jump.before, since=part.jump.at
            )
        elif unread is not None and (soon := _imminent_loss(part, unread.at, facts.now)) is not None:
            yield _partition_finding(part, LagCause.RECORDS_LOST, soon, offset=unread.offset, since=unread.at)


def _unexplained_jump(facts: GroupFacts, part: PartitionFacts) -> Jump | None:
    """Return the partition's jump over deleted offsets, unless Kafka Streams' purging or a reset explains it."""
    jump = part.jump
    if jump is None or is_purged(part.topic):
        return None
    earlier = [roster for roster in facts.rosters if roster.at <= jump.at]
    was_reset = len(earlier) > 1 and not earlier[-1].members
    return None if was_reset else jump


def _skipped_records(facts: GroupFacts, part: PartitionFacts) -> int:
    """Return the number of deleted records that a commit jumped over, or 0 without evidence that they were gone then.

    The evidence is that even a later record was close to a retention limit at the time of the commit.
    """
    jump = _unexplained_jump(facts, part)
    unread = part.unread
    if jump is None or unread is None or (limit := _imminent_loss(part, unread.at, jump.at)) is None:
        return 0
    start = part.start or 0
    # Only the current size is known. It says nothing about the commit once the log start has moved past it.
    if limit.deleted_at is None and start > jump.after:
        return 0
    return jump.skipped(start)


def possible_losses(facts: GroupFacts) -> dict[PartitionFacts, Jump]:
    """Return the jumps over records that may have been deleted either before or after they were consumed."""
    if facts.standby_of is not None:  # MirrorMaker syncs offsets in irregular steps.
        return {}
    jumps = ((part, _unexplained_jump(facts, part)) for part in facts.partitions)
    unusual = ((part, jump) for part, jump in jumps if jump is not None and not part.is_jump_ordinary)
    return {part: jump for part, jump in unusual if not _skipped_records(facts, part)}


def _imminent_loss(part: PartitionFacts, written_at: float | None, now: float) -> LostRecordsEvidence | None:
    """Return evidence if the first unread record will soon be deleted by age or by size, and otherwise None."""
    if written_at is None or now - written_at < _MIN_LOSS_LAG_S:
        return None
    if part.retention_s is not None and now - written_at >= RETENTION_WARNING_SHARE * part.retention_s:
        return LostRecordsEvidence(0, written_at + part.retention_s)
    return (
        LostRecordsEvidence(0)
        if part.is_among_oldest and (part.fullness or 0) >= RETENTION_WARNING_SHARE
        else None
    )


def find_offsets_beyond_end(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each partition whose committed offset is beyond its end offset."""
    for part in facts.partitions:
        if part.committed is not None and part.end is not None and part.committed > part.end:
            evidence = BeyondEndEvidence(part.committed, part.end)
            yield _partition_finding(part, LagCause.BEYOND_END, evidence, offset=part.committed)


def find_open_transactions(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each partition that a long-running open transaction blocks."""
    for part in facts.partitions:
        transaction = part.transaction
        if transaction is None or transaction.since is None or may_end_soon(part, facts.now):
            continue
        yield Finding(
            LagCause.OPEN_TRANSACTION,
            OpenTransactionEvidence(transaction, max(0, (part.end or 0) - transaction.offset)),
            part.topic,
            part.index,
            transaction.offset,
            producer_id=transaction.producer_id,
            since=transaction.since,
        )


def may_end_soon(part: PartitionFacts, now: float) -> bool:
    """Return whether the partition's open transaction is recent enough to belong to a healthy producer."""
    since = None if part.transaction is None else part.transaction.since
    return since is not None and (now - since < TRANSACTION_S or part.held_s < _MIN_OBSERVED_OPEN_S)


def find_member_churn(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each client that repeatedly leaves and rejoins the group.

    If all unread records are in one partition that has been stalled throughout, its next record is named as a
    possible cause. If commits continue elsewhere, a partition that never gets one is named instead.
    """
    for identity, times in flapping_members(facts.rosters, facts.now).items():
        unread = [part for part in facts.partitions if part.stalled_since(facts.now) is not None]
        stalled = [part for part in unread if (part.stalled_since(facts.now) or 0) <= times[0]]
        evidence = MemberChurnEvidence(
            identity,
            len(times),
            facts.now - times[0],
            len(unread) == len(stalled) == 1,
            _uncommitted_partitions(facts),
        )
        finding = Finding(LagCause.MEMBERS_COME_AND_GO, evidence, since=times[0])
        if evidence.is_at_one_record:
            part = stalled[0]
            record = stalled[0].unread
            assert record is not None
            finding = replace(
                finding, topic=part.topic, partition=part.index, offset=record.offset, key=record.key
            )
        elif evidence.uncommitted and not any(
            part.committed is not None and exceeds_stall_timeout(part, facts.now) for part in unread
        ):
            topic, index = evidence.uncommitted[0]
            finding = replace(finding, topic=topic, partition=index)
        yield finding


def _uncommitted_partitions(facts: GroupFacts) -> tuple[TopicPartition, ...]:
    """Return the partitions with records but no committed offset, in topics on which the group does commit."""
    topics = {part.topic for part in facts.partitions if part.committed is not None}
    assigned = (
        part.key
        for part in facts.partitions
        if part.committed is None and not part.is_read_up and (part.end or 0) > (part.start or 0)
    )
    return tuple(sorted(key for key in (*assigned, *facts.unclaimed) if key[0] in topics))


def find_long_rebalance(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding if a rebalance has lasted too long and member churn does not explain it."""
    if facts.moving_since is None or flapping_members(facts.rosters, facts.now):
        return
    lasted_s = facts.now - facts.moving_since
    if lasted_s >= REBALANCE_S:
        committed_at = max((part.moves[-1].at for part in facts.partitions if part.moves), default=None)
        evidence = RebalanceEvidence(facts.state or "", lasted_s, len(facts.members), committed_at)
        yield Finding(LagCause.REBALANCING, evidence, since=facts.moving_since)


def find_empty_group(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding if the group has unread records but no members.

    Consumers that assign partitions manually are not members, and count as present as long as they commit.
    """
    unread = [part for part in facts.partitions if part.stalled_since(facts.now) is not None]
    is_flapping = flapping_members(facts.rosters, facts.now) or may_be_flapping(facts.rosters, facts.now)
    if not facts.is_empty or not unread or is_flapping:
        return
    is_manual = uses_manual_assignment(facts)
    gone_at = last_member_left_at(facts)
    if is_manual and (stuck_partitions(facts) or not all(is_stalled(part, facts.now) for part in unread)):
        return
    read_at = max((part.moves[-1].at for part in unread if part.moves), default=None)
    since = read_at if is_manual or gone_at is None else gone_at
    yield Finding(LagCause.NO_MEMBERS, NoMembersEvidence(sum(part.lag for part in unread)), since=since)


def find_unassigned_topics(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each topic with stalled partitions that no current member is assigned.

    Either the group no longer consumes the topic, or another application that shares the group is down.
    """
    is_settled = facts.moving_since is None and not may_be_flapping(facts.rosters, facts.now)
    if facts.missing_sources:  # The coordinator then assigns no tasks at all.
        return
    if not facts.members or not is_settled or any(member.assigned is None for member in facts.members):
        return
    by_topic: defaultdict[str, list[PartitionFacts]] = defaultdict(list)
    for part in facts.partitions:
        if part.owner is None and exceeds_stall_timeout(part, facts.now):
            by_topic[part.topic].append(part)
    for topic, parts in by_topic.items():
        evidence = NoMembersEvidence(
            sum(part.lag for part in parts), has_others=True, is_not_ready=facts.state == "NotReady"
        )
        read_at = max((part.moves[-1].at for part in parts if part.moves), default=None)
        partition = parts[0].index if len(parts) == 1 else None
        yield Finding(LagCause.NO_MEMBERS, evidence, topic, partition, since=read_at)


def find_stuck_records(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each partition in which a member is stuck on a record."""
    stuck = stuck_partitions(facts)
    has_left = not facts.members and not uses_manual_assignment(facts)
    for part, waiting in stuck.items():
        assert part.unread is not None
        client = None if part.owner is None else part.owner.client_id
        since = part.stalled_since(facts.now)
        may_have_died = since is not None and facts.now - since < part.eviction_s
        yield Finding(
            LagCause.STUCK_RECORD,
            StuckRecordEvidence(
                part.lag,
                client,
                tuple(sorted(other.key for other in waiting)),
                part.usual_step,
                has_begun=part.committed is not None,
                is_pause_known=part.is_pause_known,
                committed=None if part.committed == part.unread.offset else part.committed,
                has_left=has_left,
                may_have_hung=has_left and len(stuck) > 1,
                open_session_s=part.session_s if may_have_died else None,
                may_be_older=part.may_have_stalled_earlier(facts.now),
            ),
            part.topic,
            part.index,
            None if part.may_have_begun_before else part.unread.offset,
            None if part.may_have_begun_before else part.unread.key,
            since=since,
        )


def _partition_finding(
    part: PartitionFacts,
    cause: LagCause,
    evidence: LostRecordsEvidence | BeyondEndEvidence,
    *,
    offset: int,
    since: float | None = None,
) -> Finding:
    """Build a finding that is located at an offset of the partition."""
    return Finding(cause, evidence, part.topic, part.index, offset, since=since)


RULES: Final[tuple[Callable[[GroupFacts], Iterator[Finding]], ...]] = (
    find_broker_issues,
    _find_missing_sources,
    find_offsets_beyond_end,
    find_lost_records,
    find_open_transactions,
    find_stuck_records,
    find_member_churn,
    find_long_rebalance,
    find_empty_group,
    find_unassigned_topics,
    find_throughput_causes,
)
_STANDBY_RULES: Final = (find_broker_issues, find_offsets_beyond_end, find_lost_records)
