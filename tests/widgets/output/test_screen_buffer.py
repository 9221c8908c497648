"""Screen diffs bring a terminal to the right state, whatever it showed before."""

import random

import pytest
from rich.color import ColorSystem
from rich.console import Console
from rich.segment import Segment
from rich.style import Style
from textual._compositor import ChopsUpdate, LayoutUpdate
from textual.geometry import Region, Size
from textual.strip import Strip

from ktui.widgets.output.cell_styles import PLAIN
from ktui.widgets.output.screen_buffer import CellRow, ScreenBuffer
from tests.support.programs.emulator import Emulator

SIZE = Size(40, 6)
STYLES = [
    Style(),
    Style(color="#102030", bgcolor="#ffffff"),
    Style(color="#102030", bgcolor="#ffffff", reverse=True),
    Style(color="#908070", bgcolor="#ffffff", bold=True),
    Style(color="red", underline=True),
    Style(reverse=True),
]
STEADY = ["  ", "topic", "payments", "3/3", "─", "▲ ", "Łódź", " ", "заказы"]
WIDE = [*STEADY, "日本", "の注文", "e\u0301"]
EDGE = 20
"""Wide characters appear only left of this column, because the emulator cannot overwrite half of one."""


def strip(dice: random.Random, width: int, words: list[str]) -> Strip:
    """Return random words and spaces in random styles."""
    segments: list[Segment] = []
    while sum(segment.cell_length for segment in segments) < width:
        segments.append(Segment(dice.choice(words), dice.choice(STYLES)))
    return Strip(segments).crop(0, width)


def whole(dice: random.Random) -> LayoutUpdate:
    rows = [[strip(dice, EDGE, WIDE), strip(dice, SIZE.width - EDGE, STEADY)] for _ in range(SIZE.height)]
    return LayoutUpdate(rows, Region(0, 0, *SIZE))


def part(dice: random.Random) -> ChopsUpdate:
    """Return an update for some columns of one row."""
    row = dice.randrange(SIZE.height)
    start = dice.randrange(EDGE, SIZE.width - 1)
    end = dice.randrange(start + 1, SIZE.width + 1)
    if dice.random() < 0.3:
        start = 0
        end = EDGE
    chops: list[dict[int, Strip | None]] = [{} for _ in range(SIZE.height)]
    chops[row] = {start: strip(dice, end - start, STEADY if start else WIDE)}
    return ChopsUpdate(chops, [(row, start, end)], [[end] for _ in range(SIZE.height)])


def visible_cells(terminal: Emulator) -> list[tuple[str, ...]]:
    return [terminal.seen(row, column) for row in range(SIZE.height) for column in range(SIZE.width)]


@pytest.mark.slow
def test_applying_screen_diffs_gives_the_same_screen_as_unmodified_textual_output() -> None:
    dice = random.Random(20)
    console = Console(color_system="truecolor", force_terminal=True)
    for _ in range(40):
        copy = ScreenBuffer(SIZE, ColorSystem.TRUECOLOR)
        shown = Emulator(*SIZE)
        written = Emulator(*SIZE)
        for turn in range(8):
            update = part(dice) if turn and dice.random() < 0.8 else whole(dice)
            copy.apply_update(update)
            written.feed(update.render_segments(console).encode())
            if dice.random() < 0.7:
                shown.feed(copy.difference().encode())
                copy.mark_sent()
        shown.feed(copy.difference().encode())
        assert visible_cells(shown) == visible_cells(written)


def test_overwriting_half_of_a_wide_character_turns_the_other_half_into_a_space() -> None:
    row = CellRow(8)
    row.write(0, "日本語", PLAIN)
    row.write(1, "ab", PLAIN)
    assert row.characters == [" ", "a", "b", " ", "語", "", " ", " "]
    row.write(7, "語", PLAIN)
    assert row.characters[7] == " "


def test_whole_screen_is_resent_after_the_screen_buffer_is_invalidated() -> None:
    copy = ScreenBuffer(SIZE, ColorSystem.TRUECOLOR)
    copy.apply_update(whole(random.Random(4)))
    first = copy.difference()
    copy.mark_sent()
    assert copy.difference() == ""
    copy.invalidate()
    assert copy.difference() == first
