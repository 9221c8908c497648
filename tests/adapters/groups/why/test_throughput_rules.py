"""A member that has stopped consuming is stuck, not slow."""

import pytest

from ktui.adapters.groups.why.finding import LagCause
from ktui.adapters.groups.why.rules import diagnose_lag
from tests.adapters.groups.why.fact_builders import (
    NOW,
    commits,
    end_offset_samples,
    group,
    member,
    part,
    unread,
)


@pytest.mark.parametrize(("watched_s", "expected"), [(600, {LagCause.STUCK_RECORD}), (1, set())])
def test_consumer_that_was_slow_and_then_stopped_is_no_longer_diagnosed_as_slow(
    watched_s: int, expected: set[LagCause]
) -> None:
    owner = member("reader", 0, 1, 2)
    parts = []
    for index in range(3):
        moves = commits(5, 2, for_s=100, until=NOW - 180 - 2 * index)
        left = unread(moves[-1].offset, 290)
        parts.append(
            part(
                index, ends=end_offset_samples(10), moves=moves, unread=left, owner=owner, watched_s=watched_s
            )
        )
    assert {finding.cause for finding in diagnose_lag(group(*parts))} == expected
