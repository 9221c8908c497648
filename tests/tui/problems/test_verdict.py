"""The one-line health verdict, and the message when there are no problems."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import (
    DISCOVERED_ZOOKEEPER,
    HIDDEN_TOPICS,
    NO_BROKER,
    BrokerState,
    ClusterSnapshot,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemTracker
from ktui.tui.problems.all_clear import no_problems_message
from ktui.tui.problems.verdict import count_problems, health_verdict
from ktui.tui.text.times import TimeFormatter
from ktui.tui.text.verdict import HealthIndicator
from ktui.widgets.text.cells import Tone
from tests.tui.builders import NOW, broker, kraft, partition, small, topic

OK = topic("orders", 2)
GONE = (broker(1), broker(2, BrokerState.MISSING))


def verdict_for(snapshot: ClusterSnapshot, **fields: object) -> HealthIndicator:
    problems = ProblemDetector().check(snapshot, now=NOW)
    return health_verdict(snapshot, problems, times=TimeFormatter(is_utc=True), now=NOW, **fields)  # type: ignore[arg-type]


def verdict_from_problems(problems: Sequence[Problem], not_known: Sequence[str] = ()) -> HealthIndicator:
    return health_verdict(small(), ProblemTracker().take(problems, not_known, NOW), now=NOW)


@pytest.mark.parametrize(
    ("snapshot", "words", "tone"),
    [
        (ClusterSnapshot(), "○ connecting…", Tone.MUTED),
        (kraft([OK]), "● OK", Tone.GOOD),
        (kraft([], is_loaded=False), "○ loading topics…", Tone.MUTED),
        (kraft([topic("a", [partition(0, [1, 2, 3], [], leader=-1)])]), "✕ a is offline", Tone.BAD),
        (kraft([topic("a", [partition(0, [1, 2, 3], [1])])]), "✕ a is under min ISR", Tone.BAD),
        (kraft([topic("a", [partition(0, [1, 2, 3], [1, 2])])]), "▲ a is under-replicated", Tone.WARN),
        (kraft([OK], brokers=GONE), "▲ broker 2 is down", Tone.WARN),
        (
            kraft([topic("a", [partition(0, [2], [2], leader=-1)])], brokers=GONE),
            "✕ broker 2 is down: a is offline",
            Tone.BAD,
        ),
        (
            kraft(
                [OK],
                controller=None,
                controller_reason="needs Describe on Cluster",
                controller_failure_kind=FailureKind.DENIED,
            ),
            "○ OK so far (unknown: controller)",
            Tone.NORMAL,
        ),
        (
            kraft(
                [OK],
                controller=None,
                faults=(
                    ReadFailure(
                        *HIDDEN_TOPICS, "needs Describe on Topic of 3 more", NOW, kind=FailureKind.DENIED
                    ),
                ),
            ),
            "○ OK so far (unknown: some topics, controller)",
            Tone.NORMAL,
        ),
    ],
)
def test_header_shows_ok_only_if_the_cluster_is_fully_loaded_and_has_no_problem(
    snapshot: ClusterSnapshot, words: str, tone: Tone
) -> None:
    run = verdict_for(snapshot).run
    assert (run.text, run.tone) == (words, tone)


def test_header_says_stale_if_data_is_old_and_not_connected_if_the_connection_failed() -> None:
    assert verdict_for(small(), silence_s=14.2).words == "STALE 14s"
    assert verdict_for(ClusterSnapshot(), error="127.0.0.1:1: connect: refused").words == "NOT CONNECTED"


def test_header_shows_the_time_at_which_all_brokers_became_unreachable() -> None:
    silence = ReadFailure(*NO_BROKER, "connection refused", NOW - 61, blocks=True)
    verdict = verdict_for(replace(small(), faults=(silence,)), silence_s=61.0)
    assert (verdict.words, verdict.tone) == ("All 3 brokers unreachable since 13:58:59", Tone.BAD)


def test_header_prioritizes_an_offline_topic_over_a_stuck_consumer_group() -> None:
    several = ProblemImpact(offline=1, refuse_writes=4)
    down = Problem(
        ProblemKind.BROKER_MISSING,
        ProblemSubject(broker=3),
        Severity.RED,
        impact=replace(several, topic="audit"),
    )
    stuck = Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="reports"), Severity.RED)
    assert (
        verdict_from_problems([stuck, down]).run.text == "✕ broker 3 is down: 5 partitions blocked (+1 more)"
    )
    assert (
        verdict_from_problems([replace(down, impact=ProblemImpact(refuse_writes=4))]).words
        == "broker 3 is down: 4 partitions are under min ISR"
    )
    assert verdict_from_problems([stuck]).words == "group reports is stuck"


@pytest.mark.parametrize(
    ("kind", "is_down", "start"),
    [
        (ProblemKind.GROUP_BEHIND, True, "ZooKeeper seems down (+1 more)"),
        (ProblemKind.GROUP_STUCK, True, "ZooKeeper seems down (+1 more)"),
        (ProblemKind.GROUP_LOSING_RECORDS, True, "group reports"),
        (ProblemKind.GROUP_BEHIND, False, "group reports"),
    ],
)
def test_header_puts_the_outage_of_a_discovered_ensemble_before_a_lagging_group(
    kind: ProblemKind, is_down: bool, start: str
) -> None:
    outage = ReadFailure(DISCOVERED_ZOOKEEPER, "", "refused", NOW, kind=FailureKind.ZOOKEEPER_SUSPECTED)
    snapshot = replace(small(), faults=(outage,) if is_down else ())
    problems = ProblemTracker().take(
        [Problem(kind, ProblemSubject(group="reports"), Severity.AMBER)], (), NOW
    )
    assert health_verdict(snapshot, problems, now=NOW).words.startswith(start)


def test_header_truncates_a_long_group_name_from_the_left() -> None:
    long = Problem(
        ProblemKind.GROUP_STUCK, ProblemSubject(group=f"{'team.platform.' * 9}reports"), Severity.RED
    )
    assert verdict_from_problems([long]).words == "group …rm.team.platform.reports is stuck"


def test_header_shows_ok_if_the_only_problem_is_informational() -> None:
    note = Problem(ProblemKind.ONE_COPY, ProblemSubject(topic="audit"), Severity.NOTE)
    assert verdict_from_problems([note]).words == "OK"


def no_problems_text(snapshot: ClusterSnapshot) -> str:
    return no_problems_message(snapshot, ProblemDetector().check(snapshot, now=NOW))


def test_summary_of_a_healthy_cluster_gives_the_number_of_topics_and_partitions() -> None:
    assert no_problems_text(small()) == "No problems found: 5 topics, 30 partitions, all in sync."
    assert no_problems_text(kraft([])) == "No problems found: the cluster has no topics yet."
    strayed = kraft([topic("a", [partition(0, [2, 1], leader=1), partition(1, [1, 2])])])
    assert no_problems_text(strayed) == "All in sync, with 1 non-preferred leader. Press E to elect."
    assert no_problems_text(kraft([], is_loaded=False)) == "Topics have not been loaded yet."


def test_health_summary_shows_the_state_of_an_unreachable_zookeeper_as_unknown() -> None:
    lost = ReadFailure("zookeeper", "10.0.0.21:2181", "connection refused", NOW - 33, blocks=True)
    assert no_problems_text(replace(small(), faults=(lost,))) == (
        "No problems found so far. Unknown: zookeeper. 30 partitions, all in sync."
    )


def test_the_header_counts_the_offline_partitions_of_all_missing_brokers():
    topics = [
        topic(name, [partition(0, [at], [at], leader=-1)]) for name, at in (("a", 2), ("b", 2), ("c", 3))
    ]
    header = verdict_for(kraft(topics, brokers=(*GONE, broker(3, BrokerState.MISSING))))
    assert "3 partitions" in header.words


@pytest.mark.parametrize("state", [BrokerState.UP, BrokerState.MISSING])
def test_header_says_partly_offline_if_another_partition_has_a_leader(state: BrokerState) -> None:
    audit = topic("audit", [partition(0, [2], [2], leader=-1), partition(1, [1, 3])])
    verdict = verdict_for(kraft([audit], brokers=(broker(1), broker(2, state), broker(3))))
    assert verdict.words.endswith("audit is partly offline")
    assert verdict.shorten is not None
    short = ("partly offline: audit" if state is BrokerState.UP else "broker 2: 1 offline", "1 offline")
    assert (verdict.shorten(21), verdict.shorten(18)) == short


@pytest.mark.parametrize(
    ("offline", "under_min_isr", "state"), [(5, 0, "offline"), (2, 3, "blocked"), (0, 5, "blocked")]
)
def test_narrow_header_says_offline_if_every_counted_partition_is(
    offline: int, under_min_isr: int, state: str
) -> None:
    effect = ProblemImpact(offline=offline, refuse_writes=under_min_isr)
    down = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=3), Severity.RED, impact=effect)
    verdict = health_verdict(small(), ProblemTracker().take([down], (), NOW), now=NOW, title_width=10)
    assert verdict.words == f"broker 3 down: 5 {state}"


def test_header_leads_with_a_dead_broker_and_counts_the_critical_problems_at_any_width() -> None:
    down = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=2), Severity.AMBER)
    stuck = Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="billing"), Severity.RED)
    behind = Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="audit"), Severity.AMBER)
    note = Problem(ProblemKind.LEADERS_AWAY, ProblemSubject(), Severity.NOTE)
    assert verdict_from_problems([stuck, down]).run.text == "▲ broker 2 is down (+1 critical)"
    verdict = verdict_from_problems([stuck, behind, down])
    assert verdict.words == "broker 2 is down (+2 more, 1 critical)"
    assert verdict.shorten is not None
    assert verdict.shorten(20) == "broker 2 is down ✕ 1"
    assert count_problems(ProblemTracker().take([stuck, down, note], (), NOW)) == "2 problems, 1 note"
