"""Applies the plans of a list of new topics in batches, each of which is one request."""

import asyncio
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager
from typing import Final

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.joint_creation import JOINT_CREATION, JointCreation
from ktui.adapters.changes.operation import ReportProgress
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.shared_reads import MAX_CHECK_AGE_S, read_together, sharing_reads
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH

_PARTITIONS_PER_REQUEST: Final = 500
"""KRaft rejects a whole request for more than 10,000 partitions, and a ZooKeeper-mode controller times out sooner."""
_ASSUMED_PARTITIONS: Final = 50
"""The size of a topic that takes the brokers' default, if that cannot be read."""


def creation_batches(plans: Sequence[ChangePlan]) -> Iterator[list[ChangePlan]]:
    """Divide the plans into those that share a request. A blocked plan stays alone, so that it can stop the list."""
    batch: list[ChangePlan] = []
    total = 0
    for plan in plans:
        partitions = operation_for(plan.change).new_partitions(plan, plan.change) or _ASSUMED_PARTITIONS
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
