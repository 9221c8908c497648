import random
import termios

import pyte
import pytest

from ktui.tui.cli.records.line_editor import LineEditor

LEFT = "\x1b[D"
RIGHT = "\x1bOC"
UP = "\x1b[A"
HOME = "\x1b[H"
END = "\x1b[4~"
DELETE = "\x1b[3~"
BACKSPACE = "\x7f"
KEYS = {BACKSPACE: termios.VERASE, "\x16": termios.VLNEXT}


@pytest.mark.parametrize("size", [1, 100])
@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        (f"helo{LEFT}l{UP}\x1b[15~", "hello"),
        ("a c\x1b[1;5Db \x1bf!", "a b c!"),
        (f"\x16{LEFT}", LEFT),
        (f"[]{LEFT}\x1b[200~a\t{LEFT}\x1b[201~", f"[a\t{LEFT}]"),
        ("\x1b[31mred\x1b[0m\x01\t", "\x1b[31mred\x1b[0m\x01\t"),
    ],
)
def test_cursor_keys_edit_and_everything_else_is_stored(typed, stored, size):
    lines = []
    editor = LineEditor(KEYS, echo=len, deliver=lines.append, interrupt=pytest.fail)
    data = f"{typed}\r".encode()
    for at in range(0, len(data), size):
        editor.feed(data[at : at + size])
    assert lines == [f"{stored}\n".encode()]


@pytest.mark.parametrize(("key", "stored"), [(LEFT, b"[1]\n"), (HOME, b"1\n")])
def test_pasted_line_break_does_not_split_the_typed_record(key, stored):
    lines = []
    editor = LineEditor(KEYS, echo=len, deliver=lines.append, interrupt=pytest.fail)
    editor.feed(f"[]{key}\x1b[200~1\r\x1b[201~".encode())
    assert lines == [stored]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_screen_and_record_match_the_edits_on_a_line_that_spans_rows(seed):
    screen = pyte.Screen(10, 12)
    lines = []
    before = ""
    after = ""
    editor = LineEditor(
        KEYS, echo=pyte.Stream(screen).feed, deliver=lines.append, interrupt=pytest.fail, columns=lambda: 10
    )
    for key in random.Random(seed).choices(
        [*"abcdeé", LEFT, LEFT, RIGHT, HOME, END, DELETE, BACKSPACE], k=150
    ):
        before, after = {
            LEFT: (before[:-1], before[-1:] + after),
            RIGHT: (before + after[:1], after[1:]),
            HOME: ("", before + after),
            END: (before + after, ""),
            DELETE: (before, after[1:]),
            BACKSPACE: (before[:-1], after),
        }.get(key, (before + key, after))
        editor.feed(key.encode())
        assert "".join(screen.display).rstrip() == before + after
        assert screen.cursor.y * 10 + screen.cursor.x == len(before)
    editor.feed(b"\r")
    assert lines == [f"{before}{after}\n".encode()]
