"""A sweep over the end offsets of 200,000 partitions, against aiokafka's classes on the same bytes."""

from __future__ import annotations

import gc
import time
from collections.abc import Callable
from typing import Any, Final

import pytest

from ktui.adapters.client.requests.offsets.table import decode
from ktui.adapters.client.requests.offsets.template import RepeatedResponses
from ktui.adapters.common.steps import Steps, run_steps_sync
from tests.benchmarks.offsets_sweep import (
    NEWEST,
    PARTITIONS,
    Sweep,
)
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = pytest.mark.bench

ROUNDS: Final = 5
LIMIT_MS: Final = 40.0
FASTER_THAN_AIOKAFKA: Final = 20
LONGEST_STEP_S: Final = 0.010
AIOKAFKAS: Final = 3
"""The newest version that aiokafka has."""


def cpu_ms(work: Callable[[], object], rounds: int = ROUNDS) -> float:
    """Return the lowest CPU time of several rounds, in milliseconds."""
    times = []
    for _ in range(rounds):
        gc.collect()
        start = time.process_time()
        work()
        times.append(time.process_time() - start)
    return min(times) * 1000


def longest_step(steps: Steps[Any]) -> float:
    """Return the CPU seconds of the longest step."""
    longest = 0.0
    while True:
        start = time.thread_time()
        try:
            next(steps)
        except StopIteration:
            return max(longest, time.thread_time() - start)
        longest = max(longest, time.thread_time() - start)


@pytest.mark.parametrize("per_topic", [2, 20, 100])
def test_decoding_end_offsets_of_200_000_partitions_is_faster_than_aiokafka(
    per_topic: int, report: Report
) -> None:
    what = f"sweep of {PARTITIONS:,} partitions, {per_topic} a topic"
    newest, same = Sweep(NEWEST, per_topic), Sweep(AIOKAFKAS, per_topic)
    first = cpu_ms(newest.run, rounds=1)
    for sweep in (newest, same):
        sweep.run()
        sweep.run()
    mine, on_same, aiokafka = cpu_ms(newest.run), cpu_ms(same.run), cpu_ms(same.by_aiokafka, rounds=1)
    assert sum(len(response.offsets) for response in newest.run()) == PARTITIONS
    steps = max(longest_step(decode(NEWEST, data)) for data in newest.answers)
    learning = [RepeatedResponses(NEWEST) for _ in newest.answers]
    for decoder, data in zip(learning, newest.answers, strict=True):
        run_steps_sync(decoder.decode(data))
    steps = max(
        steps, *(longest_step(d.decode(data)) for d, data in zip(learning, newest.answers, strict=True))
    )
    report(what, f"{mine:.1f} ms", f"< {LIMIT_MS:.0f} ms")
    report(f"{what}: the first time", f"{first:.0f} ms")
    report(
        f"{what}: version 3", f"{on_same:.1f} ms", f"aiokafka {aiokafka:.0f} ms, {aiokafka / on_same:.0f}x"
    )
    report(f"{what}: longest step", f"{steps * 1000:.1f} ms", f"< {LONGEST_STEP_S * 1000:.0f} ms")
    assert_below(mine, LIMIT_MS)
    assert_below(on_same * FASTER_THAN_AIOKAFKA, aiokafka)
    assert_below(steps, LONGEST_STEP_S)
