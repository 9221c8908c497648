"""A line of tabs that highlights the current tab and shows a badge on each."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from textual import events
from textual.message import Message

from ktui.frozen import frozen
from ktui.widgets.lines.line_widget import LineWidget
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cell_width


@frozen
class Tab:
    """A tab in the tab bar.

    `short` is the abbreviated title. `news` is a badge (a count or a symbol), or None if there is nothing to
    report.
    """

    name: str
    key: str
    title: str
    short: str
    news: Run | None = None


@frozen
class _Form:
    """The level of detail at which tabs are drawn."""

    gap: int
    is_short: bool = False
    has_title: bool = True
    has_news: bool = True


_FORMS = (
    _Form(1),
    _Form(0),
    _Form(0, has_news=False),
    _Form(0, is_short=True),
    _Form(0, is_short=True, has_news=False),
    _Form(0, is_short=True, has_title=False),
    _Form(0, is_short=True, has_title=False, has_news=False),
)
"""The formats from most to least detailed. The first that fits is used."""


def arrange(tabs: Sequence[Tab], current: str | None, width: int) -> tuple[tuple[str, Line], ...]:
    """Return the name and text of each tab, left to right, in the most detailed format that fits `width`."""
    forms = (tuple(_drawn(tab, tab.name == current, form) for tab in tabs) for form in _FORMS)
    shown: tuple[tuple[str, Line], ...] = ()
    for shown in forms:
        if sum(cell_width(runs) for _, runs in shown) <= width:
            break
    return shown


def _drawn(tab: Tab, is_current: bool, form: _Form) -> tuple[str, Line]:
    """Return a tab's name and its text in the given format."""
    return tab.name, tuple(_runs(tab, is_current, form))


def _runs(tab: Tab, is_current: bool, form: _Form) -> Iterator[Run]:
    """Yield the text runs of a tab's key, title and badge in the given format."""
    title = tab.short if form.is_short else tab.title
    key, label = (Tone.CURRENT, Tone.CURRENT) if is_current else (Tone.KEY, Tone.MUTED)
    yield Run(f" {tab.key}", key)
    if not form.has_news and tab.news is not None:
        yield Run(_sign(tab.news.text), tab.news.tone)  # Replaces the space, so a full line does not grow.
    elif form.has_title or is_current:
        yield Run(" ", label)
    if form.has_title or is_current:
        yield Run(title, label)
    if form.has_news:
        yield Run(" ", Tone.CURRENT if is_current else Tone.NORMAL)
        if tab.news is not None:
            yield tab.news
            yield Run(" ")
    yield Run(" " * form.gap)


def _sign(news: str) -> str:
    """Shorten a badge to one character: `✕` for `✕1`, or `!` for a plain count."""
    return "!" if news[:1].isalnum() else news[:1]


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
        if (now := tuple(tabs)) != self._tabs or current != self._current:
            self._tabs, self._current = now, current
            self.repaint_changed()

    def arranged(self, width: int) -> Line:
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
