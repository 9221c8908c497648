"""What the plan to fence a producer shows."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from ktui.adapters.changes.operations import fence_producer


def test_idle_producer_has_no_transaction_to_lose() -> None:
    idle = Mock(state="Empty")
    assert list(fence_producer._plan_lines(idle))[1:] == ["no open transaction (Empty)"]
    assert "hanging" in list(fence_producer._plan_warnings(idle, ()))[-1]


@pytest.mark.parametrize(
    ("count", "last"), [(1, "t0   1 partition"), (2, "t1   1 partition"), (7, "and 5 more topics")]
)
def test_plan_dates_the_transaction_and_counts_unlisted_topics(count, last, monkeypatch) -> None:
    monkeypatch.setattr(fence_producer, "_MAX_PLAN_LINES", 2)
    partitions = [(f"t{number}", 0) for number in range(count)]
    lines = list(
        fence_producer._plan_lines(
            Mock(state=fence_producer.ONGOING, started_at=86_400, partitions=partitions)
        )
    )
    assert "1970-01-02T00:00:00" in lines[1]
    assert lines[-1] == last
