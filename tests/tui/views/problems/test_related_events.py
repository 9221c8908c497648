"""The events related to a problem: its own event group, or those shortly before it."""

from datetime import UTC

import pytest

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.problems.related_events import LOOKBACK_S, related_event_lines
from ktui.widgets.text.cells import plain
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic, up, without
from tests.adapters.events.small_store import small_memory
from tests.adapters.events.watched_connectors import Watched, sink

TIMES = TimeFormatter(is_utc=True, zone=UTC)
BROKER_2 = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=2), Severity.AMBER, 1_000.0)


def stuck(since: float | None, **changes: bool) -> Problem:
    return Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="reports"), Severity.RED, since, **changes)


def after_broker_failure(source: SourceName = SourceName.POLL) -> ScriptedCluster:
    scripted = ScriptedCluster(source)
    scripted.load(topic("orders"), topic("payments"))
    scripted.apply(scripted.brokers(1, 3))
    scripted.apply(scripted.topics(without(topic("orders"), 2), without(topic("payments"), 2)))
    return scripted


def event_texts(scripted: ScriptedCluster, problem: Problem) -> list[str]:
    lines = related_event_lines(problem, scripted.reducer.timeline.view, TIMES, 1_041.0, 100)
    return [" ".join(plain(line).rstrip(" ─").split()) for line in lines]


def test_events_of_a_broker_failure_are_summarized_as_counts_of_leader_moves_and_isr_shrinks() -> None:
    assert event_texts(after_broker_failure(), BROKER_2) == [
        "─ Events",
        "≈00:16:40.000 broker 2 down",
        "≈00:16:40.000 2 leaders moved 2 to broker 1",
        "≈00:16:40.000 6 ISR shrinks",
    ]


@pytest.mark.parametrize(("has_led", "word"), [(True, " crashed or lost its connection"), (False, "")])
def test_broker_is_assumed_to_have_crashed_if_it_is_fenced_while_leading_partitions(
    has_led: bool, word: str
) -> None:
    """A broker that leads no partition is fenced immediately, even on a controlled shutdown."""
    scripted = ScriptedCluster(SourceName.METADATA_LOG)
    orders = topic("orders") if has_led else topic("orders", partition(0), partition(1, 3), partition(2))
    scripted.load(orders)
    scripted.apply(scripted.brokers(1, up(2, state=BrokerState.FENCED), 3))
    scripted.apply(scripted.topics(without(orders, 2)))
    assert event_texts(scripted, BROKER_2)[1].endswith(f"broker 2 fenced{word}")


@pytest.mark.slow
def test_event_totals_include_events_that_were_discarded_to_save_memory() -> None:
    scripted = small_memory()
    large = topic("orders", *(partition(index, 2) for index in range(4_000)))
    scripted.load(large)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(large, 2)))
    assert event_texts(scripted, BROKER_2)[1:] == [
        "≈00:16:40.000 broker 2 down",
        "4,000 leaders moved",
        "4,000 ISR shrinks",
    ]


def test_related_events_show_why_a_connector_task_failed() -> None:
    scripted = Watched(sink("to-s3", "RUNNING"))
    scripted.see(sink("to-s3", "FAILED"))
    problem = Problem(ProblemKind.TASK_FAILED, ProblemSubject(connector="to-s3"), Severity.RED, 1_001.0)
    (line,) = event_texts(scripted, problem)[1:]
    assert line.endswith("task 0 of to-s3 failed no bucket (LoginException)")


def test_problem_is_shown_with_the_events_that_happened_just_before_it_began() -> None:
    scripted = after_broker_failure()
    shown = event_texts(scripted, stuck(1_010.0))
    assert shown == [
        "─ Events around that time",
        "≈00:16:40.000 broker 2 down 2 leaders moved, 6 ISR shrinks",
    ]


@pytest.mark.parametrize(
    "problem",
    [stuck(None), stuck(1_010.0, is_at_least=True), stuck(1_010.0 + LOOKBACK_S), stuck(900.0)],
)
def test_problem_has_no_related_events_unless_it_is_known_to_have_begun_just_after_them(
    problem: Problem,
) -> None:
    assert event_texts(after_broker_failure(), problem) == []
