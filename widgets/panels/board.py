"""A widget that shows several panels and lets the user select and open their rows."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import ClassVar, NamedTuple

from textual import events
from textual.binding import Binding, BindingType
from textual.geometry import Region
from textual.message import Message
from textual.strip import Strip
from textual.widget import Widget

from ktui import old_names_of
from ktui.widgets.panels.panel import PlacedPanel, foot_line, head_line, row_text
from ktui.widgets.tables.regions import line_regions
from ktui.widgets.text.cells import SELECTED_MARK, Line, Run, Tone
from ktui.widgets.text.painting import strip_of
from ktui.widgets.text.tones import ToneStyles, tone_css


class Selectable(NamedTuple):
    """A selectable row or panel title: its key, the index of its panel, and its region."""

    key: Hashable
    panel: int
    region: Region


class PanelBoard(Widget, can_focus=True):
    """A widget that draws positioned panels and moves a selection between their rows.

    Set `moves_sideways` to False if the application uses the left and right keys for something else.
    """

    ALLOW_SELECT = False
    DEFAULT_CSS = "PanelBoard { height: 1fr; background: $background; color: $foreground; }\n" + tone_css(
        "PanelBoard"
    )
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("up,k", "move('up')", "Up", show=False, id="panels.up"),
        Binding("down,j", "move('down')", "Down", show=False, id="panels.down"),
        Binding("left", "move('left')", "Left", show=False, id="panels.left"),
        Binding("right", "move('right')", "Right", show=False, id="panels.right"),
        Binding("home,g", "edge(0)", "First", show=False, id="panels.first"),
        Binding("end,G", "edge(-1)", "Last", show=False, id="panels.last"),
        Binding("shift+tab", "next_panel(-1)", "Previous panel", show=False, id="panels.before"),
        Binding("enter", "open", "Open", show=False, id="panels.open"),
    ]

    class Opened(Message):
        """Posted when the user opens the selected item with enter or a double click."""

        def __init__(self, key: Hashable) -> None:
            super().__init__()
            self.key = key

    class Moved(Message):
        """Posted when the selection changes."""

    def __init__(self, *, moves_sideways: bool = True) -> None:
        super().__init__()
        self._tones = ToneStyles(self)
        self._moves_sideways = moves_sideways
        self._placed: tuple[PlacedPanel, ...] = ()
        self._selectables: tuple[Selectable, ...] = ()
        self._at = 0
        self._has_chosen = False
        """Whether the user has selected anything. Until then, the first item is always selected."""
        self._strips: list[Strip] = []
        self._made: dict[tuple[int, int], tuple[PlacedPanel, Region | None, list[Strip]]] = {}
        """The cached strips of each panel, by position. Most panels do not change between updates."""

    def show(self, placed: Sequence[PlacedPanel]) -> None:
        """Replace the panels, keeping the same item selected or else the item that took its position."""
        before, number = self.selected, self._at
        self._placed = tuple(placed)
        self._selectables = tuple(_selectables(self._placed))
        keys = self.keys
        self._at = keys.index(before) if before in keys else max(0, min(number, len(keys) - 1))
        self._at = self._at if self._has_chosen else 0
        self._redraw_changed()

    @property
    def placed(self) -> tuple[PlacedPanel, ...]:
        return self._placed

    @property
    def selected(self) -> Hashable:
        """Return the key of the selected item, or None if nothing is selectable."""
        return self._selectables[self._at].key if self._selectables else None

    @property
    def keys(self) -> Sequence[Hashable]:
        """Return the keys of all selectable items, in order."""
        return [each.key for each in self._selectables]

    def select(self, key: Hashable) -> None:
        """Select the item with this key. Raises ValueError if there is none."""
        self._select(self.keys.index(key))

    def text(self) -> str:
        """Return the displayed panels as plain text."""
        return "\n".join(strip.text.rstrip() for strip in self._strips)

    # Drawing

    def render_line(self, y: int) -> Strip:
        if not self._strips:
            self._strips = self._drawn()
        return self._strips[y] if y < len(self._strips) else Strip.blank(self.size.width, self.rich_style)

    def notify_style_update(self) -> None:
        """Discard the cached styles and strips after a style change."""
        super().notify_style_update()
        self._tones.forget()
        self._strips = []
        self._made.clear()

    def _redraw_changed(self) -> None:
        """Rebuild the board and refresh only the panel rows that changed, since every repainted cell takes time."""
        before, count = self._made, len(self._strips)
        self._made = dict(before)
        self._strips = self._drawn()
        if before.keys() != self._made.keys() or len(self._strips) != count:
            self.refresh()
            return
        changed: list[Region] = []
        for place, (placed, _, strips) in self._made.items():
            old = before[place]
            if old[0].region != placed.region:
                self.refresh()
                return
            rows = [y for y, (was, now) in enumerate(zip(old[2], strips, strict=True)) if was != now]
            changed += [region.translate(place) for region in line_regions(rows, placed.region.width)]
        if changed:
            self.refresh(*changed)

    def _drawn(self) -> list[Strip]:
        """Combine all panels into one strip per screen line.

        Panels that share a line must be ordered from left to right.
        """
        places = {(placed.region.x, placed.region.y) for placed in self._placed}
        self._made = {place: made for place, made in self._made.items() if place in places}
        pieces: dict[int, list[Strip]] = {}
        chosen = self._selectables[self._at].region if self._selectables else None
        for placed in self._placed:
            for y, strip in enumerate(self._panel(placed, chosen), placed.region.y):
                line = pieces.setdefault(y, [])
                gap = placed.region.x - sum(part.cell_length for part in line)
                line += [Strip.blank(gap, self._tones[Tone.NORMAL]), strip] if gap > 0 else [strip]
        width, blank = self.size.width, self._tones[Tone.NORMAL]
        return [
            Strip.join(pieces.get(y, [])).adjust_cell_length(width, blank)
            for y in range(max(pieces, default=-1) + 1)
        ]

    def _panel(self, placed: PlacedPanel, chosen: Region | None) -> list[Strip]:
        """Return a panel's strips, rebuilding them only if the panel or its selected row changed."""
        region = placed.region
        here = chosen if chosen is not None and region.contains_region(chosen) else None
        made = self._made.get((region.x, region.y))
        if made is None or made[1] != here or made[0] != placed:
            made = placed, here, list(self._panel_strips(placed, here))
            self._made[(region.x, region.y)] = made
        return made[2]

    def _panel_strips(self, placed: PlacedPanel, chosen: Region | None) -> Iterator[Strip]:
        """Yield the strips of a panel's title, rows and bottom border, highlighting `selection`."""
        region, tone = placed.region, placed.panel.tone
        row = chosen.y - region.y if chosen is not None else -1
        yield self._head(placed, is_selected=row == 0)
        for number in range(placed.row_count):
            is_here = row == number + 1
            text = row_text(placed, number)
            mark = Run(SELECTED_MARK if is_here else " ", Tone.MARK)
            if is_here:
                yield self._selected_row(placed, (mark, *text, Run("  ")))
            elif placed.is_boxed:
                yield self._strip((Run("│", tone), mark, *text, Run("  "), Run("│", tone)), region.width)
            else:
                yield self._strip((mark, *text, Run("  ")), region.width)
        if placed.is_boxed:
            yield self._strip(foot_line(placed), region.width)

    def _head(self, placed: PlacedPanel, *, is_selected: bool) -> Strip:
        """Return a panel's top border, with the title highlighted if the panel itself is selected."""
        start, title, rest = head_line(placed)
        style = self._tones.selected if is_selected else self._tones.__getitem__
        inside = (Run(SELECTED_MARK if is_selected else " ", Tone.MARK), *title, Run(" "))
        pieces = [(run.text, style(run.tone)) for run in inside]
        before, after = ([(run.text, self._tones[run.tone]) for run in part] for part in (start, rest))
        return strip_of([*before, *pieces, *after], placed.region.width)

    def _strip(self, line: Line, width: int) -> Strip:
        """Convert a line of text runs to a styled strip."""
        return strip_of(((run.text, self._tones[run.tone]) for run in line), width)

    def _selected_row(self, placed: PlacedPanel, line: Line) -> Strip:
        """Return the highlighted strip of the selected row, between the panel's side borders if it has any."""
        side = [("│", self._tones[placed.panel.tone])] if placed.is_boxed else []
        inside = [(run.text, self._tones.selected(run.tone)) for run in line]
        return strip_of([*side, *inside, *side], placed.region.width)

    # Navigation

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        """Disable the left and right bindings unless `moves_sideways` is set."""
        return self._moves_sideways or parameters not in (("left",), ("right",))

    def action_move(self, towards: str) -> None:
        """Select the nearest item in the given direction."""
        if not self._selectables:
            return
        here = self._selectables[self._at].region
        distance = _DISTANCES[towards]
        found = [
            (far, at) for at, each in enumerate(self._selectables) if (far := distance(here, each.region))
        ]
        if found:
            self._select(min(found)[1])

    def action_edge(self, place: int) -> None:
        """Select the first item if `place` is 0, or the last if it is -1."""
        if self._selectables:
            self._select(range(len(self._selectables))[place])

    def action_next_panel(self, step: int = 1) -> None:
        """Select the first item of the next panel that has any, wrapping around. A `step` of -1 goes back."""
        panels = list(dict.fromkeys(each.panel for each in self._selectables))
        if panels:
            wanted = panels[(panels.index(self._selectables[self._at].panel) + step) % len(panels)]
            self._select(next(at for at, each in enumerate(self._selectables) if each.panel == wanted))

    def action_open(self) -> None:
        """Post `Opened` for the selected item."""
        if self.selected is not None:
            self.post_message(self.Opened(self.selected))

    def on_click(self, event: events.Click) -> None:
        """Select the clicked item, and open it on a double click."""
        for at, each in enumerate(self._selectables):
            if each.region.contains(event.x, event.y):
                self._select(at)
                if event.chain == 2:
                    self.action_open()

    def _select(self, at: int) -> None:
        """Select the item at `index`, and redraw and post `Moved` if the selection changed."""
        self._has_chosen = True
        if at != self._at:
            self._at = at
            self._redraw_changed()
            self.post_message(self.Moved())


