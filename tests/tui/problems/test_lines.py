"""A problem's impact in one table cell."""

import pytest

from ktui.adapters.problems.model import ProblemImpact
from ktui.tui.problems.lines import short_effect


@pytest.mark.parametrize(
    ("width", "text"), [(None, "solo: 1 offline"), (15, "solo: 1 offline"), (12, "1 offline")]
)
def test_one_offline_partition_does_not_read_as_an_offline_topic(width: int | None, text: str) -> None:
    assert short_effect(ProblemImpact(offline=1, topic="solo"), width) == text
