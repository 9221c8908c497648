"""Configured thresholds and ignore patterns filter the shared problem list."""

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.common.addresses import Address
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from tests.tui.builders import NOW, broker, kraft, partition, topic

HOUR = 3_600.0
LIMITS = ProblemLimits((("nightly-*", 12 * HOUR),), ("one-copy:test-*",))


@pytest.mark.parametrize(
    ("kind", "group", "hours", "is_reported"),
    [
        (ProblemKind.GROUP_BEHIND, "nightly-sums", 11, False),
        (ProblemKind.GROUP_BEHIND, "nightly-sums", 13, True),
        (ProblemKind.GROUP_STUCK, "nightly-sums", None, True),
        (ProblemKind.GROUP_LOSING_RECORDS, "nightly-sums", 1, True),
        (ProblemKind.GROUP_BEHIND, "billing", 1, True),
    ],
)
def test_group_lag_is_reported_as_a_problem_only_above_the_configured_threshold(
    kind: ProblemKind, group: str, hours: float | None, is_reported: bool
) -> None:
    since = None if hours is None else NOW - hours * HOUR
    late = Problem(kind, ProblemSubject(group=group), Severity.AMBER, since)
    assert LIMITS.filter_problems([late], NOW) == ([late] if is_reported else [])


def test_problems_of_an_ignored_kind_are_filtered_out() -> None:
    alone, late = (
        Problem(kind, ProblemSubject(topic="audit"), Severity.NOTE)
        for kind in (ProblemKind.ONE_COPY, ProblemKind.UNDER_REPLICATED)
    )
    assert ProblemLimits(ignore=("one-copy",)).filter_problems([alone, late], NOW) == [late]


@pytest.mark.parametrize(("kind", "in_sync"), [("one-copy", (1,)), ("under-replicated", (1, 2))])
def test_ignored_problems_are_not_counted_in_the_summary_row_of_a_long_problem_list(
    kind: str, in_sync: tuple[int, ...]
) -> None:
    replicas = (1, 2, 3) if len(in_sync) > 1 else in_sync
    names = [f"{prefix}-{number:03}" for prefix in ("audit", "test") for number in range(60)]
    seen = kraft([topic(name, [partition(0, replicas, isr=in_sync)]) for name in names])
    watch = ProblemDetector()
    assert sum(problem.kind == kind for problem in watch.check(seen, now=NOW).problems) == 51
    watch = ProblemDetector()
    watch.limits = ProblemLimits(ignore=(f"{kind}:test-*",))
    *_, last = (problem for problem in watch.check(seen, now=NOW).problems if problem.subject.place == "*")
    assert (last.impact.count or last.impact.partitions) == 10
    watch = ProblemDetector()
    watch.limits = ProblemLimits(ignore=(f"{kind}:*-0[1-5]?",))
    assert sum(problem.kind == kind for problem in watch.check(seen, now=NOW).problems) == 20


async def test_problem_list_omits_the_problems_that_the_profile_ignores() -> None:
    made = make_cluster(ConnectionConfig(bootstrap_servers=(Address("127.0.0.1", 1),), limits=LIMITS))
    seen = kraft([topic("test-a", [partition(0, (1,))]), topic("audit", [partition(0, (1,))])])
    problems = made.publisher.problems.check(seen, now=NOW).problems
    assert [problem.key for problem in problems] == ["one-copy:audit"]


def test_ignoring_a_missing_broker_does_not_hide_a_topic_under_min_isr() -> None:
    topics = [
        topic("audit", [partition(0, (1, 2, 3), isr=(1, 2))]),
        topic("orders", [partition(0, (1, 2, 3), isr=(1,))]),
    ]
    seen = kraft(topics, brokers=(broker(1), broker(2), broker(3, BrokerState.MISSING)))
    assert [one.key for one in ProblemDetector().check(seen, now=NOW).counted_problems] == [
        "broker-missing:3"
    ]
    watch = ProblemDetector()
    watch.limits = ProblemLimits(ignore=("broker-missing:3",))
    assert [one.key for one in watch.check(seen, now=NOW).counted_problems] == ["under-min-isr:orders"]
