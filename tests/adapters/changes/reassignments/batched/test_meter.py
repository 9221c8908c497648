"""The rate, the time estimate and the warning about a throttle that is too low."""

from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.changes.reassignments.batched.disks import DiskReadings
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.meter import ProgressMeter
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.partitions.model import Move

MIB = 2**20
MOVING = Move(("orders", 0), (1, 2), (1, 4), 100 * MIB)
WAITING = Move(("orders", 1), (1, 2), (1, 4), 200 * MIB)


def measured(seconds: int, copied: float, written: float = 0, waiting: Move = WAITING) -> ProgressMeter:
    """Return a meter after some seconds of copying and producing at these rates in MiB/s, throttled to 1 MiB/s."""
    moves = {move.partition: move for move in (MOVING, waiting)}
    meter = ProgressMeter(MoveJournal.create(Path(), "a", moves.values(), BatchSettings(MIB)), moves)
    for now in range(seconds + 1):
        sizes = {1: 100 + written * now, 4: copied * now}
        brokers = {broker: LogDirs((), {"orders": {0: int(size * MIB)}}) for broker, size in sizes.items()}
        meter.measure(DiskReadings(brokers, {}), [MOVING], now)
    return meter


def test_reassignment_eta_is_unknown_during_the_first_seconds_of_copying() -> None:
    meter = measured(5, copied=1)
    assert meter.summary() == "0 of 2 partitions done, 5.0 MiB of 300.0 MiB"
    assert meter.forecast() == "time left unknown"


def test_reassignment_eta_is_longer_if_producers_keep_writing_to_the_partition() -> None:
    assert measured(60, copied=1).forecast() == "1 MB/s, about 4 min left"
    assert measured(60, copied=1, written=0.5).forecast() == "1 MB/s, about 9 min left"
    assert measured(60, copied=1, written=0.5).stall_warning() is None


def test_reassignment_progress_omits_the_total_and_eta_if_a_partition_size_is_unknown() -> None:
    meter = measured(60, copied=1, waiting=replace(WAITING, size=None))
    assert meter.summary() == "0 of 2 partitions done, 60.0 MiB copied"
    assert meter.forecast() == "1 MB/s, time left unknown"


def test_reassignment_warns_that_it_cannot_finish_if_the_throttle_is_below_the_produce_rate() -> None:
    assert measured(20, copied=1, written=2).stall_warning() is None
    meter = measured(40, copied=1, written=2)
    assert meter.forecast() == "1 MB/s, time left unknown"
    assert meter.stall_warning() == (
        "The throttle is too low for the moves to broker 4 ever to finish: producers write 2.1 MB/s to those "
        "partitions. Stop ktui and run ktui partition balance --resume with a --throttle well above 4195k."
    )


def test_stalled_reassignment_gets_no_throttle_warning_if_producers_are_idle() -> None:
    meter = measured(40, copied=0)
    assert (meter.stall_warning(), meter.forecast()) == (None, "0 B/s, time left unknown")


def test_reassignment_progress_omits_the_copy_rate_if_the_destination_stops_reporting_sizes() -> None:
    meter = measured(30, copied=1)
    meter.measure(DiskReadings({1: LogDirs((), {"orders": {0: 100 * MIB}})}, {}), [MOVING], 50)
    assert meter.forecast() == "time left unknown"


def test_reassignment_gets_no_stall_warning_during_a_pause_between_replication_bursts() -> None:
    meter = measured(20, copied=3, written=0.5)
    brokers = {1: LogDirs((), {"orders": {0: 128 * MIB}}), 4: LogDirs((), {"orders": {0: 60 * MIB}})}
    meter.measure(DiskReadings(brokers, {}), [MOVING], 56)
    assert meter.stall_warning() is None


@pytest.mark.parametrize(
    ("throttle", "expected"),
    [
        (2 * MIB, "too low for the moves from broker 1"),
        (50 * MIB, "growing by 524 kB/s"),
        (None, "growing by"),
    ],
)
def test_reassignment_gets_a_stall_warning_if_the_new_replicas_keep_falling_further_behind(
    throttle: int | None, expected: str
) -> None:
    moves = {("busy", index): Move(("busy", index), (1,), (2 + index,), 40 * MIB) for index in (0, 1)}
    meter = ProgressMeter(MoveJournal.create(Path(), "a", moves.values(), BatchSettings(throttle)), moves)
    for now in range(40):
        sizes = {1: int((40 + 1.5 * now) * MIB), 2: now * MIB, 3: now * MIB}
        brokers = {broker: LogDirs((), {"busy": {0: size, 1: size}}) for broker, size in sizes.items()}
        meter.measure(DiskReadings(brokers, {}), moves.values(), now)
    assert expected in (meter.stall_warning() or "")
