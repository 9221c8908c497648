"""A line of tabs that highlights the current tab and shows a badge on each."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from textual import events
from textual.message import Message

from ktui.frozen import frozen
from ktui.widgets.lines.line_widget import LineWidget
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width


@frozen
class Tab:
    """A tab in the tab bar.

    `short` is the abbreviated title. `badge` is a badge (a count or a symbol), or None if there is nothing to
    report.
    """

    name: str
    key: str
    title: str
    short: str
    badge: TextRun | None = None
    keeps_title: bool = False
    """Whether this is the last tab, which stands for those that do not fit. They then fold instead of shrinking."""


@frozen
class _TabFormat:
    """The level of detail at which tabs are drawn."""

    gap: int
    is_short: bool = False
    has_title: bool = True
    has_badge: bool = True
    badge_width: int = 0
    """The cells that are kept free for a badge, so that no tab moves when one appears."""


_TAB_FORMATS = (
    _TabFormat(1),
    _TabFormat(0),
    _TabFormat(0, has_badge=False),
    _TabFormat(0, is_short=True),
    _TabFormat(0, is_short=True, has_badge=False),
)
"""The formats from most to least detailed. The first that fits is used."""
_KEY_ONLY = _TabFormat(0, has_title=False, has_badge=False)
_ROOMY = _TabFormat(0, badge_width=len(" ▲12"))
_TIGHT = _TabFormat(0, has_badge=False, badge_width=1)


def arrange(tabs: Sequence[Tab], current: str | None, width: int) -> tuple[tuple[str, Line], ...]:
    """Return the name and text of each tab, left to right, in the most detailed format that fits `width`."""
    layout: tuple[tuple[str, Line], ...] = ()
    layouts = _folded_layouts if tabs and tabs[-1].keeps_title else _layouts
    for layout in layouts(tabs, current):
        if sum(cell_width(runs) for _, runs in layout) <= width:
            break
    return layout


def _layouts(tabs: Sequence[Tab], current: str | None) -> Iterator[tuple[tuple[str, Line], ...]]:
    """Yield ever narrower layouts. In the end, tabs shrink to their keys one by one, from the right."""
    for tab_format in _TAB_FORMATS:
        layout = [_format_tab(tab, tab.name == current, tab_format) for tab in tabs]
        yield tuple(layout)
    for index, tab in reversed(list(enumerate(tabs))):
        if tab.name != current:
            layout[index] = _format_tab(tab, False, _KEY_ONLY)
            yield tuple(layout)


def _folded_layouts(tabs: Sequence[Tab], current: str | None) -> Iterator[tuple[tuple[str, Line], ...]]:
    """Yield ever narrower layouts, in which every tab has its title or is folded into the last one."""
    *others, more = tabs
    for shown, tab_format in ((tabs, _ROOMY), (tabs, _TIGHT), (others, _TIGHT)):
        yield tuple(_format_tab(tab, tab.name == current, tab_format) for tab in shown)
    for count in reversed(range(len(others))):
        folded = [tab for tab in others[count:] if tab.name != current]
        kept = [tab for tab in others if tab not in folded]
        is_tail = len(folded) > 1 and folded == others[-len(folded) :]
        badges = [tab.badge for tab in folded if tab.badge is not None]
        worst_badge = max(badges, key=lambda badge: badge.tone is Tone.BAD, default=None)
        entry = replace(
            more, key=f"{folded[0].key}-{folded[-1].key}" if is_tail else more.key, badge=worst_badge
        )
        yield tuple(_format_tab(tab, tab.name == current, _TIGHT) for tab in (*kept, entry))


def _format_tab(tab: Tab, is_current: bool, tab_format: _TabFormat) -> tuple[str, Line]:
    """Return a tab's name and its text in the given format."""
    return tab.name, tuple(_tab_runs(tab, is_current, tab_format))


def _tab_runs(tab: Tab, is_current: bool, tab_format: _TabFormat) -> Iterator[TextRun]:
    """Yield the text runs of a tab's key, title and badge in the given format."""
    title = tab.short if tab_format.is_short else tab.title
    key, label = (Tone.CURRENT, Tone.CURRENT) if is_current else (Tone.KEY, Tone.MUTED)
    yield TextRun(f" {tab.key}", key)
    if tab_format.has_title:
        yield TextRun(f" {title}", label)
    if tab_format.badge_width:
        badge = tab.badge or TextRun("")
        text = f" {badge.text}" if tab_format.has_badge else _short_badge(badge.text)
        yield TextRun(text.ljust(tab_format.badge_width), badge.tone)
    elif tab_format.has_badge:
        yield TextRun(" ", Tone.CURRENT if is_current else Tone.NORMAL)
        if tab.badge is not None:
            yield tab.badge
            yield TextRun(" ")
    elif tab.badge is not None:
        yield TextRun(_short_badge(tab.badge.text), tab.badge.tone)
    yield TextRun(" " * tab_format.gap)


def _short_badge(badge: str) -> str:
    """Shorten a badge to one character: `✕` for `✕1`, or `!` for a plain count."""
    return "!" if badge[:1].isalnum() else badge[:1]


class TabBar(LineWidget):
    """A single-line widget that shows clickable tabs."""

    class Chosen(Message):
        """Posted when the user clicks a tab."""

        def __init__(self, name: str) -> None:
            super().__init__()
            self.name = name

    def __init__(self, *, id: str | None = None, classes: str | None = None) -> None:
        super().__init__(id=id, classes=classes)
        self._tabs: tuple[Tab, ...] = ()
        self._current: str | None = None

    def show(self, tabs: Sequence[Tab], current: str | None) -> None:
        """Replace the tabs and highlight the one named `current`."""
        if (new_tabs := tuple(tabs)) != self._tabs or current != self._current:
            self._tabs = new_tabs
            self._current = current
            self.repaint_changed()

    def build_line(self, width: int) -> Line:
        """Return the tabs laid out in `width` cells."""
        return tuple(run for _, runs in arrange(self._tabs, self._current, width) for run in runs)

    def on_click(self, event: events.Click) -> None:
        """Post `Chosen` for the clicked tab."""
        end = 0
        for name, runs in arrange(self._tabs, self._current, self.size.width):
            end += cell_width(runs)
            if event.x < end:
                self.post_message(self.Chosen(name))
                return
