"""The time until the cluster list shows a fault or a recovery."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.benchmarks.targets import assert_below
from tests.integration.cluster_list import fail_and_recover, three_clusters
from tests.support.figures import Report

pytestmark = pytest.mark.bench


def test_cluster_list_shows_faults_and_recoveries_promptly(tmp_path: Path, report: Report) -> None:
    with three_clusters(tmp_path) as three:
        times = fail_and_recover(three, tmp_path)
    for text, (took_s, limit_s) in times.items():
        figure = f"{took_s:.1f} s, {took_s / limit_s:.2f} x the limit"
        report(f'the cluster list shows "{text}"', figure, f"< {limit_s:.0f} s")
    assert_below(max(took_s / limit_s for took_s, limit_s in times.values()), 1)
