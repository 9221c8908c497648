"""Sends the creations of several topics in one request. Each remains a change with its own checks and outcome."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.shared_reads import MAX_CHECK_AGE_S, read_together, sharing_reads
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH
from ktui.adapters.common.concurrency import shielded

if TYPE_CHECKING:
    from ktui.adapters.changes.executor import ChangeExecutor
    from ktui.adapters.changes.kafka_admin import BrokerAdmin
    from ktui.adapters.changes.operation import ReportProgress
    from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan
    from ktui.adapters.changes.topic_spec import CreateTopic
    from ktui.adapters.client.requests.change_result import ChangeResult

_PARTITIONS_PER_REQUEST: Final = 500
"""KRaft rejects a whole request for more than 10,000 partitions, and a ZooKeeper-mode controller times out sooner."""
_ASSUMED_PARTITIONS: Final = 50
"""The size of a topic that takes the brokers' default, if that cannot be read."""


class JointCreation:
    """One CreateTopics request, which leaves once each of its topics has passed or failed its checks."""

    def __init__(self, names: Sequence[str]) -> None:
        self._unchecked = set(names)
        self._topics: dict[str, CreateTopic] = {}
        self._is_complete = asyncio.Event()
        self._request: asyncio.Task[Mapping[str, ChangeResult]] | None = None
        self.turn = asyncio.Lock()
        """Held by the throttled topic that is being resent, so that each topic gets the full wait for the quota."""

    async def join(self, topic: CreateTopic) -> None:
        """Add a topic that has passed its checks, and wait for the checks of the others."""
        self._topics[topic.name] = topic
        self._end_checks(topic.name)
        await self._is_complete.wait()

    def leave(self, name: str) -> None:
        """Keep a topic whose change has ended out of the request, if that has not left yet."""
        self._topics.pop(name, None)
        self._end_checks(name)

    def _end_checks(self, name: str) -> None:
        self._unchecked.discard(name)
        if not self._unchecked:
            self._is_complete.set()

    async def send(self, admin: BrokerAdmin, name: str, timeout_s: float) -> ChangeResult:
        """Return the result of a topic that has joined. The first call sends the request."""
        if self._request is None:
            topics = [*self._topics.values()]
            self._request = asyncio.create_task(
                admin.create_all(topics, validate_only=False, timeout_s=timeout_s)
            )
        return (await shielded(self._request))[name]

    def cancel(self) -> None:
        if self._request is not None:
            self._request.cancel()


JOINT_CREATION: ContextVar[JointCreation | None] = ContextVar("JOINT_CREATION", default=None)


def creation_batches(plans: Sequence[ChangePlan]) -> Iterator[list[ChangePlan]]:
    """Divide the plans into those that share a request. A blocked plan stays alone, so that it can stop the list."""
    batch: list[ChangePlan] = []
    total = 0
    for plan in plans:
        partitions = plan.operation.new_partitions(plan, plan.change) or _ASSUMED_PARTITIONS
        is_full = len(batch) == TOPICS_PER_BATCH or total + partitions > _PARTITIONS_PER_REQUEST
        if batch and (is_full or plan.refusals or batch[-1].refusals):
            yield batch
            batch = []
            total = 0
        batch.append(plan)
        total += partitions
    if batch:
        yield batch


@asynccontextmanager
async def creating_together(
    executor: ChangeExecutor, plans: Sequence[ChangePlan], report: ReportProgress
) -> AsyncIterator[Sequence[asyncio.Task[ChangeOutcome]]]:
    """Start applying one batch of confirmed plans, and yield a task for each. Leaving the block ends them all."""
    names = [plan.name for plan in plans]
    joint = JointCreation(names)

    async def apply(plan: ChangePlan) -> ChangeOutcome:
        JOINT_CREATION.set(joint)
        try:
            return await executor.apply(plan, typed=plan.confirmation.expected, report=report)
        finally:
            joint.leave(plan.name)

    with sharing_reads(MAX_CHECK_AGE_S):
        read_together(SubjectKind.TOPIC, names)
        tasks = [asyncio.create_task(apply(plan)) for plan in plans]
    try:
        yield tasks
    finally:
        joint.cancel()
        for task in tasks:
            if not task.cancelling():  # A second cancellation would interrupt the cleanup.
                task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
