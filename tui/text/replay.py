"""Formats the replay position, and parses the seek targets that users type."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import timedelta
from typing import Final

from ktui.adapters.recordings.playing import Playing
from ktui.adapters.typed.durations import duration_ms, one_spaced
from ktui.adapters.typed.moments import ADVICE, NotAMoment, read_moment
from ktui.tui.text.times import Times
from ktui.widgets.text.cells import Line, Run, Tone

_TOLERANCE_S: Final = 1.0
MEANT: Final = "14:02, 14:02:11, -5m, +30s, 50%, start, end or 2026-11-24T14:02:11"


def replay_line(playing: Playing, at: float, times: Times) -> Line:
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
    return (Run(f"REPLAY {times.clock(at)}{suffix}", Tone.ACCENT if playing.is_running else Tone.WARN),)


def moment_of(text: str, playing: Playing, times: Times) -> float:
    """Parse a seek target into seconds since the epoch. Raises ValueError with advice if it is invalid.

    `-5m` and `+30s` are relative to the current position. A time without a zone uses the displayed zone.
    """
    typed = one_spaced(text)
    word = typed.lower()
    if word in ("start", "end"):
        return playing.begins_at if word == "start" else playing.ends_at
    if found := re.fullmatch(r"(\d{1,3}(?:\.\d+)?) ?%", word):
        return playing.begins_at + (playing.ends_at - playing.begins_at) * min(float(found[1]), 100.0) / 100
    if found := re.fullmatch(r"([+-]) ?(\d{1,9}(?:\.\d+)?)", word):
        return playing.at + float(f"{found[1]}{found[2]}")
    try:
        if re.fullmatch(r"\+ ?\d.*", typed):
            return playing.at + duration_ms(typed[1:]) / 1000
        if re.match(r"\d\d?:", word):
            return _resolve_time_of_day(typed, playing, times)
        return _parse_timestamp(typed, playing, times)
    except ValueError as error:
        advice = error.advice if isinstance(error, NotAMoment) else str(error)
        if advice == ADVICE:
            raise ValueError(f"{text!r} is not a valid time. Use a value such as {MEANT}") from None
        raise ValueError(f"{text!r} is not a valid time: {advice}") from None


def _parse_timestamp(text: str, playing: Playing, times: Times) -> float:
    """Parse a time into seconds since the epoch, treating the replay position as the current time."""
    return read_moment(text, round(playing.at * 1000), times.shown_zone) / 1000


def _resolve_time_of_day(text: str, playing: Playing, times: Times) -> float:
    """Return the timestamp of a clock time on the displayed day, or on the nearest day that puts it within the
    recording.
    """
    clock = Times(is_utc=True) if text.lower().endswith(("z", "utc")) else times
    today = clock.to_datetime(playing.at).date()
    first = _parse_timestamp(f"{today} {text}", playing, times)
    for day in sorted(range(-7, 8), key=abs):
        with suppress(NotAMoment):  # A clock change skipped or repeated the time on that day.
            timestamp = _parse_timestamp(f"{today + timedelta(days=day)} {text}", playing, times)
            if not beyond(timestamp, playing, times):
                return timestamp
    return first


def beyond(at: float, playing: Playing, times: Times) -> str:
    """Return a message if the timestamp is outside the recording, and "" otherwise."""
    if at < playing.begins_at - _TOLERANCE_S:
        return f"{times.full(at)} is before the start of the recording ({times.full(playing.begins_at)})."
    if at > playing.ends_at + _TOLERANCE_S:
        return f"{times.full(at)} is after the end of the recording ({times.full(playing.ends_at)})."
    return ""
