"""Predicts what each consumer group would read twice or miss if it moved to the target now. Does no I/O.

The prediction starts from the offsets that the group has on the target. Checkpoints only say what MirrorMaker offers.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.mirror_topics import remote_topic
from ktui.adapters.mirror.groups import ClusterGroups, GroupOffsets
from ktui.adapters.mirror.model import Readiness, StandbyGroup
from ktui.adapters.mirror.pairing import PairedFlow
from ktui.adapters.mirror.progress import PartitionState
from ktui.adapters.mirror.reach import Shortfalls
from ktui.adapters.mirror.topics import FlowProgress
from ktui.adapters.records.decoding.mirror_records import Checkpoint
from ktui.adapters.topics.diff.compare import DifferenceKind

_IN_FLIGHT_S: Final = 90.0
"""The age up to which a running flow's lag is normal. By default, MirrorMaker stores its positions once a minute."""
_WORST_FIRST: Final = (
    Readiness.ACTIVE, Readiness.INCOMPLETE, Readiness.NO_CHECKPOINT, Readiness.NOT_SYNCED, Readiness.OUT_OF_RANGE,
    Readiness.AHEAD, Readiness.UNCOPIED, Readiness.UNMIRRORED, Readiness.UNCONFIRMED, Readiness.UNKNOWN,
    Readiness.READY,
)  # fmt: skip


class _Outcome(NamedTuple):
    """The prediction for one partition."""

    readiness: Readiness
    duplicates: int | None = None
    missed: int | None = None


