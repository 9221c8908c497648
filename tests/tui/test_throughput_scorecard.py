"""The figure, the sparkline and the mark of every shape of traffic, against their targets."""

from collections.abc import Callable, Iterable

import pytest

from tests.support.scorecard.scores import score
from tests.support.scorecard.shapes import SHAPES
from tests.support.scorecard.targets import TARGETS, Target, for_one_seed, misses


def missed(seeds: Iterable[int], limits: Callable[[Target], Target]) -> dict[tuple[str, str], object]:
    return {
        (name, column): miss
        for name, own in score(SHAPES, seeds).items()
        for column, miss in misses(own, limits(TARGETS[name])).items()
    }


@pytest.mark.slow
def test_each_shape_of_traffic_is_shown_well_in_one_run() -> None:
    assert missed([1], for_one_seed) == {}


@pytest.mark.extended
@pytest.mark.timeout(1_800)
def test_each_shape_of_traffic_meets_its_targets_over_twenty_runs() -> None:
    assert missed(range(100, 120), lambda target: target) == {}
