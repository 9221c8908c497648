"""Mean record sizes under retention, compaction and segment deletion."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from ktui.adapters.rates.record_sizes import RecordSizes
from ktui.adapters.rates.tracker import TopicRateTracker
from tests.adapters.rates.samples import topic


class Script:
    """A topic led by broker 1; each sample comes 30 s after the one before."""

    def __init__(self, partitions: int = 1) -> None:
        self.sizes = RecordSizes()
        self.track = TopicRateTracker(topic("t", (1,) * partitions))
        self._at = 0.0

    def sample(self, *places: tuple[int, int]) -> float | None:
        """Record the (size, end offset) of every partition, and return the mean size."""
        self._at += 30.0
        self.track.record_offsets(range(len(places)), [offset for _, offset in places], self._at)
        self.observe({"t": {index: size for index, (size, _) in enumerate(places)}})
        return self.sizes.mean("t")

    def observe(self, sizes: Mapping[str, Mapping[int, int]], broker: int = 1) -> None:
        for _ in self.sizes.observe(broker, sizes, self._at, [self.track]):
            pass


def test_record_size_is_log_growth_divided_by_new_records() -> None:
    script = Script()
    assert script.sample((1000, 10)) is None
    assert script.sample((2000, 20)) == 100
    assert script.sizes.snapshot() == {"t": 100}


def test_record_size_estimate_is_kept_when_the_log_does_not_grow() -> None:
    script = Script()
    script.sample((1000, 10))
    script.sample((2000, 20))
    assert script.sample((2000, 20)) == 100


def test_record_size_estimate_ignores_a_sample_in_which_the_log_shrank() -> None:
    script = Script()
    for place in ((10_000, 10), (11_000, 20), (5_000, 30)):
        script.sample(place)
    assert script.sample((6_000, 40)) == 100


def test_record_size_estimate_ignores_a_single_sample_with_implausibly_low_growth() -> None:
    script = Script()
    script.sample((10_000, 100))
    script.sample((20_000, 200))
    assert script.sample((20_100, 300)) == 100
    assert script.sample((30_100, 400)) == 100


def test_record_size_estimate_drops_only_after_two_samples_show_smaller_records() -> None:
    script = Script()
    script.sample((10_000, 100))
    script.sample((20_000, 200))
    assert script.sample((21_000, 300)) == 100
    assert script.sample((22_000, 400)) == 10


def test_record_size_estimate_counts_only_partitions_that_grew() -> None:
    script = Script(2)
    script.sample((10_000, 100), (10_000, 100))
    assert script.sample((20_000, 200), (1_000, 900)) == 100


def test_record_size_estimate_ignores_the_log_size_of_followers() -> None:
    script = Script()
    script.sample((1000, 10))
    script.sample((2000, 20))
    script.observe({"t": {0: 99_999}}, broker=2)
    assert script.sizes.mean("t") == 100


def test_record_size_estimate_is_unknown_again_after_a_reset() -> None:
    script = Script()
    script.sample((1000, 10))
    script.sample((2000, 20))
    script.sizes.forget("t")
    assert script.sizes.mean("t") is None
    assert script.sample((100, 1)) is None
    assert script.sample((600, 2)) == pytest.approx(500)
