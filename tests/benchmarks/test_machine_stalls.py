from __future__ import annotations

from tests.benchmarks.machine_stalls import joined


def test_stall_detector_merges_overlapping_pauses_of_several_cpus() -> None:
    assert joined([(5.0, 6.0), (1.0, 2.0), (1.5, 3.0), (3.0, 3.5)]) == [(1.0, 3.5), (5.0, 6.0)]
