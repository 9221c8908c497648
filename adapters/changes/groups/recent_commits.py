"""Detects consumers that assign their own partitions, as Flink does. Their group is empty while they run."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.groups.coordinators import CurrentGroup
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.history.recent import covers_recent_commits, read_recent_log, recent_commit_age

_TIMEOUT_S: Final = 6.0


async def read_commit_age(admin: AdminClient, group: str, topics: Collection[str]) -> float | Unknown | None:
    """Return the age in seconds of an empty group's recent commit on these topics, or None if there is none."""

    async def read() -> float | Unknown | None:
        if (
            await admin.topic(OFFSETS_TOPIC) is None
        ):  # On such a server, every plan would carry the same caveat.
            return None
        return commit_age(await read_recent_log(admin.client, group), topics)

    return await best_effort(read(), within_s=_TIMEOUT_S)


def commit_age(log: GroupLog, topics: Collection[str]) -> float | Unknown | None:
    """Return `recent_commit_age`, or UNKNOWN if the unread part of the log may hold such a commit."""
    age_s = recent_commit_age(log, topics)
    return UNKNOWN if age_s is None and not covers_recent_commits(log) else age_s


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
