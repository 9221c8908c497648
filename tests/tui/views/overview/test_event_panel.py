"""How the Overview's Events panel leads to an outage that ended before the console opened."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster import health
from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.kinds import EventKind
from ktui.tui.views.overview.event_panel import event_panel
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.widgets.panels.panel import Panel
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW, kraft, partition, small, topic
from tests.tui.past_builders import outage


def facts(snapshot: ClusterSnapshot, **fields: Any) -> OverviewFacts:
    return OverviewFacts(snapshot, NOW, **fields)


def lines(panel: Panel) -> list[str]:
    return [plain(row.line).strip() for row in panel.rows]


def event(kind: EventKind, at: float, **fields: str) -> EventGroup:
    entry = TimelineEntry(kind, Stamp(SourceName.POLL, at), **fields)  # type: ignore[arg-type]
    return EventGroup(99, entry, (entry,), entry.counts, at, at, healed_at=at + 0.5)


def timeline(*groups: EventGroup, since: float = NOW - 20) -> TimelineSnapshot:
    return TimelineSnapshot(groups, len(groups), 0, since)


STALL = event(EventKind.SOURCE_STALE, NOW - 5, detail="poll: no response")


def test_past_outage_takes_the_only_row_from_a_stall_of_the_connection() -> None:
    shown = facts(small(), timeline=timeline(STALL), earlier=outage().groups)
    (row,) = lines(event_panel(shown, 76, 1))
    assert row.startswith("Earlier: broker 2")
    assert len(lines(event_panel(shown, 76, 2))) == 2


def test_saved_outage_outranks_a_later_stall_and_is_not_named_twice() -> None:
    panel = event_panel(facts(small(), timeline=timeline(*outage().groups, STALL)), 76, 1)
    text = f"{plain(panel.title)} {lines(panel)}"
    assert text.count("broker 2") == 1
    assert "no response" not in text


def test_saved_outage_shares_the_title_if_a_later_event_has_the_row() -> None:
    created = event(EventKind.TOPIC_CREATED, NOW - 5, topic="new")
    panel = event_panel(facts(small(), timeline=timeline(*outage().groups, created)), 76, 1)
    assert "Earlier: broker 2" in plain(panel.title)


@pytest.mark.parametrize(
    ("leader", "is_unknown", "open_s", "points"),
    [(2, True, 20, True), (1, True, 20, False), (2, False, 20, False), (2, True, 700, False)],
)
def test_moved_leaders_point_to_events_if_nothing_else_tells_the_past(
    leader: int, is_unknown: bool, open_s: int, points: bool
) -> None:
    snapshot = kraft([topic("orders", [partition(0, [1, 2, 3], leader=leader)])])
    shown = replace(facts(snapshot, timeline=timeline(since=NOW - open_s)), is_past_unknown=is_unknown)
    assert ("Earlier: leaders moved" in lines(event_panel(shown, 76, 1))[0]) is points


@pytest.mark.parametrize(
    ("displaced", "moving", "points"),
    [((0, 3, 6, 9), (), True), ((0,), (), False), ((0, 3, 6, 9), (0, 3, 6, 9), False)],
    ids=["all of a broker's leaders", "one leader", "a reassignment"],
)
def test_only_a_broker_that_lost_its_leaders_suggests_an_outage(
    displaced: tuple[int, ...], moving: tuple[int, ...], points: bool
) -> None:
    rows = []
    for index in range(12):
        replicas = [(index + step) % 3 + 1 for step in range(3)]
        rows.append(partition(index, replicas, leader=replicas[index in displaced]))
    shown = facts(kraft([topic("orders", rows, moving=moving)]), timeline=timeline(), is_past_unknown=True)
    assert ("Earlier: leaders moved" in lines(event_panel(shown, 76, 1))[0]) is points


def test_broker_that_only_follows_has_lost_no_leaders() -> None:
    rows = [partition(index, [1, 2, 3], leader=1 if index else 2) for index in range(6)]
    shown = facts(kraft([topic("orders", rows)]), timeline=timeline(), is_past_unknown=True)
    assert "Earlier" not in lines(event_panel(shown, 76, 1))[0]


def test_redraw_does_not_scan_the_partitions_again(monkeypatch: pytest.MonkeyPatch) -> None:
    rows = [partition(index, [1, 2, 3], leader=2) for index in range(6)]
    shown = facts(kraft([topic("orders", rows)]), timeline=timeline(), is_past_unknown=True)
    first = lines(event_panel(shown, 76, 1))
    monkeypatch.setattr(health, "joined_columns", Mock(side_effect=AssertionError("scanned again")))
    assert lines(event_panel(shown, 76, 1)) == first
    assert "Earlier: leaders moved" in first[0]
