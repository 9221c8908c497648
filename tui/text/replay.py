"""Formats the replay position, and parses the seek targets that users type."""

import re
from contextlib import suppress
from datetime import timedelta
from typing import Final

from ktui.adapters.common.parsing.durations import collapse_whitespace, parse_duration_ms
from ktui.adapters.common.parsing.timestamps import TIME_FORMAT_HINT, InvalidTimeError, parse_timestamp_ms
from ktui.adapters.recordings.playback_status import PlaybackStatus
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import Line, TextRun, Tone

_TOLERANCE_S: Final = 1.0
SEEK_EXAMPLES: Final = "14:02, 14:02:11, -5m, +30s, 50%, start, end or 2026-11-24T14:02:11"


def replay_line(playing: PlaybackStatus, at: float, times: TimeFormatter) -> Line:
    """Return the replay indicator, such as `REPLAY 14:02:11`, plus the speed if it is not 1x or the state if
    not playing.
    """
    suffix = ""
    if playing.is_searching:
        suffix = " SEEKING"
    elif playing.is_at_end:
        suffix = " END"
    elif not playing.is_running:
        suffix = " PAUSED"
    elif playing.speed != 1:
        suffix = f" {playing.speed:g}x"
    return (TextRun(f"REPLAY {times.clock(at)}{suffix}", Tone.ACCENT if playing.is_running else Tone.WARN),)


def parse_seek_target(text: str, playing: PlaybackStatus, times: TimeFormatter) -> float:
    """Parse a seek target into seconds since the epoch. Raises ValueError with advice if it is invalid.

    `-5m` and `+30s` are relative to the current position. A time without a zone uses the displayed zone.
    """
    typed = collapse_whitespace(text)
    word = typed.lower()
    if word in ("start", "end"):
        return playing.begins_at if word == "start" else playing.ends_at
    if found := re.fullmatch(r"(\d{1,3}(?:\.\d+)?) ?%", word):
        return playing.begins_at + (playing.ends_at - playing.begins_at) * min(float(found[1]), 100.0) / 100
    if found := re.fullmatch(r"([+-]) ?(\d{1,9}(?:\.\d+)?)", word):
        return playing.at + float(f"{found[1]}{found[2]}")
    try:
        if re.fullmatch(r"\+ ?\d.*", typed):
            return playing.at + parse_duration_ms(typed[1:]) / 1000
        if re.match(r"\d\d?:", word):
            return _resolve_time_of_day(typed, playing, times)
        return _parse_timestamp(typed, playing, times)
    except ValueError as error:
        advice = error.advice if isinstance(error, InvalidTimeError) else str(error)
        if advice == TIME_FORMAT_HINT:
            raise ValueError(f"{text!r} is not a valid time. Use a value such as {SEEK_EXAMPLES}") from None
        raise ValueError(f"{text!r} is not a valid time: {advice}") from None


def _parse_timestamp(text: str, playing: PlaybackStatus, times: TimeFormatter) -> float:
    """Parse a time into seconds since the epoch, treating the replay position as the current time."""
    return parse_timestamp_ms(text, round(playing.at * 1000), times.shown_zone) / 1000


def _resolve_time_of_day(text: str, playing: PlaybackStatus, times: TimeFormatter) -> float:
    """Return the timestamp of a clock time on the displayed day, or on the nearest day that puts it within the
    recording.
    """
    clock = TimeFormatter(is_utc=True) if text.lower().endswith(("z", "utc")) else times
    today = clock.to_datetime(playing.at).date()
    first = _parse_timestamp(f"{today} {text}", playing, times)
    for day in sorted(range(-7, 8), key=abs):
        with suppress(InvalidTimeError):  # A clock change skipped or repeated the time on that day.
            timestamp = _parse_timestamp(f"{today + timedelta(days=day)} {text}", playing, times)
            if not out_of_range_message(timestamp, playing, times):
                return timestamp
    return first


def out_of_range_message(at: float, playing: PlaybackStatus, times: TimeFormatter) -> str:
    """Return a message if the timestamp is outside the recording, and "" otherwise."""
    if at < playing.begins_at - _TOLERANCE_S:
        return f"{times.full(at)} is before the start of the recording ({times.full(playing.begins_at)})."
    if at > playing.ends_at + _TOLERANCE_S:
        return f"{times.full(at)} is after the end of the recording ({times.full(playing.ends_at)})."
    return ""
