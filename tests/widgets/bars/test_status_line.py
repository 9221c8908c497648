import pytest
from textual.strip import Strip

from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.lines.segments import StatusSegment, arrange
from ktui.widgets.text.cells import TextRun, Tone, line, plain
from ktui.widgets.text.fitting import cell_width
from tests.widgets.doubles import WidgetApp, shown_lines

SEGMENTS = (
    StatusSegment(line("local")),
    StatusSegment(line("production"), rank=1),
    StatusSegment(line("3/3 brokers")),
    StatusSegment(line("204 topics"), rank=2),
    StatusSegment(line(TextRun("OK", Tone.GOOD))),
    StatusSegment(line("12.4k/s"), rank=3, grow_right=True),
    StatusSegment(line("live"), grow_right=True),
)


class CountingLine(StatusLine):
    drawn = 0

    def render_line(self, y: int) -> Strip:
        self.drawn += 1
        return super().render_line(y)


def test_wide_status_line_shows_all_segments() -> None:
    text = plain(arrange(SEGMENTS, 80))
    assert text.startswith("local  production  3/3 brokers  204 topics  OK ")
    assert text.endswith(" 12.4k/s  live")
    assert len(text) == 80


@pytest.mark.parametrize(
    ("width", "gone"),
    [(61, []), (60, ["12.4k/s"]), (50, ["12.4k/s", "204"]), (39, ["12.4k/s", "204", "production"])],
)
def test_narrow_status_line_drops_its_least_important_segments_first(width: int, gone: list[str]) -> None:
    text = plain(arrange(SEGMENTS, width))
    assert len(text) == width
    assert [word for word in ("12.4k/s", "204", "production") if word not in text] == gone


@pytest.mark.parametrize("width", range(1, 100))
def test_status_line_never_exceeds_its_width_and_drops_the_data_age_last(width: int) -> None:
    shown = arrange(SEGMENTS, width)
    assert cell_width(shown) <= width
    if width >= 4:
        assert plain(shown).endswith("live")


async def test_the_status_line_is_redrawn_only_when_it_changes() -> None:
    status = CountingLine(SEGMENTS)
    app = WidgetApp(status)
    async with app.run_test(size=(50, 4)) as pilot:
        status.drawn = 0
        status.show(SEGMENTS)
        status.show((*SEGMENTS[:3], StatusSegment(line("205 topics"), rank=2), *SEGMENTS[4:]))
        await pilot.pause()
        assert status.drawn == 0
        status.show((*SEGMENTS[:4], StatusSegment(line(TextRun("OK", Tone.BAD))), *SEGMENTS[5:]))
        await pilot.pause()
        assert status.drawn == 1
        assert shown_lines(status)[0].endswith("live")


async def test_status_line_shows_more_segments_after_the_terminal_is_widened() -> None:
    status = StatusLine(SEGMENTS)
    async with WidgetApp(status).run_test(size=(40, 4)) as pilot:
        await pilot.resize_terminal(80, 4)
        await pilot.pause()
        assert "204 topics" in shown_lines(status)[0]
