"""Records that could not be shown are counted beside the totals, if there are any."""

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_snapshot import PartitionPosition, TailCounts, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords
from ktui.tui.views.records.tail.lines import counts_line, empty_list_message, state_note
from ktui.widgets.text.cells import plain
from tests.tui.scripted_tail import record


def words(counts: TailCounts) -> str:
    segments = counts_line(TailSnapshot(TailSpec("orders"), counts=counts), width=200, key="b")
    return "  ".join("".join(run.text for run in segment.runs) for segment in segments)


def test_tail_status_shows_how_many_records_could_not_be_read_and_why() -> None:
    assert words(TailCounts(seen=5, matched=5, shown=5)) == "5 records: from now on, then live"
    text = words(TailCounts(lost=7, damaged=2, held_back=1))
    assert "7 deleted before being read  2 unreadable ranges  1 blocked by an open transaction" in text


def test_keyboard_hints_in_the_tail_status_use_custom_key_bindings() -> None:
    spec = TailSpec("orders", start=LastRecords(20), filter=parse_filter("key=c42", 0))
    places = (PartitionPosition(0, start=5, position=10, end=10, is_read=True),)
    view = TailSnapshot(spec, state=TailState.WAITING, counts=TailCounts(seen=5, matched=1), places=places)
    assert plain(state_note(view, is_following=False, newer=0, key="f5")) == "Paused (f5 to follow)"
    assert plain(counts_line(view, width=200, key="f6")[1].runs) == "f6 to search further back"
    assert "f6 to search further back" in empty_list_message(view, "f6")


def test_search_for_a_pasted_object_says_how_to_search_values() -> None:
    places = (PartitionPosition(0, start=0, position=10, end=10, is_read=True),)
    spec = TailSpec("orders", filter=parse_filter(value := '{"id": 7}', 0))
    view = TailSnapshot(spec, state=TailState.WAITING, counts=TailCounts(seen=10), places=places)
    advice = empty_list_message(view, "b").rpartition("write ")[2].removesuffix(".")
    assert parse_filter(advice.replace("{…}", value), 0).matches(record(0, value=value.encode()))


def test_search_for_a_structured_key_still_says_that_older_records_were_not_searched() -> None:
    spec = TailSpec("orders", start=LastRecords(20), filter=parse_filter('{"id": 7}', 0))
    places = (PartitionPosition(0, start=5, position=10, end=10, is_read=True),)
    view = TailSnapshot(spec, state=TailState.WAITING, counts=TailCounts(seen=5), places=places)
    assert "b to search further back" in empty_list_message(view, "b")
