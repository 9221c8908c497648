"""A verdict says so if min ISR is unknown or comes from saved configs."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import (
    TOPIC_CONFIGS,
    BrokerState,
    ClusterSnapshot,
    ReadFailure,
)
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import Severity
from ktui.tui.cells.loss_lines import loss_lines
from ktui.tui.cells.partition_cells import BrokerStates, describe_impact
from ktui.tui.lists.impact import ImpactScanner
from ktui.tui.problems.descriptions import describe_effect
from ktui.tui.problems.lines import short_effect
from ktui.tui.problems.verdict import health_verdict
from tests.adapters.cluster.clusters import broker, topic

SAVED = (ReadFailure(TOPIC_CONFIGS, "cluster", "saved", 0.0, kind=FailureKind.NOT_REFRESHED),)


def snapshot(*topics, missing=()) -> ClusterSnapshot:
    brokers = [
        broker(number, BrokerState.MISSING if number in missing else BrokerState.UP) for number in (1, 2, 3)
    ]
    return ClusterSnapshot(
        brokers=tuple(replace(one, since=50.0) if one.id in missing else one for one in brokers),
        topics=TopicMap.of(topics),
        is_loaded=True,
        brokers_loaded=True,
    )


def panel(seen, problem, width):
    scan = ImpactScanner().find(seen.topics)
    try:
        while True:
            next(scan)
    except StopIteration as done:
        return "".join(run.text for _, line in loss_lines(done.value, width, [problem]) for run in line)


@pytest.mark.parametrize("min_isr", [None, 1])
def test_last_replica_is_at_min_isr_only_if_that_is_known(min_isr):
    seen = snapshot(topic("orders", 1, isr=(1,), min_isr=min_isr), missing=[2, 3])
    problem = ProblemDetector().check(seen, now=100).counted_problems[0]

    assert problem.impact.one_from_offline == 1
    for text in (describe_effect(problem.impact), short_effect(problem.impact), panel(seen, problem, 76)):
        assert ("may reject writes" in text, "at min ISR" in text) == (min_isr is None, min_isr == 1)


def test_isr_below_a_saved_min_isr_is_critical_and_shows_its_growing_age():
    seen = replace(snapshot(topic("orders", 1, isr=(1, 2), min_isr=3), missing=[3]), faults=SAVED)
    detector = ProblemDetector()
    for now, age in ((130, "2m"), (11_000, "3h")):
        (problem,) = detector.check(seen, now=now).counted_problems

        assert problem.severity is Severity.RED
        assert f"config from {age} ago" in panel(seen, problem, 76)
        for text in (describe_effect(problem.impact), panel(seen, problem, 150)):
            assert f"probably rejects writes (config from {age} ago)" in text


def test_saved_configs_leave_a_cluster_with_full_isrs_healthy():
    live = snapshot(topic("orders", 1))
    found = [ProblemDetector().check(each, now=11_000) for each in (live, replace(live, faults=SAVED))]

    assert not found[1].counted_problems
    assert found[1].not_known == found[0].not_known


@pytest.mark.parametrize("faults", [(), SAVED])
@pytest.mark.parametrize("missing", [[], [3]])
@pytest.mark.parametrize("width", [14, 22, 40, 80])
def test_header_says_probably_only_for_saved_configs(faults, missing, width):
    seen = replace(snapshot(topic("orders", 1, isr=(1, 2), min_isr=3), missing=missing), faults=faults)
    header = health_verdict(seen, ProblemDetector().check(seen, now=130), title_width=width).words

    has_verdict = width >= 40 or "under min ISR" in header or "blocked" in header
    assert not has_verdict or ("probably" in header) == bool(faults)


@pytest.mark.parametrize(
    ("isr", "min_isr", "faults", "expected"),
    [
        ((1,), 2, (), "writes rejected"),
        ((1,), 2, SAVED, "probably rejects"),
        ((1,), None, (), "may reject"),
        ((1,), 1, (), "next failure"),
        ((1, 2), None, (), "out of sync"),
    ],
)
def test_impact_cell_is_as_certain_as_min_isr(isr, min_isr, faults, expected):
    orders = topic("orders", 1, isr=isr, min_isr=min_isr)
    states = BrokerStates.from_snapshot(replace(snapshot(orders), faults=faults))
    partition = partition_at(orders.table, 0)

    assert expected in describe_impact(partition, orders.class_of(partition), states)
