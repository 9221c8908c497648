"""The rates of a topic, its partition, its broker and the cluster, against the true rate of seeded arrivals."""

from bisect import bisect
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import accumulate, islice
from random import Random

import pytest

from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.long_means import bytes_per_day, has_traffic_left_window, partition_share
from ktui.adapters.rates.snapshot import RatesSnapshot
from tests.adapters.rates.samples import Cluster, topic
from tests.support.production.catalogue import AUDIT, CUSTOMERS, ORDERS, PAYMENTS, PUSH, TopicSpec
from tests.support.production.traffic import arrivals, end_offsets

KEYS = ("t", ("t", 0), 1, CLUSTER)


def watch(offsets: Iterable[Sequence[int]], partitions: int = 1) -> list[RatesSnapshot]:
    """Return the rates after each second."""
    cluster = Cluster(topic("t", [1] * partitions))
    cluster.store.partitions.select_topics([("t", partitions)])
    return [cluster.tick({"t": each}) for each in offsets]


def settled(spec: TopicSpec) -> Iterator[RatesSnapshot]:
    """Yield the rates after the first 30 seconds of several runs, with all records in one partition."""
    for seed in range(8):
        yield from watch(islice(end_offsets(replace(spec, partitions=1), seed), 200))[31:]


@pytest.mark.slow
@pytest.mark.parametrize("spec", [CUSTOMERS, PUSH, PAYMENTS], ids=["2-per-s", "bursts", "transactions"])
def test_nearly_all_figures_are_within_30_percent_of_the_true_rate(spec: TopicSpec) -> None:
    seen = list(settled(spec))
    for key in KEYS:
        close = sum(abs(rates.per_s(key) / spec.per_s - 1) <= 0.3 for rates in seen)
        assert close >= 0.95 * len(seen), key


@pytest.mark.slow
def test_topic_with_a_record_every_ten_seconds_does_not_look_idle() -> None:
    figures = [rates.per_s("t") for rates in settled(AUDIT)]
    assert figures.count(0) <= 0.02 * len(figures)
    assert sum(figures) / len(figures) == pytest.approx(AUDIT.per_s, rel=0.3)


@pytest.mark.slow
@pytest.mark.parametrize("factor", [0, 2], ids=["stops", "doubles"])
def test_change_of_a_steady_topic_shows_within_five_seconds(factor: int) -> None:
    for seed in range(20):
        times = [arrival.at_s for arrival in islice(arrivals(TopicSpec("t", per_s=100), seed), 8_500)]
        changed_at = Random(seed).uniform(30, 70)
        seconds = range(int(changed_at + 5) + 1)
        warped = (min(at, changed_at) + factor * max(0, at - changed_at) for at in seconds)
        rates = watch([bisect(times, at)] for at in warped)[-1]
        assert [rates.per_s(key) for key in KEYS] == pytest.approx([100 * factor] * len(KEYS), rel=0.25), seed


def test_partition_follows_its_topic_after_a_single_spike() -> None:
    rates = watch([10 * second + 9_000 * (second > 50)] for second in range(60))[-1]
    assert [rates.per_s("t"), rates.per_s(("t", 0))] == pytest.approx([10 + 9_000 / 59] * 2)


@pytest.mark.slow
@pytest.mark.parametrize("period_s", [20, 30])
def test_partition_is_as_steady_as_its_topic_between_regular_batches(period_s: int) -> None:
    batches = accumulate(50 * period_s * (second % period_s < 2) for second in range(240))
    for rates in watch([offset] for offset in batches)[180:]:
        assert [rates.per_s(key) for key in KEYS] == pytest.approx([100] * len(KEYS))


@pytest.mark.slow
def test_share_of_a_partition_is_its_share_of_the_records_of_five_minutes() -> None:
    offsets = list(islice(end_offsets(ORDERS, seed=0), 330))
    rates = watch(offsets, ORDERS.partitions)[-1]
    received = [end - start for start, end in zip(offsets[-301], offsets[-1], strict=True)]
    shares = [partition_share(rates, "t", index) for index in range(ORDERS.partitions)]
    assert shares == pytest.approx([count / sum(received) for count in received])


@pytest.mark.slow
def test_daily_growth_is_extrapolated_from_five_minutes() -> None:
    """Older recordings have a record size in place of byte rates."""
    history = [
        replace(each, byte_series=None) for each in watch([20 * min(second, 200)] for second in range(540))
    ]
    early, half, idle = (replace(history[at], record_sizes={"t": 100.0}) for at in (20, 350, 520))
    assert [bytes_per_day(rates, "t") / 86_400 for rates in (early, half, idle)] == [2_000, 1_000, 0]
    assert bytes_per_day(history[100], "t") is None
    assert has_traffic_left_window(half, history[360])
    assert not has_traffic_left_window(half, history[351])
    assert not has_traffic_left_window(idle, history[530])
