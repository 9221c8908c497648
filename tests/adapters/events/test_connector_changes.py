"""Connector failures and recoveries in the timeline."""

from dataclasses import replace

from ktui.adapters.connectors.model import ConnectorTask
from ktui.tui.text.events import summarize_event_group
from tests.adapters.events.watched_connectors import Watched, sink

OTHER = "a.b.DataException: no such table"


def test_connector_task_failure_and_recovery_are_one_timeline_event_group() -> None:
    scripted = Watched(sink("to-s3", "RUNNING", "RUNNING", "RUNNING"))
    assert scripted.see(sink("to-s3", "RUNNING", "RUNNING", "FAILED")) == [
        "task 2 of to-s3 failed: no bucket (LoginException), ongoing"
    ]
    scripted.see(sink("to-s3", "RUNNING", "RUNNING", "RESTARTING"))
    assert len(scripted.entries) == 1
    assert scripted.see(sink("to-s3", "RUNNING", "RUNNING", "RUNNING")) == [
        "task 2 of to-s3 failed: no bucket (LoginException), resolved after 2.0s"
    ]
    assert [str(entry.kind) for entry in scripted.entries] == ["connector-failed", "connector-recovered"]
    assert (scripted.entries[0].connector, scripted.entries[0].tasks) == ("to-s3", (2,))


def test_connector_tasks_that_fail_one_after_another_are_reported_together() -> None:
    scripted = Watched(sink("to-s3", "RUNNING", "RUNNING"))
    scripted.see(sink("to-s3", "RUNNING", "FAILED"))
    assert scripted.see(sink("to-s3", "FAILED", "FAILED")) == [
        "tasks 0, 1 of to-s3 failed: no bucket (LoginException), ongoing"
    ]


def test_connector_failure_present_at_the_first_poll_is_not_an_event() -> None:
    scripted = Watched(sink("to-s3", "FAILED", "FAILED"))
    assert scripted.see(sink("to-s3", "FAILED", "FAILED"), sink("new", "RUNNING")) == []
    assert scripted.see(sink("to-s3", "FAILED", "RUNNING")) == ["task 1 of to-s3  running again"]


def test_preexisting_failures_in_a_newly_seen_connect_cluster_create_no_events() -> None:
    here = sink("a", "RUNNING")
    there = replace(sink("b", "FAILED"), connect="http://there")
    scripted = Watched(here)
    assert scripted.see(here, there) == []
    assert scripted.see(
        here, replace(there, tasks=(*there.tasks, ConnectorTask(1, "FAILED", "w", OTHER)))
    ) == ["task 1 of b failed: no such table (DataException), ongoing"]


def test_simultaneous_connector_failures_are_one_timeline_event_group_until_all_recover() -> None:
    names = [f"c{number}" for number in range(12)]
    scripted = Watched(*(sink(name, "RUNNING") for name in names))
    (event,) = scripted.see(*(sink(name, "FAILED") for name in names))
    assert event.startswith("12 connectors failed: c0, c1, c2, ")
    scripted.see(*(sink(name, "FAILED" if name == "c3" else "RUNNING") for name in names))
    assert scripted.event_groups[0].is_open
    scripted.see(*(sink(name, "RUNNING") for name in names if name != "c3"))
    assert not scripted.event_groups[0].is_open
    assert len(scripted.event_groups) == 1


def test_connectors_that_fail_at_different_times_get_separate_event_groups() -> None:
    scripted = Watched(sink("a", "RUNNING", "RUNNING"), sink("b", "RUNNING"))
    scripted.see(sink("a", "FAILED", "RUNNING"), sink("b", "RUNNING"))
    scripted.see(sink("a", "FAILED", "RUNNING"), sink("b", state="FAILED", trace=OTHER))
    assert [summarize_event_group(event_group) for event_group in scripted.event_groups] == [
        "task 0 of a failed: no bucket (LoginException), ongoing",
        "connector b failed: no such table (DataException), ongoing",
    ]
    scripted.see(sink("a", "FAILED", "RUNNING", trace=OTHER), sink("b", "PAUSED", state="PAUSED"))
    assert [entry.detail for entry in scripted.entries] == [
        "no bucket (LoginException)",
        "no such table (DataException)",
        None,
        "no such table (DataException)",
    ]
