"""Times the stalls of assigned partitions that have no committed offset.

A consumer may start at the end of such a partition, so only records that arrive after its assignment count.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from math import inf

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, step_chunks
from ktui.adapters.groups.activity.progress import Interruptions, Progress
from ktui.adapters.groups.activity_summary import FirstCommitWait
from ktui.adapters.groups.health import FAR_BEHIND_S
from ktui.adapters.groups.model import NORMAL_TIME_LAG_S, GroupDetail, GroupPartition, PartitionOffset
from ktui.adapters.groups.record_search import POSTPONED, FirstRecord


@dataclass(slots=True)
class Unstarted:
    """The partitions without an offset of a group that has offsets on others of the same topic."""

    ends: dict[TopicPartition, tuple[int, bool]] = field(default_factory=dict)
    """The latest end offset of each, and whether it was assigned."""
    waiting: dict[TopicPartition, Progress] = field(default_factory=dict)
    """Those in which records may be waiting. The `offset` of each is the first that can hold one."""
    check_at: dict[TopicPartition, float] = field(default_factory=dict)
    """When to fetch that offset again, which is never once a record was found."""
    needs_members: bool = False
    """Whether records have arrived in one whose assignment was not read."""

    def follow(
        self,
        detail: GroupDetail,
        keys: Sequence[TopicPartition],
        ends: Mapping[TopicPartition, int],
        group: Interruptions,
        now: float,
    ) -> Steps[None]:
        """Record a sample. `keys` also has the empty partitions, which `detail.uncommitted` omits."""
        is_described = detail.description is not None and detail.description.is_assigned
        filled = set(detail.uncommitted)
        owned, busy = yield from _find_owners((detail.partitions or ()) if keys else ())
        before = self.ends
        waited = self.waiting
        checked = self.check_at
        self.ends = {}
        self.waiting = {}
        self.check_at = {}
        self.needs_members = False
        for chunk in step_chunks(keys):
            for key in chunk:
                last_end, was_assigned = before.get(key, (None, key in waited))
                is_assigned = key in owned if is_described else was_assigned
                end = ends.get(key, last_end)
                has_grown = end is not None and last_end is not None and end > last_end
                self.needs_members |= has_grown and detail.description is None
                if end is not None:
                    self.ends[key] = end, is_assigned
                if is_assigned and key in filled and (key in waited or (has_grown and was_assigned)):
                    progress = waited.get(key) or Progress(group, last_end, now, is_whole=True)
                    self.waiting[key] = progress
                    if key in checked:
                        self.check_at[key] = checked[key]
                    progress.sampled_at = now
                    if owned.get(key) in busy and progress.stuck_since is None:
                        progress.restart(now)
            yield

    def unchecked(self, starts: Mapping[TopicPartition, int]) -> Steps[list[PartitionOffset]]:
        """Return the offsets to fetch, to find out whether a consumer could read anything there."""
        found = list[PartitionOffset]()
        for chunk in step_chunks(self.waiting.items()):
            found += (
                PartitionOffset(*key, max(progress.offset or 0, starts.get(key, 0)))
                for key, progress in chunk
                if progress.sampled_at >= self.check_at.get(key, -inf)
            )
            yield
        return found

    def check(self, position: PartitionOffset, record: FirstRecord, now: float) -> None:
        """End a stall in which only markers and aborted records wait, and suspend it during an open transaction."""
        if record is POSTPONED:
            return
        key = position[:2]
        progress = self.waiting[position[:2]]
        progress.offset = record.offset
        if record.stable is None:
            self.check_at[key] = inf  # It may not be read, so a record cannot be ruled out.
        elif record.offset >= self.ends.get(key, (inf,))[0]:
            del self.waiting[key]
        elif record.offset >= record.stable:
            progress.restart(now)
            self.check_at[key] = now + NORMAL_TIME_LAG_S / 2
        elif record.written_ms is not None or record.offset == position.offset:
            self.check_at[key] = inf

    def wait_of(self, key: TopicPartition, pause_s: float | None) -> FirstCommitWait:
        """Describe a waiting partition, which is expected to be committed every `pause_s` like the others."""
        progress = self.waiting[key]
        progress.pause_s = progress.pause_s if pause_s is None else pause_s
        stall = progress.stall(None)
        return FirstCommitWait(key, stall.for_s if stall else 0.0, progress.pause_s)


def _find_owners(parts: Sequence[GroupPartition]) -> Steps[tuple[dict[TopicPartition, str], set[str]]]:
    """Return the member that owes each first commit, and the members that are working through another backlog."""
    owners = dict[TopicPartition, str]()
    busy = set[str]()
    committed = set[str]()
    for chunk in step_chunks(parts):
        for part in chunk:
            if part.member and part.committed is None:
                owners[part.topic, part.index] = part.member.id
            elif part.member:
                committed.add(part.topic)
                if part.stall is None and (part.behind_s or 0.0) >= FAR_BEHIND_S:
                    busy.add(part.member.id)
        yield
    # Members may keep their positions outside Kafka, or read a topic of settings from its start each time.
    owing: dict[TopicPartition, str] = {}
    for entries in step_chunks(owners.items()):
        owing.update(entry for entry in entries if entry[0][0] in committed)
        yield
    return owing, busy
