"""Finds a group's recent commits that no member made. They reveal a consumer that assigns its own partitions."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from itertools import pairwise
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.history.shared_log import ReadExtent
lazy from ktui.adapters.groups.history.log_reader import ReadLimits, read_log_with

RECENT_MS: Final = 15 * 60_000
"""Flink commits only at checkpoints, which can be minutes apart."""
_MAX_BYTES: Final = 8 << 20
_READ_S: Final = 4.0
_MIN_COMMITS: Final = 3
"""So many commits at regular intervals come from a consumer. Fewer could be offset resets."""
_MANY_COMMITS: Final = 10
"""So many commits come from a consumer even at irregular intervals, as when it commits after each batch."""
_JITTER: Final = 1.5
"""The factor by which regular intervals may differ. A consumer that is this late counts as stopped."""
_SLACK_MS: Final = 1_000
_MIN_SPAN_MS: Final = 2_000
"""A shorter burst of commits shows no rhythm."""

type KnownResets = Mapping[TopicPartition, Iterable[int]]
"""The offsets that are known to come from resets, each of which explains one commit."""


class CommitRhythm(NamedTuple):
    """The timing of commits that still continue, in seconds."""

    interval_s: float
    age_s: float
    overdue_in_s: float
    """The time after which the consumer counts as stopped, unless it commits again."""


async def read_recent_log(client: KafkaClient, group: str, read_extent: ReadExtent | None = None) -> GroupLog:
    """Read the last minutes of a group's commit log. Failures are part of the result."""
    return await read_log_with(
        client, group, {}, ReadLimits(_MAX_BYTES, _READ_S), window_ms=RECENT_MS, read_extent=read_extent
    )


def recent_commit_age(log: GroupLog, topics: Collection[str]) -> float | None:
    """Return the age in seconds of the last commit, if it is recent and came after the last member left."""
    since_ms = _window_start(log)
    latest = (commits[-1] for (topic, _), commits in log.commits.items() if topic in topics)
    at_ms = max((commit.at_ms for commit in latest if commit.offset is not None), default=since_ms)
    return max(0, log.read_at - at_ms) / 1000 if at_ms > since_ms else None


def commit_rhythm(
    log: GroupLog, partitions: Iterable[TopicPartition], resets: KnownResets
) -> CommitRhythm | None:
    """Return the rhythm of a consumer that commits one of the partitions regularly and is not overdue."""
    for key in partitions:
        if (rhythm := _rhythm(_unexplained_times(log, key, resets), log.read_at)) is not None:
            return rhythm
    return None


def may_complete_rhythm(log: GroupLog, partitions: Iterable[TopicPartition], resets: KnownResets) -> bool:
    """Return whether the next commit would be the first to make a partition look like a consumer's.

    More commits than that are those of a real consumer, because ktui would have marked its own.
    """
    counts = (len(_unexplained_times(log, key, resets)) for key in partitions)
    return max(counts, default=0) + 1 == _MIN_COMMITS


def _unexplained_times(log: GroupLog, key: TopicPartition, resets: KnownResets) -> list[int]:
    """Return the times of a partition's recent commits, apart from the known resets and the marked ones."""
    if (commits := log.commits.get(key)) is None:
        return []
    since_ms = _window_start(log)
    unmatched = Counter(resets.get(key, ()))
    times = []
    for commit in commits:
        if commit.at_ms <= since_ms or commit.offset is None:
            continue
        if unmatched[commit.offset]:
            unmatched[commit.offset] -= 1
        elif commit.at_ms not in commits.reset_times:
            times.append(commit.at_ms)
    return times


def _rhythm(times: list[int], now_ms: int) -> CommitRhythm | None:
    if len(times) < _MIN_COMMITS or times[-1] - times[0] < _MIN_SPAN_MS:
        return None
    is_many = len(times) >= _MANY_COMMITS
    gaps = [
        later - earlier for earlier, later in pairwise(times[-(_MANY_COMMITS if is_many else _MIN_COMMITS) :])
    ]
    if not is_many and max(gaps) > _JITTER * min(gaps):
        return None
    # An outage of the consumer would make the longest gap far longer than its interval.
    interval_ms = sorted(gaps)[-2] if is_many else max(gaps)
    age_ms = max(0, now_ms - times[-1])
    left_ms = _JITTER * interval_ms + _SLACK_MS - age_ms
    return CommitRhythm(interval_ms / 1000, age_ms / 1000, left_ms / 1000) if left_ms > 0 else None


def covers_recent_commits(log: GroupLog) -> bool:
    """Return whether enough of the log was read to rule out a recent commit."""
    return log.reason is None or (log.whole_from is not None and log.whole_from <= _window_start(log))


def _window_start(log: GroupLog) -> int:
    return max([log.read_at - RECENT_MS, *(generation.at_ms for generation in log.generations)])
