"""What is written about a replay: where it is, and which moment is meant by what was typed."""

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

_NEAR_S: Final = 1.0
MEANT: Final = "14:02, 14:02:11, -5m, +30s, 50%, start, end or 2026-11-24T14:02:11"


def replay_line(playing: Playing, at: float, times: Times) -> Line:
    """`REPLAY 14:02:11`, with the speed when it is not that of life, or with what it does instead of playing."""
    how = ""
    if playing.is_searching:
        how = " SEEKING"
    elif playing.is_at_end:
        how = " END"
    elif not playing.is_running:
        how = " PAUSED"
    elif playing.speed != 1:
        how = f" {playing.speed:g}x"
    return (Run(f"REPLAY {times.clock(at)}{how}", Tone.ACCENT if playing.is_running else Tone.WARN),)


def moment_of(text: str, playing: Playing, times: Times) -> float:
    """The moment that is meant, seconds since the epoch; ValueError says what to type instead.

    Counted from where it is: `-5m`, `+30s`. Without a zone: the one that is shown.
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
            return _time_of_day(typed, playing, times)
        return _read(typed, playing, times)
    except ValueError as error:
        advice = error.advice if isinstance(error, NotAMoment) else str(error)
        if advice == ADVICE:
            raise ValueError(f"{text!r} is not a valid time. Use a value such as {MEANT}") from None
        raise ValueError(f"{text!r} is not a valid time: {advice}") from None


def _read(text: str, playing: Playing, times: Times) -> float:
    return read_moment(text, round(playing.at * 1000), times.shown_zone) / 1000


def _time_of_day(text: str, playing: Playing, times: Times) -> float:
    """On the day that is shown, or the nearest one on which it is in the recording."""
    here = Times(is_utc=True) if text.lower().endswith(("z", "utc")) else times
    today = here.moment(playing.at).date()
    first = _read(f"{today} {text}", playing, times)
    for day in sorted(range(-7, 8), key=abs):
        with suppress(NotAMoment):  # on that day clocks skipped the time, or showed it twice
            at = _read(f"{today + timedelta(days=day)} {text}", playing, times)
            if not beyond(at, playing, times):
                return at
    return first


def beyond(at: float, playing: Playing, times: Times) -> str:
    """A sentence where the moment is not in the recording; else empty."""
    if at < playing.begins_at - _NEAR_S:
        return f"{times.full(at)} is before the start of the recording ({times.full(playing.begins_at)})."
    if at > playing.ends_at + _NEAR_S:
        return f"{times.full(at)} is after the end of the recording ({times.full(playing.ends_at)})."
    return ""
