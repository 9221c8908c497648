"""Seeded records per second, for traffic that never changes its character."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import accumulate
from math import ceil, exp
from random import Random
from typing import Final

from ktui.adapters.rates.snapshot import RatesSnapshot
from tests.adapters.rates.samples import EPOCH, Cluster, topic

MIX: Final = ["random"] * 24 + ["wandering"] * 12 + ["clumps"] * 6 + ["on/off"] * 6 + ["batch"] * 12


def arrivals(rng: Random, means: Iterable[float]) -> list[int]:
    def poisson(mean: float) -> int:
        if mean > 10:
            return max(0, round(rng.gauss(mean, mean**0.5)))
        count = 0
        while mean and (mean := mean - rng.expovariate(1)) > 0:
            count += 1
        return count

    return list(map(poisson, means))


def shape(rng: Random, kind: str, seconds: int) -> list[float]:
    """Return the expected records of each second, with a mean near 1."""
    if kind == "batch":
        period = rng.choice((5, 10, 30, 60, 120, 300))
        length = rng.choice((1, 1, 2, 5))
        phase = rng.randrange(300)
        return [period / length * ((at + phase) % period < length) for at in range(seconds)]
    if kind == "clumps":
        return [rng.paretovariate(1.5) * 3.3 * (rng.random() < 0.1) for _ in range(seconds)]
    if kind == "wandering":
        return list(map(exp, accumulate(range(seconds), lambda x, _: 0.97 * x + rng.gauss(0, 0.06))))
    means: list[float] = []
    while kind == "on/off" and len(means) < seconds:
        means += [5] * ceil(rng.expovariate(1 / 5)) + [0] * ceil(rng.expovariate(1 / 20))
    return means[:seconds] or [1] * seconds


def mixed_topics(seed: int, seconds: int) -> dict[str, list[int]]:
    rng = Random(seed)
    topics = {}
    for number, kind in enumerate(MIX):
        rate = 0.05 * 16_000 ** rng.random()
        topics[f"{kind}-{number}"] = arrivals(rng, [rate * each for each in shape(rng, kind, seconds)])
    return topics


def watch(counts: Mapping[str, Sequence[int]], since: float = EPOCH) -> Iterator[RatesSnapshot]:
    """Yield the rates after each second's records."""
    cluster = Cluster(*map(topic, counts), epoch=since - 1)
    cluster.tick(dict.fromkeys(counts, (0,)))
    for offsets in zip(*map(accumulate, counts.values()), strict=True):
        yield cluster.tick({name: [offset] for name, offset in zip(counts, offsets, strict=True)})
