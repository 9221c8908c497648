"""Detects consumers that assign their own partitions, as Flink does. Their group is empty while they run."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.groups.coordinators import CurrentGroup
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.groups.history.model import GroupLog

_RECENT_MS: Final = 15 * 60_000
"""Flink commits only at checkpoints, which can be minutes apart."""
_MAX_BYTES: Final = 8 << 20
_READ_S: Final = 4.0
_TIMEOUT_S: Final = 6.0


async def read_commit_age(admin: AdminClient, group: str, topics: Collection[str]) -> float | Unknown | None:
    """Return the age in seconds of an empty group's recent commit on these topics, or None if there is none."""
    # Imported lazily, because the record decoders are slow to load and most changes do not need them.
    from ktui.adapters.groups.history.log_reader import ReadLimits, read_log_with

    async def read() -> float | Unknown | None:
        if (
            await admin.topic(OFFSETS_TOPIC) is None
        ):  # On such a server, every plan would carry the same caveat.
            return None
        limits = ReadLimits(_MAX_BYTES, _READ_S)
        return commit_age(await read_log_with(admin.client, group, {}, limits, window_ms=_RECENT_MS), topics)

    return await best_effort(read(), within_s=_TIMEOUT_S)


def commit_age(log: GroupLog, topics: Collection[str]) -> float | Unknown | None:
    """Return the age in seconds of the last commit, if it is recent and came after the last member left."""
    since_ms = max([log.read_at - _RECENT_MS, *(generation.at_ms for generation in log.generations)])
    latest = (commits[-1] for (topic, _), commits in log.commits.items() if topic in topics)
    at_ms = max((commit.at_ms for commit in latest if commit.offset is not None), default=since_ms)
    if at_ms > since_ms:
        return max(0, log.read_at - at_ms) / 1000
    is_covered = log.reason is None or (log.whole_from is not None and log.whole_from <= since_ms)
    return None if is_covered else UNKNOWN


async def overwrite_warnings(
    admin: AdminClient, group: CurrentGroup, topics: Collection[str]
) -> tuple[str, ...]:
    """Warn if a consumer without membership may undo a change to the group's offsets on these topics."""
    if group.seen.is_live or not any(topic in topics for topic, _ in group.offsets):
        return ()
    name = group.listed.name
    age_s = await read_commit_age(admin, name, topics)
    if age_s is None:
        return ()
    if age_s is UNKNOWN:
        return (f"{unknown_commits_text(name)} Such a consumer would overwrite this change.",)
    text = (
        f"{name} has no members, but {format_commit_age(age_s)}. Unless that was an offset reset, a consumer such "
        "as Flink may still be running and will overwrite this change. Stop the consumer first."
    )
    return (text,)


def format_commit_age(age_s: float) -> str:
    return f"committed {age_s:.0f}s ago" if age_s < 120 else f"committed {age_s // 60:.0f}m ago"


def unknown_commits_text(groups: str) -> str:
    return (
        f"It is unknown whether a consumer without membership, such as Flink, uses {groups}: the recent commits "
        f"could not be read from {OFFSETS_TOPIC}."
    )
