"""A broker's return and an election get their own rows, checked on a real incident."""

import pytest

from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.events.rows import EventGroupFilter, EventRows, EventTimeFormat
from ktui.tui.views.events.view import export_json_lines
from ktui.widgets.text.cells import plain
from tests.adapters.recordings.first_release import FIRST_RELEASE


@pytest.fixture(scope="module")
def timeline() -> TimelineSnapshot:
    player = Player(Recording(FIRST_RELEASE))
    player.seek(player.tape.ends_at)
    return player.timeline()


def rows_of(timeline: TimelineSnapshot, broker: int | None = None, opened: tuple[int, ...] = ()) -> EventRows:
    chosen = run_steps_sync(EventGroupFilter(NameFilter(), broker).select(timeline, opened))
    return EventRows(chosen, EventTimeFormat(TimeFormatter(is_utc=True), timeline.groups[-1].last_at))


def texts(rows: EventRows) -> list[str]:
    return [" ".join(map(plain, rows.row(index).cells[1:3])) for index in range(rows.count)]


@pytest.mark.slow
def test_each_stage_of_a_broker_outage_is_listed_in_its_own_row(
    timeline: TimelineSnapshot,
) -> None:
    election, returned, departure = texts(rows_of(timeline, 2))
    assert election.startswith("leader election")
    assert election.endswith("leaders moved to broker 2")
    assert returned.startswith("broker 2 unfenced")
    assert returned.endswith("ISR expansions")
    assert "ISR shrinks" in departure


@pytest.mark.slow
def test_expanded_leader_election_event_lists_the_individual_leader_changes(
    timeline: TimelineSnapshot,
) -> None:
    key = rows_of(timeline, 2).row(0).key
    assert isinstance(key, int)
    rows = rows_of(timeline, 2, (key,))
    assert "leader 1 → 2" in texts(rows)[1]
    assert [rows.index_of(rows.row(index).key) for index in range(rows.count)] == [*range(rows.count)]


@pytest.mark.slow
def test_event_export_contains_each_event_once(timeline: TimelineSnapshot) -> None:
    assert len([*export_json_lines(rows_of(timeline).chosen)]) == timeline.kept
