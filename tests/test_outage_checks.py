"""The checks of the random-fault test reject wrong screens. A check that matches nothing would always pass."""

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ktui.adapters.sandbox.spec import FaultAction, Role
from tests.support.outages import checks, health_checks
from tests.support.outages.ground_truth import ClusterTruth
from tests.support.outages.partitions import PartitionTruth


@pytest.fixture
def truth(tmp_path: Path) -> ClusterTruth:
    """Return three combined nodes, of which 2 is dead, and one partition that receives 100 msg/s."""
    nodes = [
        SimpleNamespace(id=n, name=f"broker-{n}", role=Role.BROKER, controller_port=n) for n in (1, 2, 3)
    ]
    (tmp_path / "logs").mkdir()
    for node in nodes:
        (tmp_path / "logs" / f"{node.name}.log").touch()
    truth = ClusterTruth(Mock(status=lambda: SimpleNamespace(nodes=nodes, data_dir=tmp_path)))
    truth.inject(FaultAction.KILL, "broker-2")
    truth.writers = [SimpleNamespace(name="usual-0", rate=lambda: 100, accepts_writes=lambda _: True)]
    truth.leaders = {"usual-0": 1}
    truth.partitions = [PartitionTruth("usual", 0, 1, frozenset({1, 2, 3}), frozenset({1, 3}), min_isr=2)]
    return truth


@pytest.mark.parametrize(
    "advice",
    [
        "start broker 3",
        "start brokers 2 and 3",
        "start broker 2, then broker 3",
        "start controller 2 or 3",
        "needs 2 or 3",
        "controller 3 is down",
    ],
)
def test_outage_checks_fail_if_the_screen_reports_a_running_node_as_down(
    truth: ClusterTruth, advice: str
) -> None:
    screen = f"broker 2 is down\n{advice}"
    assert list(checks.problems(truth, screen)) == ["running nodes are blamed: {3}"]
    assert not list(checks.problems(truth, screen.replace("3", "2")))


@pytest.mark.parametrize(
    ("check", "correct", "incorrect"),
    [
        (checks.throughput, "≥ 95 msg/s", "≥ 80 msg/s"),
        (checks.throughput, "110 msg/s", "? msg/s"),
        (checks.title_bar, "2/3 brokers", "3/3 brokers"),
        (checks.title_bar, "2/3 brokers", "● OK 2/3 brokers"),
        (checks.partitions, "usual 0 1 1 2✕ 3 2/3 at min ISR", "usual 0 1 1 2 3 2/3 at min ISR"),
        (checks.partitions, "usual 0 1 1 2✕ 3 2/3 at min ISR", "usual 0 1 1 2✕ 3 2/3 under min ISR"),
        (checks.problems, "broker 2 is down", "broker 2 is down\nbroker 3 is catching up"),
        (checks.problems, "broker 2 is down", "broker 2 is down\nNext: 1. check ZooKeeper"),
        (checks.remembered_problems, "", "broker 2 keeps dropping out"),
        (checks.remembered_problems, "", "broker 3 has an empty disk"),
        (health_checks.header, "broker 2 is down", "1 partition is offline"),
        (health_checks.overview, "│ under-replicated 1\n│ at min ISR 1", "│ at min ISR 1"),
        (health_checks.topics, " usual  1  3  2  1 at min ISR", " usual  1  3  2  ok"),
        (health_checks.topics, " usual  1  ▲3  2  1 at min ISR", " usual  1  ▲3  2  no spare"),
        (health_checks.partitions, " usual 0 1 2/3 at min ISR", " usual 0 1 2/3 under-replicated"),
        (
            health_checks.problems_by_topic,
            " usual  1  3  2  1 at min ISR  1  2 of 3",
            "No partitions have problems.",
        ),
        (
            health_checks.problems_by_partition,
            " usual  0  1  2/3  2  at min ISR  40s",
            "No partitions have problems.",
        ),
        (health_checks.topic_list, "usual  1  3  2  4Ki  1 at min ISR", "usual  1  3  2  4Ki  ok"),
        (health_checks.under_replicated_list, "usual  0  1  1,2,3  1,3  2  at min ISR", ""),
        (checks.events, "controller moved", "quorum  lost"),
    ],
)
def test_outage_checks_fail_if_the_screen_contradicts_the_real_cluster_state(
    truth: ClusterTruth, check, correct: str, incorrect: str
) -> None:
    assert not list(check(truth, correct))
    assert list(check(truth, incorrect))


@pytest.mark.parametrize(
    "check",
    [
        health_checks.brokers,
        health_checks.exporter,
        health_checks.status,
        health_checks.status_json,
        health_checks.topic_list_json,
        health_checks.topic_describe,
        health_checks.topic_describe_json,
    ],
)
def test_outage_checks_fail_if_the_output_is_only_a_connection_error(truth: ClusterTruth, check) -> None:
    assert list(check(truth, "ktui: connection refused"))
