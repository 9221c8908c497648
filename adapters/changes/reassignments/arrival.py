"""Moves that were sent, watched until they have ended."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.extras import UNKNOWN, Unknown, best_effort
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.move_throttle import MoveThrottle
from ktui.adapters.changes.reassignments.planner import Replicas
from ktui.adapters.changes.reassignments.progress import running_moves
from ktui.adapters.changes.topic_checks import counted
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import NoResponseError

_SELDOM: Final = 5
"""A move takes its time: the pause between two looks is this many times the usual one."""
_BLIND: Final = 20
"""While nobody tells whether anything moves, we wait this many times as long as for other changes."""
Misplaced = Mapping[TopicPartition, Replicas | None]
"""Partitions that are not where they should be, with the brokers that they are on; None: they are gone."""


async def watch_moves(
    context: ApplyContext, asked: Mapping[TopicPartition, Replicas], throttle: MoveThrottle
) -> Misplaced | Unknown:
    """Wait as long as anything moves; then those that are not where they should be. NoResponseError."""
    deadline = context.patience.deadline()
    while True:
        running = await _running(context)
        throttle.see(running)
        moving = asked.keys() & running.keys()
        if moving:
            deadline = context.patience.deadline()
            done = len(asked) - len(moving)
            context.waiting(f"Reassigning: {done:,} of {counted(len(asked), 'partition')} done.")
            await asyncio.sleep(context.patience.poll_s * _SELDOM)
            continue
        # What is neither moving nor in its place may only not be told yet.
        left = await _misplaced(context.admin, asked)
        if left == {} or not await context.patience.pause(deadline):
            return left


async def _running(context: ApplyContext) -> Mapping[TopicPartition, Reassignment]:
    """What is being moved. A move outlasts a controller, so they are asked for long; then NoResponseError."""
    until = time.monotonic() + _BLIND * context.patience.wait_s
    while True:
        running = await best_effort(
            running_moves(context.admin, context.timeout_s), within_s=context.timeout_s
        )
        if running is not UNKNOWN:
            return running
        if time.monotonic() > until:
            raise NoResponseError("The cluster has stopped reporting its reassignments.")
        context.waiting("Cannot list the reassignments in progress. Retrying.")
        await asyncio.sleep(context.patience.poll_s * _SELDOM)


async def _misplaced(admin: AdminClient, asked: Mapping[TopicPartition, Replicas]) -> Misplaced | Unknown:
    topics = await best_effort(admin.topics_named(sorted({topic for topic, _ in asked})))
    if topics is UNKNOWN:
        return UNKNOWN
    now = {(name, p.index): p.replicas for name, topic in topics.items() for p in topic.partitions}
    return {key: now.get(key) for key, new in asked.items() if set(now.get(key, ())) != set(new)}


def why_left(left: Misplaced) -> Iterator[str]:
    """Of the first one."""
    for (topic, index), brokers in list(left.items())[:1]:
        if brokers is None:
            yield f"{topic}-{index} no longer exists, or you are not authorized to describe it."
        else:
            yield (
                f"{topic}-{index} has replicas {', '.join(map(str, brokers))} and is no longer being "
                "reassigned. The reassignment was cancelled or was not carried out."
            )
