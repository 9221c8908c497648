"""The verdicts on simulated machines, whose true ratio is known."""

from __future__ import annotations

from collections import Counter
from itertools import cycle
from random import Random

import pytest

from tests.benchmarks.timed.comparison import MIN_ROUNDS, Verdict, compare, median_interval

SEEDS = range(200)


class Machine:
    """A machine whose speed drifts, and which stalls in one run of fifty."""

    def __init__(self, seed, noise):
        self.random = Random(seed)
        self.noise = noise
        self.slowness = 1.0

    def run(self, seconds):
        self.slowness *= self.random.lognormvariate(0, 0.02)
        stall = 4 if self.random.random() < 0.02 else 1
        return seconds * self.slowness * stall * self.random.lognormvariate(0, self.noise)

    def verdict(self, ratio):
        return compare(lambda: self.run(ratio), lambda: self.run(1), 12).verdict


def share(verdict, ratio, noise):
    return Counter(Machine(seed, noise).verdict(ratio) for seed in SEEDS)[verdict] / len(SEEDS)


@pytest.mark.parametrize(
    ("ratio", "noise", "verdict"),
    [
        (0.5, 0.04, Verdict.PASS),
        (1.0, 0.04, Verdict.PASS),
        (1.1, 0.04, Verdict.PASS),
        (1.3, 0.04, Verdict.SLOWER),
        (1.0, 0.4, Verdict.INCONCLUSIVE),
        (3.0, 0.4, Verdict.INCONCLUSIVE),
    ],
)
def test_verdict_follows_the_true_ratio_unless_the_machine_is_noisy(ratio, noise, verdict):
    assert share(verdict, ratio, noise) >= 0.95


@pytest.mark.parametrize("noise", [0.01, 0.1, 0.2, 0.8])
def test_noise_does_not_make_a_tolerated_ratio_slower(noise):
    assert share(Verdict.SLOWER, 1.0, noise) == 0
    assert share(Verdict.SLOWER, 1.15, noise) <= 0.05


@pytest.mark.parametrize(("count", "ranks"), [(6, (1, 6)), (9, (2, 8)), (12, (3, 10)), (100, (40, 61))])
def test_interval_has_the_ranks_of_the_sign_test(count, ranks):
    assert median_interval(range(count, 0, -1)) == ranks


def test_interval_contains_the_true_median_of_skewed_noise():
    random = Random(1)
    intervals = [median_interval([random.lognormvariate(0, 1) for _ in range(12)]) for _ in range(2_000)]
    assert 0.95 <= sum(low <= 1 <= high for low, high in intervals) / len(intervals) < 0.98


def test_version_that_is_twice_as_slow_in_most_rounds_does_not_pass():
    assert compare(lambda: 2, cycle((1, 1, 1, 2)).__next__, 12).verdict is Verdict.INCONCLUSIVE


def test_too_few_rounds_are_inconclusive_even_without_noise():
    verdicts = [compare(lambda: 2, lambda: 1, rounds).verdict for rounds in (1, MIN_ROUNDS - 1, MIN_ROUNDS)]
    assert verdicts == [Verdict.INCONCLUSIVE, Verdict.INCONCLUSIVE, Verdict.SLOWER]


def test_each_version_runs_equally_often_in_each_position():
    position = cycle((1, 2, 3)).__next__
    rounds = compare(position, position, 6).rounds
    assert [sorted(column) for column in zip(*rounds, strict=True)] == [[1, 1, 2, 2, 3, 3]] * 3
