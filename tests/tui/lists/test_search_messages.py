from dataclasses import replace

import pytest

from ktui.adapters.records.tail_snapshot import (
    TailProgress,
    TailState,
)
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import parse_start
from ktui.tui.cli.records.tail_runner import SearchProgress
from ktui.tui.lists.search_messages import (
    describe_search_estimate,
    describe_search_progress,
    describe_topic_matches,
    format_time_delta,
)
from ktui.tui.views.records.tail.search_lines import search_status_lines
from tests.tui.lists.sample_topics import LONG, SPEC, search, topic
from tests.tui.scripted_tail import AT_MS


@pytest.mark.parametrize(
    ("before", "at", "expected"),
    [
        (5, 5, "+0ms"),
        (0, 1_299, "+1.2s"),
        (0, 59_999, "+59.9s"),
        (0, 300_000, "+5m"),
        (9, 2, "-7ms"),
        (-1, 5, ""),
    ],
)
def test_the_time_since_the_previous_record_is_formatted_with_a_sign(
    before: int, at: int, expected: str
) -> None:
    assert format_time_delta(before, at) == expected


def test_only_a_fully_searched_topic_is_reported_as_having_no_match() -> None:
    found = topic("a", 1)
    gap = topic("b", 0)
    unread = topic("c", 0, is_read_through=False)
    assert (
        describe_topic_matches(search(found, gap, unread))
        == "Found in 1 of 3 topics; not in b; c not fully searched."
    )
    assert describe_topic_matches(search(found, found)) == "Found in both topics."
    assert describe_topic_matches(search(found, found, found)) == "Found in all 3 topics."
    assert describe_topic_matches(search(gap)) == "Not found in b."
    assert describe_topic_matches(replace(search(found, gap), spec=TailSpec("*"))) is None


@pytest.mark.parametrize(
    ("start", "part"),
    [
        ("latest", "among the records since reading began"),
        ("-20", "among the last 20 records of each partition"),
        ("+500", "among the records from offset 500"),
        ("2026-11-23 13:00", "among the records since 2026-11-23 13:00"),
    ],
)
def test_not_found_message_states_the_start_position_of_a_partial_search(start: str, part: str) -> None:
    view = replace(search(topic("a", 0)), spec=replace(SPEC, start=parse_start(start, AT_MS)))
    assert (describe_topic_matches(view) or "").startswith(f"Not found in a {part}")


def test_search_status_names_a_topic_that_was_not_fully_searched() -> None:
    damaged = replace(topic("b", 0, is_read_through=False), state=TailState.WAITING)
    ((message,),) = search_status_lines(search(topic("a", 1), damaged), "^x")
    assert message.text == "Found in 1 of 2 topics; b not fully searched."


def test_long_record_search_prints_its_size_and_time_estimate_once(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert describe_search_estimate(replace(LONG, progress=TailProgress(0, 5_000, 2.0, 1))) is None
    progress = SearchProgress(is_wanted=True)
    progress.update(LONG)
    progress.update(LONG)
    assert capsys.readouterr().err == (
        "ktui: note: up to 5,000 records (about 3.0 GiB) to read in 2 of 12 partitions in 2 topics: about 54s left;"
        " press ctrl+c to stop\n"
    )
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    progress.update(LONG)
    with progress.hidden():
        assert capsys.readouterr().err == f"\r10% read, 54s left, 0 found\r\r{' ' * 27}\r"


@pytest.mark.parametrize(("left", "text"), [(0.02, "0% read"), (12.0, "0% read, 12s left")])
def test_search_progress_omits_the_time_left_if_it_is_nearly_zero(left: float, text: str) -> None:
    view = replace(search(topic("a", 0)), state=TailState.READING, progress=TailProgress(0, 800, left))
    assert describe_search_progress(view) == text
