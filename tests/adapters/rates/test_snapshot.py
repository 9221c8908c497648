"""The history that a snapshot of rates returns."""

from itertools import pairwise

import pytest

from tests.adapters.rates import samples


@pytest.mark.parametrize("span_s", [300, 3_600])
def test_rate_history_continues_after_the_clock_was_set_back(
    monkeypatch: pytest.MonkeyPatch, span_s: int
) -> None:
    cluster = samples.Cluster(samples.topic())
    for second in range(60):
        if second == 40:
            monkeypatch.setattr(samples, "EPOCH", samples.EPOCH - 3_600)
        rates = cluster.tick({"t": [10 * second]})
    times = [point.at for point in rates.history("t", span_s)]
    assert times[-1] == rates.at
    assert times[0] < rates.at - 45
    assert all(0 < later - earlier <= 10 for earlier, later in pairwise(times))
