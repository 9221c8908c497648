"""The harms of an offset reset: a target past the end, and a consumer that would overwrite the new offsets."""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
from collections.abc import Mapping
from typing import Final

from ktui.adapters.changes.groups.coordinators import CurrentGroup, format_group_partition
from ktui.adapters.changes.groups.recent_commits import Committers, format_commit_age, read_committers
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.harms import Harm, HarmCheck, HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.groups.history.recent import RECENT_MS, commit_rhythm

_MAX_NAMED_PARTITIONS: Final = 5
_QUIET_S: Final = 30.0
"""The time for which a group without recent commits is not read again. A command may plan many groups first."""


def past_end_check(change: ResetOffsets, unread: Mapping[TopicPartition, range]) -> HarmCheck:
    """Return the check of a reset whose target lies past the end of partitions with these unread offsets.

    The plan fixes the new offsets, so later records add nothing to the harm.
    """
    harms: tuple[Harm, ...] = ()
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

    async def measure(admin: BrokerAdmin) -> tuple[Harm, ...]:
        return harms

    return HarmCheck(harms, measure)


async def consumer_check(
    context: PlanContext, operation: str, change: ResetOffsets, group: CurrentGroup, committers: Committers
) -> HarmCheck:
    """Return the check for a consumer without membership that still commits the partitions of the reset."""
    keys = [(move.topic, move.index) for move in change.moves]
    read_at_s = time.monotonic()

    async def find(seen: Committers) -> tuple[Harm, ...]:
        if seen.log is None or not seen.about_consumer:
            return ()
        resets = await asyncio.to_thread(_own_resets, context, operation, change.group)
        if (rhythm := commit_rhythm(seen.log, keys, resets)) is None:
            return ()
        text = (
            f"{change.group} has no members, but commits about every {max(1, round(rhythm.interval_s)):,}s, and last "
            f"{format_commit_age(rhythm.age_s)}. A consumer such as Flink will overwrite the new offsets. Stop the "
            f"consumer first. If it has just stopped, try again in {math.ceil(rhythm.overdue_in_s):,}s."
        )
        return (Harm(HarmKind.CONFLICT_WITH_CONSUMER, text, change.group),)

    async def measure(admin: BrokerAdmin) -> tuple[Harm, ...]:
        if not keys or (not committers.about_consumer and time.monotonic() - read_at_s < _QUIET_S):
            return ()
        return await find(await read_committers(admin, group, {topic for topic, _ in keys}))

    return HarmCheck(await find(committers), measure)


def _own_resets(context: PlanContext, operation: str, group: str) -> dict[TopicPartition, list[int]]:
    """Return the offsets of this user's recent resets. In Kafka's log, a loop of resets looks like a consumer."""
    offsets: dict[TopicPartition, list[int]] = {}
    if context.audit is None:
        return offsets
    cluster_id = context.identity.cluster_id
    for parameters in context.audit.recent_parameters(operation, group, cluster_id, RECENT_MS / 1000):
        with contextlib.suppress(KeyError, TypeError):
            for move in parameters["moves"]:
                offsets.setdefault((move["topic"], move["index"]), []).append(move["after"])
    return offsets
