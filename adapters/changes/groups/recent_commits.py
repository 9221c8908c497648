"""Detects clients that commit for an empty group: MirrorMaker, and consumers that assign partitions, as Flink does."""

from collections.abc import Collection
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.groups.coordinators import CurrentGroup
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import (
    UNKNOWN,
    Unknown,
    optional_reads_timeout,
    optional_timeout_s,
)
from ktui.adapters.changes.shared_reads import is_sharing_reads, shared
from ktui.adapters.changes.user_sources import user_sources
from ktui.adapters.changes.user_warnings import gap_warnings
from ktui.adapters.cluster.mirror_topics import MirrorLog
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.history.recent import covers_recent_commits, read_recent_log, recent_commit_age
from ktui.adapters.groups.history.shared_log import ReadExtent, read_log_extent
from ktui.adapters.topics.users.mirrors import GroupCheckpoints
from ktui.adapters.topics.users.model import Check
from ktui.adapters.topics.users.search import UserSearch
from ktui.frozen import frozen

_TIMEOUT_S: Final = 6.0
_EVIDENCE: Final = ("the recent commits", f"Read on topic {OFFSETS_TOPIC}")


@frozen
class Committers:
    """What is known about the clients that commit for an empty group."""

    log: GroupLog | None = None
    """The recent commits, if they were read and MirrorMaker does not explain them."""
    about_consumer: tuple[str, ...] = ()
    about_mirror: tuple[str, ...] = ()
    unread: Unread | None = None
    """Why none of the recent commits could be read, although the group has offsets."""

    @property
    def warnings(self) -> tuple[str, ...]:
        return (*self.about_mirror, *self.about_consumer)


async def read_commit_age(admin: BrokerAdmin, group: str, topics: Collection[str]) -> float | Unknown | None:
    """Return the age in seconds of an empty group's recent commit on these topics, or None if there is none."""
    log = await _read_log(admin, group)
    if isinstance(log, Unread):
        return UNKNOWN
    return None if log is None else commit_age(log, topics)


async def _read_log(admin: BrokerAdmin, group: str) -> GroupLog | Unread | None:
    async def read() -> GroupLog | None:
        # On such a server, every plan would carry the same caveat.
        if await admin.topic(OFFSETS_TOPIC) is None:
            return None
        return await read_recent_log(admin.client, group, _shared_extent(admin))

    with optional_reads_timeout(optional_timeout_s(_TIMEOUT_S)):
        return await read_evidence(read(), *_EVIDENCE)


def _shared_extent(admin: BrokerAdmin) -> ReadExtent | None:
    """Return a read of all partitions' ranges for the groups of a list, or None for a group on its own."""
    if not is_sharing_reads():
        return None
    return partial(shared, "commit log", partial(read_log_extent, admin.client))


def commit_age(log: GroupLog, topics: Collection[str]) -> float | Unknown | None:
    """Return `recent_commit_age`, or UNKNOWN if the unread part of the log may hold such a commit."""
    age_s = recent_commit_age(log, topics)
    return UNKNOWN if age_s is None and not covers_recent_commits(log) else age_s


async def overwrite_warnings(
    admin: BrokerAdmin, group: CurrentGroup, topics: Collection[str]
) -> tuple[str, ...]:
    """Warn if MirrorMaker or a consumer without membership may undo a change to the group's offsets on these topics."""
    return (await read_committers(admin, group, topics)).warnings


async def read_committers(admin: BrokerAdmin, group: CurrentGroup, topics: Collection[str]) -> Committers:
    """Look for MirrorMaker and for a consumer without membership on these topics. It never fails."""
    if group.seen.is_live:
        return Committers()
    committed = {key: offset for key, offset in group.offsets.items() if key[0] in topics}
    consumer, (checkpoints, gaps) = await gather_pair(
        _read_consumer(admin, group, topics), _read_checkpoints(admin, group.listed.name, topics)
    )
    if checkpoints is None:
        return replace(consumer, about_mirror=gaps)
    mirror = (
        f"MirrorMaker writes checkpoints for {group.listed.name} from cluster {', '.join(checkpoints.aliases)}. If it "
        "syncs group offsets (sync.group.offsets.enabled), it will overwrite any offset that is missing or behind "
        "its checkpoint. Stop MirrorMaker or exclude the group first."
    )
    return replace(Committers() if checkpoints.explain(committed) else consumer, about_mirror=(mirror,))


async def _read_checkpoints(
    admin: BrokerAdmin, group: str, topics: Collection[str]
) -> tuple[GroupCheckpoints | None, tuple[str, ...]]:
    """Return the group's checkpoints on these topics, and a warning if there may be others."""

    async def search_checkpoints() -> UserSearch:
        search = UserSearch(
            user_sources(admin), {}, (Check.MIRROR_MAKER,), mirror_logs=(MirrorLog.CHECKPOINTS,)
        )
        await search.run((), within_s=optional_timeout_s())
        return search

    search = await shared("checkpoints", search_checkpoints)
    return search.mirrors.checkpoints_of(group, topics), tuple(
        gap_warnings(search.gaps(), Check.MIRROR_MAKER)
    )


async def _read_consumer(admin: BrokerAdmin, group: CurrentGroup, topics: Collection[str]) -> Committers:
    if not any(topic in topics for topic, _ in group.offsets):
        return Committers()
    name = group.listed.name
    log = await _read_log(admin, name)
    if log is None:
        return Committers()
    if isinstance(log, Unread):
        return Committers(None, _consumer_warnings(name, UNKNOWN), unread=log)
    age_s = commit_age(log, topics)
    unread = None
    # A log that is only too long still shows a consumer that commits within seconds.
    if age_s is UNKNOWN and log.whole_from is None:
        unread = Unread(*_EVIDENCE, None if log.is_denied else log.reason)
    return Committers(log, _consumer_warnings(name, age_s), unread=unread)


def _consumer_warnings(name: str, age_s: float | Unknown | None) -> tuple[str, ...]:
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
