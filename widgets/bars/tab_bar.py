"""One line of tabs: which there are, which one is shown, and what each has to tell."""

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
    """`news` is a count or a sign; None: nothing to tell."""

    name: str
    key: str
    title: str
    short: str
    news: Run | None = None


@frozen
class _Form:
    """How much of each tab is written."""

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
"""The first that fits."""


def arrange(tabs: Sequence[Tab], current: str | None, width: int) -> tuple[tuple[str, Line], ...]:
    """The cells of each tab by its name, from the left."""
    forms = (tuple(_drawn(tab, tab.name == current, form) for tab in tabs) for form in _FORMS)
    shown: tuple[tuple[str, Line], ...] = ()
    for shown in forms:
        if sum(cell_width(runs) for _, runs in shown) <= width:
            break
    return shown


def _drawn(tab: Tab, is_current: bool, form: _Form) -> tuple[str, Line]:
    return tab.name, tuple(_runs(tab, is_current, form))


def _runs(tab: Tab, is_current: bool, form: _Form) -> Iterator[Run]:
    title = tab.short if form.is_short else tab.title
    key, label = (Tone.CURRENT, Tone.CURRENT) if is_current else (Tone.KEY, Tone.MUTED)
    yield Run(f" {tab.key}", key)
    if not form.has_news and tab.news is not None:
        yield Run(
            _sign(tab.news.text), tab.news.tone
        )  # In place of the blank: a line that is full stays as long.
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
    """`✕` of `✕1`, and `!` for a count."""
    return "!" if news[:1].isalnum() else news[:1]


class TabBar(LineWidget):
    class Chosen(Message):
        def __init__(self, name: str) -> None:
            super().__init__()
            self.name = name

    def __init__(self, *, id: str | None = None, classes: str | None = None) -> None:
        super().__init__(id=id, classes=classes)
        self._tabs: tuple[Tab, ...] = ()
        self._current: str | None = None

    def show(self, tabs: Sequence[Tab], current: str | None) -> None:
        if (now := tuple(tabs)) != self._tabs or current != self._current:
            self._tabs, self._current = now, current
            self.repaint_changed()

    def arranged(self, width: int) -> Line:
        return tuple(run for _, runs in arrange(self._tabs, self._current, width) for run in runs)

    def on_click(self, event: events.Click) -> None:
        end = 0
        for name, runs in arrange(self._tabs, self._current, self.size.width):
            end += cell_width(runs)
            if event.x < end:
                self.post_message(self.Chosen(name))
                return
