"""Finds a group's recent commits that no member made. They reveal a consumer that assigns its own partitions."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.groups.history.model import GroupLog

_RECENT_MS: Final = 15 * 60_000
"""Flink commits only at checkpoints, which can be minutes apart."""
_MAX_BYTES: Final = 8 << 20
_READ_S: Final = 4.0


async def read_recent_log(client: KafkaClient, group: str) -> GroupLog:
    """Read the last minutes of a group's commit log. Failures are part of the result."""
    # Imported lazily, because the record decoders are slow to load and most commands do not need them.
    from ktui.adapters.groups.history.log_reader import ReadLimits, read_log_with

    return await read_log_with(client, group, {}, ReadLimits(_MAX_BYTES, _READ_S), window_ms=_RECENT_MS)


def recent_commit_age(log: GroupLog, topics: Collection[str]) -> float | None:
    """Return the age in seconds of the last commit, if it is recent and came after the last member left."""
    since_ms = _window_start(log)
    latest = (commits[-1] for (topic, _), commits in log.commits.items() if topic in topics)
    at_ms = max((commit.at_ms for commit in latest if commit.offset is not None), default=since_ms)
    return max(0, log.read_at - at_ms) / 1000 if at_ms > since_ms else None


def covers_recent_commits(log: GroupLog) -> bool:
    """Return whether enough of the log was read to rule out a recent commit."""
    return log.reason is None or (log.whole_from is not None and log.whole_from <= _window_start(log))


def _window_start(log: GroupLog) -> int:
    return max([log.read_at - _RECENT_MS, *(generation.at_ms for generation in log.generations)])
