"""A topic's history is in time order, and each row names its own cause."""

import pytest

from ktui.adapters.cluster.model import Mode
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.text.events import describe_entry, summarize_event_group
from ktui.tui.views.events.rows import EventGroupFilter
from ktui.tui.views.topics.page import history_rows
from tests.adapters.events.sample_events import one
from tests.adapters.events.scripted_cluster import POLL, ScriptedCluster
from tests.tui.views.topics.page.sample_history import history


def overlapping_outages() -> TimelineSnapshot:
    """Broker 3 dies, then 2. Broker 3 returns and is elected uncleanly, then 2 returns."""
    cluster = ScriptedCluster(POLL, Mode.ZOOKEEPER)
    cluster.load(one(2, (2, 3), 0, -1))
    for brokers, state in (
        ((1, 2), one(2, (2,), 1, -1)),
        ((1,), one(-1, (2,), 2, -1)),
        ((1, 3), one(-1, (2,), 2, -1)),
        ((1, 3), one(3, (3,), 3, -1)),
        ((1, 2, 3), one(3, (3, 2), 3, -1)),
    ):
        cluster.wait(30)
        cluster.apply(cluster.brokers(*brokers), cluster.topics(state))
    cluster.wait(30)
    return cluster.reducer.timeline.view


def test_topic_history_shows_the_cause_of_each_isr_change_when_broker_outages_overlap() -> None:
    assert [(describe_entry(entry), cause) for entry, cause in history(overlapping_outages(), "a")] == [
        ("ISR 3 → 3,2", "broker 2 returned"),
        ("ISR empty → 3", "unclean election"),
        ("ISR 2 → empty", "unclean election"),
        ("UNCLEAN leader none → 3  epoch 3", ""),
        ("leader 2 → none  epoch 2", "broker 2 down"),
        ("ISR 2,3 → 2", "broker 3 down"),
    ]


def test_topic_history_keeps_the_newest_events_if_there_are_too_many_to_list(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    timeline = overlapping_outages()
    everything = history(timeline, "a")
    monkeypatch.setattr(history_rows, "MAX_ENTRIES", 2)
    assert history(timeline, "a") == everything[:2]


def test_event_filter_finds_an_unclean_election_among_overlapping_outages() -> None:
    shown = run_steps_sync(EventGroupFilter(NameFilter("unclean")).select(overlapping_outages(), ()))
    assert [summarize_event_group(event_group) for event_group in shown.groups] == [
        "1 UNCLEAN election: possible data loss in a"
    ]
