"""The CLI reads a time without a zone as UTC, and prints UTC, whatever the local time zone."""

import time
from collections.abc import Callable, Iterator
from typing import Final

import pytest

from ktui.adapters.common.parsing.fields import FieldTimeContext, parse_zoned_timestamp
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_start import Since, parse_start
from ktui.tui.cli.groups.changing import build_resets
from tests.adapters.records.filters.sample_records import record

AT: Final = "2026-10-25T01:00:00"
AT_MS: Final = 1_792_890_000_000


@pytest.fixture
def in_new_york(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    with monkeypatch.context() as changed:
        changed.setenv("TZ", "America/New_York")
        time.tzset()
        yield
    time.tzset()


def parse_change_time(text: str) -> int:
    return parse_zoned_timestamp(text, FieldTimeContext(lambda: AT_MS)).ms


def parse_tail_time(text: str) -> int:
    start = parse_start(text, AT_MS)
    assert isinstance(start, Since)
    return start.at_ms


def parse_reset_time(text: str) -> int:
    where = dict.fromkeys(("to_earliest", "to_latest", "to_offset", "shift_by", "skip_record", "from_file"))
    return build_resets(["billing"], **where, to_time=text, only=())[0].value


@pytest.mark.usefixtures("in_new_york")
@pytest.mark.parametrize("read", [parse_change_time, parse_tail_time, parse_reset_time])
def test_time_argument_without_a_zone_is_parsed_as_utc(read: Callable[[str], int]) -> None:
    assert read(AT) == read(f"{AT}Z") == AT_MS


@pytest.mark.usefixtures("in_new_york")
def test_record_filter_interprets_a_timestamp_without_a_time_zone_as_utc() -> None:
    since = parse_filter(f"time>={AT}", AT_MS)
    assert [since.matches(record(timestamp=at)) for at in (AT_MS - 1, AT_MS)] == [False, True]
