"""Decoding a metadata log of a million partitions, compared with the fastest extraction in plain Python."""

from __future__ import annotations

import gc
import struct
import time
from collections.abc import Callable, Sequence
from functools import cache

import pytest

from ktui.adapters.cluster.partitions import count_partitions
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.metadata_log.decoding._reader import iter_log_batches
from ktui.adapters.metadata_log.image import MetadataImage
from tests.adapters.metadata_log.reference_log import ReferenceReader
from tests.benchmarks.log_storm import BROKERS, DEAD, LogStorm
from tests.benchmarks.peers.baselines import seconds_to_receive
from tests.support.figures import Report

pytestmark = pytest.mark.bench

TOPICS, EACH = 10_000, 100
RUNS = 5
CUT = struct.Struct(">13s13s2xi")
"""The replicas and the ISR, each after its length, and the leader."""
TAIL = CUT.size + 59
"""The bytes from the replicas to the end of the record."""
INT = struct.Struct(">i")


@pytest.mark.parametrize("down", [None, DEAD], ids=["all in sync", "a broker is down"])
def test_decoding_a_metadata_log_of_a_million_partitions_yields_every_partition(
    down: int | None, report: Report
) -> None:
    log = b"".join(LogStorm(TOPICS, EACH, down=down).state())
    image = decoded(log)
    assert sum(count_partitions(topic.table) for topic in image.state.topics.by_id.values()) == TOPICS * EACH
    name = f"{TOPICS * EACH:,} partitions of the log, {'all in sync' if down is None else 'a broker is down'}"
    report(f"{name}: decoded", f"{lowest_cpu_time(lambda: decoded(log)):.2f} s")
    report("    only received, from a socket", f"{min(seconds_to_receive([log]) for _ in range(RUNS)):.2f} s")
    if down is None:
        places = replica_positions(log)
        assert len(places) == TOPICS * EACH
        assert {leader for *_, leader in cut(log, places)} == set(BROKERS)
        report(
            "    only leader, replicas and ISR, all places known",
            f"{lowest_cpu_time(lambda: cut(log, places)):.2f} s",
        )
        runs = runs_of(places)
        report(
            "    the same, neighbours by one call", f"{lowest_cpu_time(lambda: cut_runs(log, runs)):.2f} s"
        )


def lowest_cpu_time(work: Callable[[], object]) -> float:
    """Return the lowest CPU time of several runs, with garbage collection disabled."""
    taken = []
    gc.disable()
    try:
        for _ in range(RUNS):
            began = time.process_time()
            work()
            taken.append(time.process_time() - began)
    finally:
        gc.enable()
    return min(taken)


def decoded(log: bytes) -> MetadataImage:
    """Load the log as a follower does."""
    image = MetadataImage()
    for batch in iter_log_batches(log):
        run_steps_sync(image.load_batch(batch))
    run_steps_sync(image.state.topics.finish())
    return image


def cut(log: bytes, places: Sequence[int]) -> list[tuple[bytes, bytes, int]]:
    """Extract the fields with the simplest possible loop."""
    return [CUT.unpack_from(log, place) for place in places]


def cut_runs(log: bytes, runs: Sequence[tuple[struct.Struct, int]]) -> list[tuple[bytes | int, ...]]:
    """Extract the fields in the fastest known way: one call for many consecutive partitions."""
    return [form.unpack_from(log, place) for form, place in runs]


def replica_positions(log: bytes) -> list[int]:
    """Return the position of each partition's replicas, which is fixed from the record's end with a full ISR."""
    places, at = [], 0
    while at < len(log):
        (length,), (records,) = INT.unpack_from(log, at + 8), INT.unpack_from(log, at + 57)
        reader = ReferenceReader(log)
        reader.at = at + 61
        for _ in range(records):
            size = reader.varint()
            reader.at += size
            if size > TAIL:
                places.append(reader.at - TAIL)
        at += 12 + length
    return places


def runs_of(places: Sequence[int]) -> list[tuple[struct.Struct, int]]:
    """Group evenly spaced positions into runs of at most one topic."""
    runs: list[tuple[struct.Struct, int]] = []
    first = 0
    while first < len(places):
        after = first + 1
        step = places[after] - places[first] if after < len(places) else 0
        while after < min(len(places), first + EACH) and places[after] - places[after - 1] == step:
            after += 1
        runs.append((form(step, after - first), places[first]))
        first = after
    return runs


@cache
def form(step: int, partitions: int) -> struct.Struct:
    one = CUT.format.removeprefix(">")
    return struct.Struct(">" + f"{one}{max(0, step - CUT.size)}x" * (partitions - 1) + one)
