from datetime import UTC
from random import Random

import pytest

from ktui.adapters.cluster.events import SourceName, SourceState
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.steps import Steps
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.tui.cells.values import cell_value
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.slices import SlicedRun
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.events.rows import (
    COLUMNS,
    EventGroupFilter,
    EventRows,
    EventTimeFormat,
    is_expandable,
    title_line,
)
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.text.cells import plain
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic, without

TIME_FORMAT = EventTimeFormat(TimeFormatter(is_utc=True, zone=UTC), 5_000.0)


def cluster_with_events(group_count: int = 6) -> ScriptedCluster:
    """Create topics and restart a broker, which gives event groups with one entry and with many."""
    scripted = ScriptedCluster()
    scripted.load(topic("a"), topic("b"))
    for number in range(group_count):
        scripted.wait(30)
        if number % 3:
            scripted.apply(scripted.topics(topic(f"new-{number}")))
        else:
            scripted.apply(scripted.brokers(1, 3))
            scripted.apply(scripted.topics(without(topic("a"), 2), without(topic("b"), 2)))
            scripted.apply(scripted.brokers(1, 2, 3))
    return scripted


def rows(view: TimelineSnapshot, text: str = "", opened: set[int] | None = None) -> EventRows:
    search = EventGroupFilter(NameFilter(text))
    return EventRows(_result(search.select(view, opened or set())), TIME_FORMAT)


def _result(steps: Steps[object]):  # type: ignore[no-untyped-def]
    run = SlicedRun(steps)
    while not run.run_slice():
        pass
    return run.result


def texts(model: EventRows) -> list[str]:
    return [
        "|".join(
            str(cell_value(*pair) or "") for pair in zip(model.row(index).cells[1:], COLUMNS[1:], strict=True)
        ).rstrip("|")
        for index in range(model.count)
    ]


def test_event_groups_are_listed_newest_first_on_one_line_each() -> None:
    model = rows(cluster_with_events(4).reducer.timeline.view)
    assert texts(model)[2:] == [
        "new-2|topic created  3 partitions, RF 3",
        "new-1|topic created  3 partitions, RF 3",
        "broker 2|joined",
        "broker 2 down|2 leaders moved, 6 ISR shrinks",
    ]


def test_expanded_event_group_lists_its_entries_with_the_cause_first() -> None:
    view = cluster_with_events(1).reducer.timeline.view
    model = rows(view, opened={view.groups[0].id})
    assert texts(model)[:4] == [
        "broker 2|joined",
        "broker 2 down|2 leaders moved, 6 ISR shrinks|ongoing 1h",
        "broker 2|down",
        "a-1|leader 2 → 1  epoch 1",
    ]
    assert model.count == 2 + view.groups[0].size


def test_event_for_stale_zookeeper_data_includes_the_reason() -> None:
    scripted = ScriptedCluster(SourceName.ZOOKEEPER, Mode.ZOOKEEPER)
    scripted.load(topic("a"))
    for reason in ("it does not answer", None):
        scripted.apply(SourceState(scripted.stamp(), "connection", "zookeeper", reason, blocks=True))
        assert texts(rows(scripted.reducer.timeline.view))[0].startswith(
            "ZooKeeper|is not updating: it does not answer"
        )
        scripted.wait(5)


@pytest.mark.parametrize("seed", range(20))
def test_every_event_row_can_be_looked_up_by_its_row_key(seed: int) -> None:
    random = Random(seed)
    view = cluster_with_events(9).reducer.timeline.view
    opened = {event_group.id for event_group in view if is_expandable(event_group) and random.random() < 0.6}
    model = rows(view, random.choice(["", "a", "!new"]), opened)
    keys = [model.row(index).key for index in range(model.count)]
    assert len(set(keys)) == model.count
    assert [model.index_of(key) for key in keys] == list(range(model.count))
    assert model.index_of(10_000) is None
    assert model.index_of((keys[-1], 10_000)) is None


def test_event_filter_keeps_only_the_events_that_match_the_topic_or_broker_name() -> None:
    view = cluster_with_events(3).reducer.timeline.view
    storm = view.groups[0].id
    assert texts(rows(view, "new-1")) == ["new-1|topic created  3 partitions, RF 3"]
    assert [line.split("|")[0] for line in texts(rows(view, "~^b$", {storm}))][1:] == [
        "b-1",
        "b-0",
        "b-1",
        "b-2",
    ]
    assert texts(rows(view, "nothing")) == []
    assert [line.split("|")[0] for line in texts(rows(view, "!new"))] == ["broker 2", "broker 2 down"]
    assert len(texts(rows(view, "broker 2", {storm}))) == 2 + view.groups[0].size


def test_broker_filter_keeps_only_that_brokers_event_groups() -> None:
    view = cluster_with_events(3).reducer.timeline.view
    chosen = _result(EventGroupFilter(NameFilter(), broker=2).select(view, set()))
    assert [event_group.head for event_group in chosen.groups] == [
        view.groups[0].head,
        view.groups[0].back,
    ]
    assert _result(EventGroupFilter(NameFilter(), broker=3).select(view, set())).groups == []


def test_title_shows_how_many_events_are_stored_and_how_many_were_dropped() -> None:
    view = TimelineSnapshot(kept=1_204, dropped=3, since=4_000.0)
    assert (
        plain(title_line(view, TIME_FORMAT.times, TIME_FORMAT.now))
        == "Events  1,204 changes since 01:06:40  3 older events dropped"
    )
    assert "not loaded" in plain(title_line(TimelineSnapshot(), TIME_FORMAT.times, TIME_FORMAT.now))


def test_events_can_be_filtered_by_their_exact_time() -> None:
    view = cluster_with_events(3).reducer.timeline.view
    event_group = view.groups[-1]
    clock = TIME_FORMAT.times.clock(event_group.started_at)
    assert _result(EventGroupFilter(NameFilter(clock[:8])).select(view, set(), TIME_FORMAT.times)).groups == [
        event_group
    ]
    assert not _result(EventGroupFilter(NameFilter(clock[:2])).select(view, set(), TIME_FORMAT.times)).groups


def test_events_table_shows_the_full_event_text_at_eighty_columns() -> None:
    model = rows(cluster_with_events(1).reducer.timeline.view)
    text = plain(model.row(1).cells[1])
    _, event, _ = lay_out(COLUMNS, 76)
    assert text == "broker 2 down  2 leaders moved, 6 ISR shrinks"
    assert event.width >= len(text)