class FailoverForecast:
    """The forecast for the groups of one flow."""

    def __init__(
        self,
        flow: PairedFlow,
        progress: FlowProgress,
        on_target: ClusterGroups,
        shortfalls: Shortfalls,
        *,
        is_running: bool,
    ) -> None:
        self._flow = flow
        self._progress = progress
        self._on_target = on_target
        self._shortfalls = shortfalls
        self._is_copying = is_running and not flow.incoming.has_failed_copying
        self._deleted = {topic.name for topic in progress.topics if topic.is_deleted}
        weaker_settings = (weakness for topic in progress.topics for weakness in topic.weaker_settings)
        self._without_copy = {one.topic for one in weaker_settings if one.kind is DifferenceKind.MISSING}
        originals = {copy: name for name, copy in flow.copies.items()}
        self._checkpoints: defaultdict[str, dict[TopicPartition, Checkpoint]] = defaultdict(dict)
        for checkpoint in flow.incoming.checkpoints or ():
            if checkpoint.topic in originals:
                key = originals[checkpoint.topic], checkpoint.partition
                self._checkpoints[checkpoint.group][key] = checkpoint
        self._stalled: defaultdict[str, dict[TopicPartition, int | None]] = defaultdict(dict)
        for key in progress.partitions:
            if (uncopied := self._count_uncopied(key, 0)) != 0:
                self._stalled[key[0]][key] = uncopied

    def groups(self, on_source: ClusterGroups | None) -> Iterator[StandbyGroup]:
        """Yield the groups that consume a mirrored topic. Without the source, their checkpoints stand in for it."""
        for name in sorted({*self._checkpoints, *(on_source.groups if on_source else ())}):
            checkpoints = self._checkpoints.get(name, {})
            if on_source is None:
                yield self._judge(name, {key: checkpoint.upstream for key, checkpoint in checkpoints.items()})
            elif (group := on_source.get(name)) is None:
                if checkpoints:
                    yield StandbyGroup(name, Readiness.UNKNOWN)
            else:
                committed = {**dict.fromkeys(filter(self._may_be_hidden, checkpoints)), **group.offsets}
                if any(topic in self._flow.copies for topic, _ in committed):
                    yield self._judge(name, committed)

    def _may_be_hidden(self, key: TopicPartition) -> bool:
        """Return whether ACLs may hide a source topic, whose committed offsets Kafka then omits silently."""
        state = self._progress.partitions.get((key[0], 0))
        return key[0] not in self._deleted and (state is None or state.source is None)

    def _judge(self, name: str, committed: Mapping[TopicPartition, int | None]) -> StandbyGroup:
        standby = self._on_target.get(name)
        if standby is None:
            return StandbyGroup(name, Readiness.UNKNOWN)
        outcomes = [
            (key[0], self._judge_partition(name, key, offset, standby))
            for key, offset in committed.items()
            if not self._flow.naming.is_internal(key[0])
        ]
        outcomes += self._judge_uncommitted(committed)
        states = {outcome.readiness for _, outcome in outcomes}
        worst = (
            Readiness.ACTIVE
            if standby.is_active
            else min(states, key=_WORST_FIRST.index, default=Readiness.UNKNOWN)
        )
        topics = sorted({topic for topic, outcome in outcomes if outcome.readiness is worst})
        if standby.is_active and Readiness.AHEAD in states:  # It has consumed those records on the target.
            return StandbyGroup(name, worst)
        duplicates = _total([outcome.duplicates for _, outcome in outcomes])
        missed = _total([outcome.missed for _, outcome in outcomes])
        if not self._progress.has_source:  # Only the source can show that no record is uncopied.
            worst = Readiness.SYNCED if worst is Readiness.READY else worst
            missed = missed or None
        return StandbyGroup(name, worst, duplicates, missed, tuple(topics))

    def _judge_uncommitted(self, committed: Collection[TopicPartition]) -> Iterator[tuple[str, _Outcome]]:
        """Judge the other partitions of a group's topics. Some clients commit only after their first record."""
        for topic in {topic for topic, _ in committed}:
            for key, uncopied in self._stalled.get(topic, {}).items():
                if key not in committed:
                    yield topic, _Outcome(Readiness.UNCOPIED if uncopied else Readiness.UNKNOWN, 0, uncopied)

    def _judge_unmirrored(self, key: TopicPartition, standby: GroupOffsets) -> _Outcome:
        """Judge a topic that the flow does not copy. If it came from the target, the group moves to the original."""
        topic = key[0]
        alias = self._flow.target_alias
        original = (
            topic
            if alias is None
            else topic.removeprefix(remote_topic(alias, "", self._flow.naming.separator))
        )
        if original == topic:
            return _Outcome(Readiness.UNMIRRORED, duplicates=0)
        has_offset = (original, key[1]) in standby.offsets
        return _Outcome(Readiness.UNKNOWN if has_offset else Readiness.NO_CHECKPOINT)

    def _judge_partition(
        self, group: str, key: TopicPartition, committed: int | None, standby: GroupOffsets
    ) -> _Outcome:
        if key[0] not in self._flow.copies:
            return self._judge_unmirrored(key, standby)
        state = self._progress.partitions.get(key)
        checkpoint = self._checkpoints.get(group, {}).get(key)
        may_have_hidden_copy = (state is None or state.copy is None) and key[0] not in self._without_copy
        if committed is None or may_have_hidden_copy:
            return _Outcome(Readiness.UNKNOWN)
        resumes_at = standby.offsets.get((self._flow.copies[key[0]], key[1]))
        if state is not None and state.count_dropped(committed):
            missing = _count_missing(state, committed, resumes_at)
            return _Outcome(
                Readiness.INCOMPLETE, missed=_total([missing, self._count_uncopied(key, committed) or 0])
            )
        if state is not None and _needs_no_offset(state, committed):
            counts: tuple[int, int] | None = (0, 0)
        elif resumes_at is None:
            if checkpoint is None and self._flow.incoming.checkpoints is not None:
                return _Outcome(Readiness.NO_CHECKPOINT)
            return _Outcome(Readiness.NOT_SYNCED)
        elif state is not None and _is_out_of_range(state, committed, resumes_at):
            return _Outcome(Readiness.OUT_OF_RANGE)
        else:
            counts = state and count_overlap(state, committed, resumes_at, checkpoint)
        if counts is None:
            return _Outcome(Readiness.UNKNOWN)
        if state is not None and state.is_contradicted:
            return _Outcome(Readiness.UNCONFIRMED)
        return self._judge_counts(group, key, committed, *counts)

    def _judge_counts(
        self, group: str, key: TopicPartition, committed: int, duplicates: int, skipped: int
    ) -> _Outcome:
        uncopied = self._count_uncopied(key, committed)
        shortfall = self._shortfalls.get((group, key), 0)
        if missing := max(skipped, shortfall or 0):
            readiness = Readiness.AHEAD if skipped else Readiness.INCOMPLETE
            return _Outcome(readiness, duplicates, None if uncopied is None else missing + uncopied)
        if uncopied is None:
            return _Outcome(Readiness.UNKNOWN, duplicates)
        if uncopied:
            return _Outcome(Readiness.UNCOPIED, duplicates, uncopied)
        return (
            _Outcome(Readiness.UNCONFIRMED) if shortfall is None else _Outcome(Readiness.READY, duplicates, 0)
        )

    def _count_uncopied(self, key: TopicPartition, committed: int) -> int | None:
        """Return the records that the group has not consumed and that are not about to reach the target."""
        if not self._progress.has_source:
            return 0
        if (backlog := self._progress.backlogs.get(key)) is None:
            return None
        unconsumed = len(range(max(committed, backlog.offsets.start), backlog.offsets.stop))
        if not unconsumed or not self._is_copying:
            return unconsumed
        if backlog.age_s is None:
            return None
        if backlog.age_s > _IN_FLIGHT_S:
            return unconsumed
        return None if self._flow.incoming.are_tasks_unreadable else 0


