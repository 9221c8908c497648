"""Rates over time, and the ways in which producers turn a rate into records."""

from collections.abc import Callable
from math import exp, floor, sqrt
from random import Random

Rate = Callable[[float], float]
Counter = Callable[[float, float], int]
"""Returns the records between two times. It is called for consecutive intervals."""
Traffic = Callable[[Random], Counter]


def steps(first: float, *changes: tuple[float, float]) -> Rate:
    """Return a rate that takes each new value from its time on."""

    def rate(at: float) -> float:
        current = first
        for since, value in changes:
            if at >= since:
                current = value
        return current

    return rate


def ramp(before: float, after: float, start: float, end: float) -> Rate:
    return lambda at: before + (after - before) * min(1, max(0, (at - start) / (end - start)))


def cron(busy: float, idle: float, run_s: float, every_s: float) -> Rate:
    return lambda at: busy if at % every_s < run_s else idle


def poisson(rng: Random, mean: float) -> int:
    if mean > 30:
        return max(0, round(rng.gauss(mean, sqrt(mean))))
    count = 0
    while (mean := mean - rng.expovariate(1)) > 0:
        count += 1
    return count


def expected(rate: Rate, start: float, end: float) -> float:
    quarter = (end - start) / 4
    return quarter * sum(rate(start + quarter * part) for part in (0.5, 1.5, 2.5, 3.5))


def at_random(rate: Rate) -> Traffic:
    return lambda rng: lambda start, end: poisson(rng, expected(rate, start, end))


def regular(rate: Rate) -> Traffic:
    def make(rng: Random) -> Counter:
        due = rng.random()

        def count(start: float, end: float) -> int:
            nonlocal due
            whole, due = divmod(due + expected(rate, start, end), 1)
            return int(whole)

        return count

    return make


def flushes(rate: Rate, every_s: float, lasting_s: float = 0.05) -> Traffic:
    """Return a producer that collects records, and writes them at intervals."""

    def make(rng: Random) -> Counter:
        phase = rng.uniform(0, every_s)

        def flushed(at: float) -> float:
            whole = floor((at - phase) / every_s)
            return whole + min(1, (at - phase - whole * every_s) / lasting_s)

        return lambda start, end: poisson(rng, (flushed(end) - flushed(start)) * every_s * rate(start))

    return make


def clumps(rate: Rate) -> Traffic:
    """Return heavy-tailed clumps of records, about one in every three seconds."""

    def make(rng: Random) -> Counter:
        def count(start: float, end: float) -> int:
            sizes = [rng.paretovariate(2.0) / 2 for _ in range(poisson(rng, (end - start) / 3))]
            return poisson(rng, 3 * rate(start) * sum(sizes))

        return count

    return make


def wandering(rate: Rate) -> Traffic:
    """Return traffic that strays by a quarter for half a minute at a time, and by a third in each second."""

    def make(rng: Random) -> Counter:
        level = rng.gauss(0, 0.25)

        def count(start: float, end: float) -> int:
            nonlocal level
            level = 0.97 * level + rng.gauss(0, 0.06)
            return poisson(rng, expected(rate, start, end) * exp(level - 0.03) * rng.gammavariate(9, 1 / 9))

        return count

    return make


def on_and_off(rate: Rate, on_s: float, off_s: float) -> Traffic:
    """Return traffic that runs and rests for random times."""

    def make(rng: Random) -> Counter:
        is_on = False

        def count(start: float, end: float) -> int:
            nonlocal is_on
            if rng.random() < (end - start) / (on_s if is_on else off_s):
                is_on = not is_on
            return poisson(rng, is_on * expected(rate, start, end) * (on_s + off_s) / on_s)

        return count

    return make


def together(*parts: Traffic) -> Traffic:
    def make(rng: Random) -> Counter:
        counters = [part(rng) for part in parts]
        return lambda start, end: sum(count(start, end) for count in counters)

    return make
