"""The harms of an offset reset: a target past the end, a repeated skip, and a consumer that overwrites it."""

import asyncio
import contextlib
import math
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.changes.groups.coordinators import CurrentGroup, format_group_partition, require_group
from ktui.adapters.changes.groups.recent_commits import Committers, format_commit_age, read_committers
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.harms import (
    HARMLESS,
    Findings,
    Harm,
    HarmCheck,
    HarmKind,
    IfUnmeasured,
    Unmeasured,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.shared_reads import oldest_read_s, shared
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.concurrency import gather_in_batches
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.groups.history.recent import RECENT_MS, KnownResets, commit_rhythm, may_complete_rhythm
from ktui.adapters.groups.model import GroupType
from ktui.adapters.groups.requests.commit_offsets import RESET_MARKER

_MAX_NAMED_PARTITIONS: Final = 5
_REREAD_AFTER_S: Final = 2.0
_CONCURRENT_REREADS: Final = 10
_QUIET_S: Final = 30.0
"""The time for which a group without recent commits is not read again. A command may plan many groups first."""

type ReadResets = Callable[[], Awaitable[KnownResets]]


def past_end_check(change: ResetOffsets, unread: Mapping[TopicPartition, range]) -> HarmCheck:
    """Return the check of a reset whose target lies past the end of partitions with these unread offsets.

    The plan fixes the new offsets, so later records add nothing to the harm.
    """
    harms = HARMLESS
    if unread:
        names = [f"{format_group_partition(key)} (end {offsets.stop:,})" for key, offsets in unread.items()]
        target = {
            ResetTarget.OFFSET: f"Offset {change.value:,}",
            ResetTarget.TIME: "The time is in the future, and so",
        }.get(change.aim, "The offset in the file")
        text = (
            f"{target} is past the end of {first_few(names, _MAX_NAMED_PARTITIONS)}. Group {change.group} will skip "
            f"all that it has not read there: up to {counted(sum(map(len, unread.values())), 'record')}. "
            "If you intend that, reset to latest."
        )
        harms = (Harm(HarmKind.SKIP_RECORDS, text, change.group),)
    return HarmCheck.settled(harms)


def repeated_skip_harms(change: ResetOffsets) -> Findings:
    """Return the harm of repeating a reset that moves forward from the committed offsets."""
    is_skip = change.aim is ResetTarget.SKIP or (change.aim is ResetTarget.SHIFT and change.value > 0)
    if not is_skip or not any(move.after > (move.before or 0) for move in change.moves):
        return HARMLESS
    text = (
        f"The last reset of {change.group} did not finish, but may have moved its offsets. --{change.aim} would "
        "then skip more records. Check the offsets, and leave out the group if it has already moved."
    )
    return (Harm(HarmKind.SKIP_RECORDS, text, change.group),)


async def consumer_check(
    change: ResetOffsets, group: CurrentGroup, committers: Committers, read_resets: ReadResets
) -> HarmCheck:
    """Return the check for a consumer without membership that still commits the partitions of the reset."""
    keys = [(move.topic, move.index) for move in change.moves]
    read_at_s = oldest_read_s()

    async def find(seen: Committers) -> Findings:
        if seen.unread is not None and keys:
            text = f"It is unknown whether a consumer without membership, such as Flink, uses {change.group}."
            if not change.offline:  # A partial reset is reported as incomplete anyway.
                text += (
                    f" ktui checks {_REREAD_AFTER_S:g} seconds after the reset that it was not overwritten."
                )
            possible = Harm(HarmKind.CONFLICT_WITH_CONSUMER, text, change.group)
            return (Unmeasured(possible, seen.unread, IfUnmeasured.WARN),)
        if seen.log is None or not seen.about_consumer:
            return HARMLESS
        if (rhythm := commit_rhythm(seen.log, keys, await read_resets())) is None:
            return HARMLESS
        text = (
            f"{change.group} has no members, but commits about every {max(1, round(rhythm.interval_s)):,}s, and last "
            f"{format_commit_age(rhythm.age_s)}. A consumer such as Flink will overwrite the new offsets. Stop the "
            f"consumer first. If it has just stopped, try again in {math.ceil(rhythm.overdue_in_s):,}s."
        )
        return (Harm(HarmKind.CONFLICT_WITH_CONSUMER, text, change.group),)

    async def measure(admin: BrokerAdmin) -> Findings:
        if not keys or (not committers.about_consumer and time.monotonic() - read_at_s < _QUIET_S):
            return HARMLESS
        return await find(await read_committers(admin, group, {topic for topic, _ in keys}))

    return HarmCheck(await find(committers), measure)


async def needs_marker(
    change: ResetOffsets, group: CurrentGroup, committers: Committers, read_resets: ReadResets
) -> bool:
    """Return whether the commit must be marked, so that later resets without this audit log see no consumer in it.

    Members may decode the metadata, and crash on the marker. A group that has never had any may still be prepared
    for a new application, so only a series of resets from new state directories is marked.
    """
    has_had_members = group.listed.type is not GroupType.CLASSIC or bool(group.listed.protocol)
    if has_had_members or committers.log is None or not committers.about_consumer:
        return False
    keys = [(move.topic, move.index) for move in change.moves]
    return may_complete_rhythm(committers.log, keys, await read_resets())


def marker_warnings(change: ResetOffsets) -> tuple[str, ...]:
    if not change.is_marked:
        return ()
    return (
        f"{change.group} has two recent commits that may be resets, so its offsets get the commit metadata "
        f"{RESET_MARKER!r}. Confluent Parallel Consumer cannot start from that. To remove it, delete the group "
        "and reset it again.",
    )


async def read_own_resets(context: PlanContext, operation: str, group: str) -> KnownResets:
    """Return the offsets of this user's recent resets. In Kafka's log, a loop of resets looks like a consumer."""
    offsets: dict[TopicPartition, list[int]] = {}
    if context.audit is None:
        return offsets
    read = partial(context.audit.recent_parameters, operation, context.identity.cluster_id, RECENT_MS / 1000)
    recent = await shared(("audit", operation), lambda: asyncio.to_thread(read))
    for parameters in recent.get(group, ()):
        with contextlib.suppress(KeyError, TypeError):
            for move in parameters["moves"]:
                offsets.setdefault((move["topic"], move["index"]), []).append(move["after"])
    return offsets


async def find_overwritten(admin: BrokerAdmin, changes: Sequence[ResetOffsets]) -> Sequence[str | None]:
    """Wait for a consumer's next commit, and return for each reset why it has not lasted, or may not have."""
    if not changes:
        return []
    await asyncio.sleep(_REREAD_AFTER_S)
    return await gather_in_batches((_reread(admin, change) for change in changes), _CONCURRENT_REREADS)


async def _reread(admin: BrokerAdmin, change: ResetOffsets) -> str | None:
    name = change.group
    try:
        group = await require_group(admin, name)
    except AdapterError as error:
        return f"It is unknown whether the reset of {name} has lasted: its offsets could not be read again ({error})."
    if group.seen.is_live:  # Members that have joined since start from the new offsets.
        return None
    targets = {(move.topic, move.index): move.after for move in change.moves}
    moved = [
        format_group_partition(key) for key, target in targets.items() if group.offsets.get(key) != target
    ]
    if not moved:
        return None
    return (
        f"The reset of {name} was overwritten in {first_few(moved, _MAX_NAMED_PARTITIONS)}. A consumer without "
        "membership, such as Flink, is still committing. Stop the consumer, and reset the offsets again."
    )
