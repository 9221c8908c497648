"""A stub topic review."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from ktui.adapters.topics.review.log_config import parse_log_config
from ktui.adapters.topics.review.model import (
    DAY_MS,
    Finding,
    FindingKind,
    Footprint,
    Skew,
    TopicReview,
    Unchecked,
    Usage,
)
from tests.adapters.topics.review.simulated import DEFAULT_CONFIGS, review_of
from tests.tui.builders import GIB

USAGE = Usage(9, None, (), (), None, is_fetched=False, is_dead_letter=False)
CONFIG = parse_log_config(DEFAULT_CONFIGS)
REVIEW = review_of(
    Finding("payments", FindingKind.IDLE, Footprint({0: 9 * GIB}, True), USAGE, CONFIG),
    Finding("orders", FindingKind.NO_CONSUMER_SEEN, Footprint({0: GIB, 1: GIB}, True), USAGE, CONFIG),
    Finding(
        "orders",
        FindingKind.SKEWED,
        Footprint({1: GIB}, True),
        Skew(DAY_MS, (1, 900, 1)),
        CONFIG,
        1,
        None,
        False,
    ),
    Finding("invoices", FindingKind.UNKNOWN, Footprint({}, False), Unchecked("invoices-0 has no leader")),
)


@dataclass
class Reviewer:
    """A stand-in for `TopicReviewer` that records the idle time of each review."""

    review: TopicReview = REVIEW
    idle_times: list[int] = field(default_factory=list)
    may_finish: asyncio.Event | None = None

    def __call__(self, *_: object, idle_ms: int, progress: Callable[[str], None]) -> Reviewer:
        self.idle_times.append(idle_ms)
        progress("step 2 of 5")
        return self

    async def run(self, earlier: object) -> TopicReview:
        if self.may_finish is not None:
            await self.may_finish.wait()
        return replace(self.review, idle_ms=self.idle_times[-1])