def _count_missing(state: PartitionState, committed: int, resumes_at: int | None) -> int | None:
    """Return the unconsumed offsets that an incomplete copy lacks, or that lie before the group's offset in it."""
    if resumes_at is None or state.copy is None or not state.copy.first <= resumes_at <= state.copy.end:
        return None  # auto.offset.reset would decide.
    start = state.copied_from(committed).start
    origin = max(start, state.origin_of(resumes_at))
    return origin - start + state.count_dropped(origin)


def _needs_no_offset(state: PartitionState, committed: int) -> bool:
    """Return whether the copy is empty, and the group has consumed nothing that will still be copied."""
    source = state.source
    copy = state.copy
    return source is not None and copy is not None and copy.end == 0 and committed <= source.first


def _is_out_of_range(state: PartitionState, committed: int, resumes_at: int) -> bool:
    """Return whether the target would reset the group's offset, unless the copy is empty and nothing is at stake."""
    copy = state.copy
    next_offset = state.next_offset
    if copy is None or copy.first <= resumes_at <= copy.end:
        return False
    unconsumed_from = max(committed, state.source.first if state.source else 0)
    return not (
        resumes_at < copy.first == copy.end and next_offset is not None and next_offset <= unconsumed_from
    )


def count_overlap(
    state: PartitionState, committed: int, resumes_at: int, checkpoint: Checkpoint | None
) -> tuple[int, int] | None:
    """Return the records of the copy that a group would read again and those that it would skip, or None if unknown.

    `committed` is the group's offset on the source, and `resumes_at` its offset on the target.
    """
    copy = state.copy
    next_offset = state.next_offset
    if copy is None or state.is_recreated:
        return None
    resumes_at = min(max(resumes_at, copy.first), copy.end)
    # MirrorMaker never translates to a later record, so nothing before a checkpoint that still applies is skipped.
    safe = (
        checkpoint.downstream if checkpoint is not None and checkpoint.upstream <= committed else copy.first
    )
    passed = range(max(safe, copy.first), resumes_at)
    if state.synced is not None:
        count_before = state.synced.offsets.count_before
        duplicates = count_before(committed, range(resumes_at, copy.end))
        return duplicates, len(passed) - count_before(committed, passed)
    if next_offset is None:
        return None
    translated = min(copy.end, max(safe, copy.end - (next_offset - committed)))  # exact if there are no gaps
    return max(0, translated - resumes_at), max(0, resumes_at - translated)


def _total(counts: list[int | None]) -> int | None:
    return None if not counts or None in counts else sum(filter(None, counts))