def _selectables(placed: Sequence[PlacedPanel]) -> Iterator[Selectable]:
    """Yield every panel title and visible row that has a key."""
    for number, each in enumerate(placed):
        x, y, width, _ = each.region
        if each.panel.key is not None:
            yield Selectable(each.panel.key, number, Region(x, y, width, 1))
        for row, content in enumerate(each.panel.rows[: each.row_count]):
            if content.key is not None:
                yield Selectable(content.key, number, Region(x, y + 1 + row, width, 1))


Distance = Callable[[Region, Region], tuple[int, int] | None]


def _below(here: Region, there: Region) -> tuple[int, int] | None:
    """Return a sort key for how far `other` is below `origin`, or None if it is not below."""
    is_there = there.y > here.y and there.x < here.right and here.x < there.right
    return (there.y - here.y, there.x) if is_there else None


def _above(here: Region, there: Region) -> tuple[int, int] | None:
    """Return a sort key for how far `other` is above `origin`, or None if it is not above."""
    is_there = there.y < here.y and there.x < here.right and here.x < there.right
    return (here.y - there.y, there.x) if is_there else None


def _right_of(here: Region, there: Region) -> tuple[int, int] | None:
    """Return a sort key for how near `other` is to `origin`, or None if it is not to the right."""
    return (abs(there.y - here.y), there.x) if there.x >= here.right else None


def _left_of(here: Region, there: Region) -> tuple[int, int] | None:
    """Return a sort key for how near `other` is to `origin`, or None if it is not to the left."""
    return (abs(there.y - here.y), -there.x) if there.right <= here.x else None


_DISTANCES: dict[str, Distance] = {"up": _above, "down": _below, "left": _left_of, "right": _right_of}


__getattr__ = old_names_of(__name__)
