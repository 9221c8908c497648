from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import ConfigsChanged, MovingChanged, SourceName, Stamp
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import EventKind
from ktui.tui.text.events import (
    describe_consequences,
    describe_entry,
    describe_outcome,
    entry_subject,
    event_group_title,
    event_group_tone,
    short_outcome,
    summarize_event_group,
)
from ktui.widgets.text.cells import Tone
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import LOG, POLL, ScriptedCluster, topic, without


def dead_broker() -> ScriptedCluster:
    scripted = ScriptedCluster(POLL)
    scripted.load(topic("a"), topic("b"))
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(topic("a"), 2), without(topic("b"), 2)))
    scripted.wait(1)
    return scripted


def healed() -> EventGroup:
    scripted = dead_broker()
    scripted.wait(40)
    rows = (partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.apply(scripted.brokers(1, 2, 3), scripted.topics(topic("a", *rows), topic("b", *rows)))
    return scripted.event_groups[0]


def test_a_broker_outage_is_summarized_in_one_line() -> None:
    (event_group,) = dead_broker().event_groups
    assert event_group_title(event_group) == "broker 2 down"
    assert describe_consequences(event_group) == "2 leaders moved, 6 ISR shrinks"
    assert describe_outcome(event_group, event_group.started_at + 41) == "ongoing for 41s"
    assert summarize_event_group(event_group) == "broker 2 down: 2 leaders moved, 6 ISR shrinks, ongoing"
    assert event_group_tone(event_group) is Tone.WARN


def test_a_resolved_outage_summary_includes_its_duration() -> None:
    event_group = healed()
    assert (
        summarize_event_group(event_group)
        == "broker 2 down: 2 leaders moved, 6 ISR shrinks, resolved after 41s"
    )
    assert event_group_tone(event_group) is Tone.NORMAL


def test_outage_summary_counts_a_partition_once_even_if_its_leader_changes_twice() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(topic("a"))
    scripted.apply(scripted.topics(without(topic("a"), 2)))
    scripted.wait(0.5)
    scripted.apply(scripted.brokers(1, 3))
    scripted.wait(40)
    scripted.apply(scripted.brokers(1, 2, 3))
    scripted.wait(1)
    scripted.apply(scripted.topics(topic("a", partition(0), partition(1, 2, epoch=2), partition(2, 3))))
    (event_group,) = scripted.event_groups
    assert event_group.counts[EventKind.LEADER_MOVED] == 2
    assert describe_consequences(event_group) == "1 leader moved, 3 ISR shrinks"
    assert event_group.started_at == event_group.head.at > min(part.at for part in event_group.parts)


def test_a_reassignment_title_counts_partitions_and_names_the_source_broker() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(replace(topic("a"), moving=()), brokers=(1, 2, 3, 4))
    for replicas, moving in (((4, 1, 2, 3), (0, 1)), ((4, 1, 3), ())):
        rows = [partition(at, 1, replicas=replicas, isr=replicas) for at in (0, 1)]
        scripted.apply(scripted.topics(replace(topic("a", *rows, partition(2)), moving=moving)))
        scripted.wait(5)
    assert "2 partitions reassigned from broker 2" in [
        event_group_title(event_group) for event_group in scripted.event_groups
    ]


def test_event_line_names_the_broker_or_partition_and_what_changed() -> None:
    event_group = healed()
    lines = {
        f"{entry_subject(entry)} {describe_entry(entry)}"
        for entry in map(event_group.entry, range(event_group.size))
    }
    assert {
        "broker 2 down",
        "broker 2 joined",
        "a-1 leader 2 → 1  epoch 1",
        "b-0 ISR 1,2,3 → 1,3",
        "b-0 ISR 1,3 → 1,2,3",
    } <= lines


def test_reassignment_started_event_omits_the_target_replicas_if_they_are_unknown() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(topic("a"))
    for moving in ({}, {"a": (0,)}, {}):
        scripted.apply(MovingChanged(scripted.stamp(), moving))
        scripted.wait(5)
    (event_group,) = scripted.event_groups
    lines = [
        f"{entry_subject(entry)} {describe_entry(entry)}"
        for entry in map(event_group.entry, range(event_group.size))
    ]
    assert lines == ["a-0 reassignment started", "a-0 reassignment ended, replicas remain 1,2,3"]


def test_topics_created_at_the_same_time_are_summarized_in_one_line() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load()
    scripted.apply(scripted.topics(*(topic(f"t{number}") for number in range(5))))
    scripted.wait(1.5)
    scripted.apply(scripted.topics(topic("u")))
    many, one = scripted.event_groups
    assert summarize_event_group(many) == "5 topics created (t0, t1, t2, …)"
    assert summarize_event_group(one) == "u  topic created  3 partitions, RF 3"


@pytest.mark.parametrize(
    ("kind", "name", "changes", "expected"),
    [
        ("topic", "a", {"retention.ms": "86400000"}, "a  retention.ms = 1d"),
        ("topic", "a", {"retention.ms": None}, "a  retention.ms override removed"),
        ("broker", "2", {"log.cleaner.threads": "2"}, "broker 2  log.cleaner.threads = 2"),
        ("broker", "", {"sasl.jaas.config": "***"}, "sasl.jaas.config of broker (default) = ***"),
        ("topic", "a\x1b[31m", {"x": "y\x07"}, None),
    ],
)
def test_config_change_event_shows_the_new_value_without_control_characters(
    kind: str, name: str, changes: dict[str, str | None], expected: str | None
) -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(topic("a"))
    scripted.apply(ConfigsChanged(scripted.stamp(), kind, name, changes))
    words = summarize_event_group(scripted.event_groups[0])
    assert words.isprintable()
    assert expected is None or words == expected


def test_stale_metadata_event_shows_the_reason_without_a_prefix_such_as_zookeeper_or_poll() -> None:
    message = "zookeeper: ZooKeeper does not answer; its data is stale"
    assert (
        describe_entry(TimelineEntry(EventKind.SOURCE_STALE, Stamp(SourceName.POLL, 0.0), detail=message))
        == "ZooKeeper does not answer"
    )
    assert (
        describe_entry(
            TimelineEntry(
                EventKind.SOURCE_STALE, Stamp(SourceName.POLL, 0.0), detail="poll: no broker is responding"
            )
        )
        == "no broker is responding"
    )


def test_resolved_outage_shows_no_duration_if_the_broker_was_already_down_at_startup() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(without(topic("a"), 2), brokers=(1, 3))
    scripted.wait(30)
    back = topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.apply(scripted.brokers(1, 2, 3), scripted.topics(back))
    (event_group,) = scripted.event_groups
    assert (event_group_title(event_group), describe_outcome(event_group), short_outcome(event_group, 0)) == (
        "broker 2 joined",
        "resolved",
        "resolved",
    )


def test_outage_shows_no_recovery_time_if_the_broker_returns_before_any_isr_change() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(topic("a"))
    scripted.apply(scripted.brokers(1, 2))
    scripted.wait(0.3)
    scripted.apply(scripted.brokers(1, 2, 3))
    (event_group,) = scripted.event_groups
    assert (event_group_title(event_group), describe_outcome(event_group), short_outcome(event_group, 0)) == (
        "broker 3 down",
        "",
        "",
    )


@pytest.mark.parametrize(
    ("source", "verb"), [(SourceName.ZOOKEEPER, "re-registered"), (SourceName.METADATA_LOG, "restarted")]
)
def test_a_new_broker_epoch_proves_a_restart_only_in_kraft_mode(source: SourceName, verb: str) -> None:
    assert describe_entry(TimelineEntry(EventKind.BROKER_RESTARTED, Stamp(source, 0.0), broker=2)) == verb
