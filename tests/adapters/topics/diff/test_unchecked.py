"""How the failed reads of a comparison are grouped."""

import pytest

from ktui.adapters.topics.diff.unchecked import Unchecked


@pytest.mark.parametrize("reason", ["needs Describe on topic {}", "{}-0 has no leader", "cannot read '{}'."])
def test_name_that_is_part_of_another_word_shares_the_line(reason: str) -> None:
    unchecked = Unchecked()
    for name in ("orders", "ed", "ead"):
        unchecked.add("configs", "prod", reason.format(name), name)
    [line] = unchecked.lines()
    assert line.startswith("configs of orders, ed, ead on prod: ")
