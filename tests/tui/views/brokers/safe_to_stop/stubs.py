"""Stub brokers and quorums for the safe-to-stop screen."""

import asyncio
from collections.abc import Callable, Collection
from types import SimpleNamespace

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.brokers.safe_to_stop.model import StopAssessment
from ktui.adapters.cluster.model import ClusterSnapshot, Quorum
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.problems.limits import ProblemLimits


class Brokers:
    """Stub brokers that respond only when the test allows it."""

    def __init__(self) -> None:
        self.is_held = False
        self.error: NoResponseError | None = None

    def check(
        self,
        pool: object,
        snapshot: Callable[[], ClusterSnapshot],
        nodes: Collection[int] | None,
        limits: ProblemLimits,
        **_: object,
    ) -> SimpleNamespace:
        async def assess() -> StopAssessment:
            while self.is_held:  # noqa: ASYNC110 - the test runs on another loop
                await asyncio.sleep(0.01)
            if self.error is not None:
                raise self.error
            return assess_stop(snapshot(), nodes, limits=limits)

        return SimpleNamespace(check=assess)


async def quorum_of(_: object, snapshot: ClusterSnapshot) -> Quorum | None:
    return snapshot.quorum
