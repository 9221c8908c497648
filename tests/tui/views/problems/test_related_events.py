"""What led to a problem: its own story, or what happened shortly before it."""

from __future__ import annotations

from datetime import UTC

import pytest

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.problems.related_events import LOOKBACK_S, related_event_lines
from ktui.widgets.text.cells import plain
from tests.adapters.cluster.clusters import partition
from tests.adapters.timeline.scripted_cluster import ScriptedCluster, topic, up, without
from tests.adapters.timeline.small_store import small_memory
from tests.adapters.timeline.watched_connectors import Watched, sink

TIMES = TimeFormatter(is_utc=True, zone=UTC)
BROKER_2 = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=2), Severity.AMBER, 1_000.0)


def stuck(since: float | None, **changes: bool) -> Problem:
    return Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="reports"), Severity.RED, since, **changes)


def after_a_death(source: SourceName = SourceName.POLL) -> ScriptedCluster:
    scripted = ScriptedCluster(source)
    scripted.load(topic("orders"), topic("payments"))
    scripted.tell(scripted.brokers(1, 3))
    scripted.tell(scripted.topics(without(topic("orders"), 2), without(topic("payments"), 2)))
    return scripted


def told(scripted: ScriptedCluster, problem: Problem) -> list[str]:
    lines = related_event_lines(problem, scripted.reducer.timeline.view, TIMES, 1_041.0, 100)
    return [" ".join(plain(line).rstrip(" ─").split()) for line in lines]


def test_what_followed_is_counted_and_told_with_the_new_leaders() -> None:
    assert told(after_a_death(), BROKER_2) == [
        "─ Events",
        "≈00:16:40.000 broker 2 left",
        "≈00:16:40.000 2 leaders moved 2 to broker 1",
        "≈00:16:40.000 6 ISR shrinks",
    ]


@pytest.mark.parametrize(("has_led", "word"), [(True, " crashed or lost its connection"), (False, "")])
def test_only_of_a_broker_that_led_something_it_is_known_that_it_crashed(has_led: bool, word: str) -> None:
    """One that leads nothing is fenced at once when it is shut down."""
    scripted = ScriptedCluster(SourceName.METADATA_LOG)
    orders = topic("orders") if has_led else topic("orders", partition(0), partition(1, 3), partition(2))
    scripted.load(orders)
    scripted.tell(scripted.brokers(1, up(2, state=BrokerState.FENCED), 3))
    scripted.tell(scripted.topics(without(orders, 2)))
    assert told(scripted, BROKER_2)[1].endswith(f"broker 2 fenced{word}")


def test_what_was_forgotten_for_want_of_memory_is_still_counted() -> None:
    scripted = small_memory()
    large = topic("orders", *(partition(index, 2) for index in range(4_000)))
    scripted.load(large)
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(large, 2)))
    assert told(scripted, BROKER_2)[1:] == [
        "≈00:16:40.000 broker 2 left",
        "4,000 leaders moved",
        "4,000 ISR shrinks",
    ]


def test_why_a_connector_failed() -> None:
    scripted = Watched(sink("to-s3", "RUNNING"))
    scripted.see(sink("to-s3", "FAILED"))
    problem = Problem(ProblemKind.TASK_FAILED, ProblemSubject(connector="to-s3"), Severity.RED, 1_001.0)
    (line,) = told(scripted, problem)[1:]
    assert line.endswith("task 0 of to-s3 failed no bucket (LoginException)")


def test_what_happened_shortly_before_is_told_where_a_thing_has_no_story_of_its_own() -> None:
    scripted = after_a_death()
    shown = told(scripted, stuck(1_010.0))
    assert shown == [
        "─ Events around that time",
        "≈00:16:40.000 broker 2 left 2 leaders moved, 6 ISR shrinks",
    ]


@pytest.mark.parametrize(
    "problem",
    [stuck(None), stuck(1_010.0, is_at_least=True), stuck(1_010.0 + LOOKBACK_S), stuck(900.0)],
)
def test_nothing_is_blamed_that_happened_at_another_time(problem: Problem) -> None:
    assert told(after_a_death(), problem) == []
