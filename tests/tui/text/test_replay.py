from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone

import pytest

from ktui.adapters.recordings.playback_status import PlaybackStatus
from ktui.tui.text.replay import out_of_range_message, parse_seek_target, replay_line
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import plain

BEGAN = datetime(2026, 11, 24, 23, 50, tzinfo=UTC).timestamp()
PLAYING = PlaybackStatus(at=BEGAN + 60, begins_at=BEGAN, ends_at=BEGAN + 3_600)
AN_HOUR_AHEAD = TimeFormatter(zone=timezone(timedelta(hours=1)))


def test_the_replay_header_shows_the_speed_and_playback_state() -> None:
    def header_text(**changed: object) -> str:
        return plain(replay_line(replace(PLAYING, **changed), PLAYING.at, TimeFormatter(is_utc=True)))  # type: ignore[arg-type]

    assert header_text() == "REPLAY 23:51:00Z"
    assert header_text(speed=0.5) == "REPLAY 23:51:00Z 0.5x"
    assert header_text(speed=1024.0) == "REPLAY 23:51:00Z 1024x"
    assert header_text(is_running=False) == "REPLAY 23:51:00Z PAUSED"
    assert header_text(is_running=False, is_at_end=True) == "REPLAY 23:51:00Z END"
    assert header_text(is_running=False, is_searching=True) == "REPLAY 23:51:00Z SEEKING"


@pytest.mark.parametrize(
    ("text", "after_s"),
    [
        ("start", 0),
        ("END", 3_600),
        ("50%", 1_800),
        ("100 %", 3_600),
        ("+30", 90),
        ("+30s", 90),
        ("-0.5m", 30),
        ("+1h", 3_660),
        ("-1d", 60 - 86_400),
        ("00:10:30", 1_230),
        ("23:52", 120),
        ("0:10z", 1_200),
        ("2026-11-24T23:55:00", 300),
        ("2026-11-25 01:00:00+01:00", 600),
        ("2026-11-24 23:55:00.500 UTC", 300.5),
        ("23:55:00.500", 300.5),
        ("30s", 30),
        ("today", -23 * 3_600 - 50 * 60),
    ],
)
def test_replay_seek_position_can_be_absolute_relative_or_a_percentage(text: str, after_s: float) -> None:
    assert parse_seek_target(text, PLAYING, TimeFormatter(is_utc=True)) == pytest.approx(BEGAN + after_s)


def test_replay_seek_time_uses_the_displayed_time_zone() -> None:
    assert parse_seek_target("01:00", PLAYING, AN_HOUR_AHEAD) == pytest.approx(BEGAN + 600)
    assert parse_seek_target("2026-11-25T01:00", PLAYING, AN_HOUR_AHEAD) == pytest.approx(BEGAN + 600)
    assert parse_seek_target("00:00z", PLAYING, AN_HOUR_AHEAD) == pytest.approx(BEGAN + 600)


@pytest.mark.parametrize("text", ["", "noon", "25:00", "12:60", "5", "+", "1x", "99:99:99", "2026-13-01"])
def test_invalid_replay_seek_position_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="is not a valid time"):
        parse_seek_target(text, PLAYING, TimeFormatter(is_utc=True))


def test_seeking_outside_a_recording_gives_a_message_with_its_start_or_end_time() -> None:
    utc = TimeFormatter(is_utc=True)
    assert out_of_range_message(parse_seek_target("0:10", PLAYING, utc), PLAYING, utc) == ""
    before = "2026-11-24 02:14:00 UTC"
    after = "2026-11-25 02:14:00 UTC"
    assert out_of_range_message(parse_seek_target(before, PLAYING, utc), PLAYING, utc) == (
        f"{before} is before the start of the recording (2026-11-24 23:50:00 UTC)."
    )
    assert out_of_range_message(parse_seek_target(after, PLAYING, utc), PLAYING, utc) == (
        f"{after} is after the end of the recording (2026-11-25 00:50:00 UTC)."
    )
