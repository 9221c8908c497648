"""Work done in steps gives the same result as work done at once."""

import random
from operator import itemgetter

import pytest

from ktui.adapters.common.steps import ITEMS_PER_STEP, equal_in_steps, run_steps_sync, sorted_in_steps


@pytest.mark.parametrize("size", [0, 1, ITEMS_PER_STEP, 5 * ITEMS_PER_STEP + 3])
@pytest.mark.parametrize("is_reversed", [False, True])
def test_incremental_sort_is_stable_and_matches_the_builtin_sort(size: int, is_reversed: bool) -> None:
    choose = random.Random(size)
    items = [(choose.randrange(100), number) for number in range(size)]
    steps = sorted_in_steps(items, itemgetter(0), is_reversed=is_reversed)
    assert run_steps_sync(steps) == sorted(items, key=itemgetter(0), reverse=is_reversed)


def test_incremental_sort_yields_control_during_a_long_sort() -> None:
    assert sum(1 for _ in sorted_in_steps(range(5 * ITEMS_PER_STEP), lambda item: -item)) == 10


def test_incremental_list_comparison_detects_a_different_or_missing_last_item() -> None:
    one = list(range(2 * ITEMS_PER_STEP + 1))
    assert run_steps_sync(equal_in_steps(one, [*one]))
    assert not run_steps_sync(equal_in_steps(one, [*one[:-1], -1]))
    assert not run_steps_sync(equal_in_steps(one, one[:-1]))
