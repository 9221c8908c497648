"""Format lines with ANSI escape sequences, for output drawn before Textual starts."""

from typing import Final

from ktui.widgets.text.cells import Line, Tone

_PLAIN: Final = {Tone.MUTED: "2", Tone.TITLE: "1", Tone.WARN: "1", Tone.BAD: "1", Tone.MARK: "1"}
_COLOURS: Final = {
    **_PLAIN,
    Tone.GOOD: "32",
    Tone.WARN: "1;33",
    Tone.BAD: "1;31",
    Tone.ACCENT: "36",
    Tone.MARK: "1;36",
    Tone.BADGE_RED: "1;7;31",
    Tone.BADGE_YELLOW: "1;7;33",
    Tone.BADGE_GREEN: "1;7;32",
    Tone.BADGE_BLUE: "1;7;36",
    Tone.BADGE_MAGENTA: "1;7;35",
    Tone.BADGE_CYAN: "1;7;34",
    Tone.BADGE_GREY: "1;7",
}


def to_ansi(line: Line, *, has_colours: bool = True) -> str:
    """Return a line as a string styled with ANSI escape sequences in the terminal's own colours.

    As in every run, the text must be free of control characters.
    """
    codes = _COLOURS if has_colours else _PLAIN
    return "".join(
        f"\x1b[{code}m{run.text}\x1b[m" if (code := codes.get(run.tone)) else run.text for run in line
    )
