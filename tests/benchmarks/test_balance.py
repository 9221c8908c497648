"""`ktui partition balance` with 10,000 topics on 30 brokers, compared with `ktui status`."""

from __future__ import annotations

import json

import pytest

from tests.benchmarks.targets import judge
from tests.benchmarks.ten_thousand_topics import BROKERS, TenThousandTopics, compare_with_status
from tests.support.figures import Report

pytestmark = [pytest.mark.bench, pytest.mark.timeout(1_200)]


def test_balance_planning_takes_at_most_five_times_as_long_as_the_status_command(report: Report) -> None:
    with TenThousandTopics() as cluster:
        status_s, balance_s, output = compare_with_status(cluster, "partition", "balance", "--json")
        stored = {broker: cluster.stored_bytes(broker) for broker in BROKERS}
    plan = json.loads(output)
    usage = {entry["broker"]: entry for entry in plan["brokers"] if entry["broker"] in BROKERS}
    assert {broker: entry["before_bytes"] for broker, entry in usage.items()} == stored
    mean = sum(stored.values()) / len(stored)
    assert max(stored.values()) > 1.2 * mean
    assert max(entry["after_bytes"] for entry in usage.values()) < 1.06 * mean
    name = f"balance, {cluster.partitions:,} partitions"
    report(f"{name}: status, plan, moves", f"{status_s:.2f} s, {balance_s:.2f} s, {len(plan['moves']):,}")
    judge(report, f"{name}, beside status", balance_s / status_s, limit=5.0)
