"""A widget that shows several panels and lets the user select and open their rows."""

from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import ClassVar, NamedTuple

from textual import events
from textual.binding import Binding, BindingType
from textual.geometry import Region
from textual.message import Message
from textual.strip import Strip
from textual.widget import Widget

from ktui.widgets.panels.panel import PlacedPanel, bottom_border, row_text, top_border
from ktui.widgets.tables.regions import line_regions
from ktui.widgets.text.cells import SELECTED_MARK, Line, TextRun, Tone
from ktui.widgets.text.painting import build_strip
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
        self._selected_index = 0
        self._has_user_selected = False
        """Whether the user has selected anything. Until then, the first item is always selected."""
        self._strips: list[Strip] = []
        self._panel_cache: dict[tuple[int, int], tuple[PlacedPanel, Region | None, list[Strip]]] = {}
        """The cached strips of each panel, by position. Most panels do not change between updates."""

    def show(self, placed: Sequence[PlacedPanel]) -> None:
        """Replace the panels, keeping the same item selected or else the item that took its position."""
        previous_key = self.selected
        previous_index = self._selected_index
        self._placed = tuple(placed)
        self._selectables = tuple(_selectables(self._placed))
        keys = self.keys
        self._selected_index = (
            keys.index(previous_key) if previous_key in keys else max(0, min(previous_index, len(keys) - 1))
        )
        self._selected_index = self._selected_index if self._has_user_selected else 0
        self._redraw_changed()

    @property
    def placed(self) -> tuple[PlacedPanel, ...]:
        return self._placed

    @property
    def selected(self) -> Hashable:
        """Return the key of the selected item, or None if nothing is selectable."""
        return self._selectables[self._selected_index].key if self._selectables else None

    @property
    def keys(self) -> Sequence[Hashable]:
        """Return the keys of all selectable items, in order."""
        return [item.key for item in self._selectables]

    def select(self, key: Hashable) -> None:
        """Select the item with this key. Raises ValueError if there is none."""
        self._select(self.keys.index(key))

    # Drawing

    def render_line(self, y: int) -> Strip:
        if not self._strips:
            self._strips = self._build_strips()
        return self._strips[y] if y < len(self._strips) else Strip.blank(self.size.width, self.rich_style)

    def notify_style_update(self) -> None:
        """Discard the cached styles and strips after a style change."""
        super().notify_style_update()
        self._tones.invalidate()
        self._strips = []
        self._panel_cache.clear()

    def _redraw_changed(self) -> None:
        """Rebuild the board and refresh only the panel rows that changed, since every repainted cell takes time."""
        before = self._panel_cache
        count = len(self._strips)
        self._panel_cache = dict(before)
        self._strips = self._build_strips()
        if before.keys() != self._panel_cache.keys() or len(self._strips) != count:
            self.refresh()
            return
        changed: list[Region] = []
        for position, (placed, _, strips) in self._panel_cache.items():
            old = before[position]
            if old[0].region != placed.region:
                self.refresh()
                return
            rows = [
                y
                for y, (old_strip, new_strip) in enumerate(zip(old[2], strips, strict=True))
                if old_strip != new_strip
            ]
            changed += [region.translate(position) for region in line_regions(rows, placed.region.width)]
        if changed:
            self.refresh(*changed)

    def _build_strips(self) -> list[Strip]:
        """Combine all panels into one strip per screen line.

        Panels that share a line must be ordered from left to right.
        """
        positions = {(placed.region.x, placed.region.y) for placed in self._placed}
        self._panel_cache = {
            position: cached for position, cached in self._panel_cache.items() if position in positions
        }
        pieces: dict[int, list[Strip]] = {}
        selection = self._selectables[self._selected_index].region if self._selectables else None
        for placed in self._placed:
            for y, strip in enumerate(self._cached_panel_strips(placed, selection), placed.region.y):
                line = pieces.setdefault(y, [])
                gap = placed.region.x - sum(part.cell_length for part in line)
                line += [Strip.blank(gap, self._tones[Tone.NORMAL]), strip] if gap > 0 else [strip]
        width = self.size.width
        blank = self._tones[Tone.NORMAL]
        return [
            Strip.join(pieces.get(y, [])).adjust_cell_length(width, blank)
            for y in range(max(pieces, default=-1) + 1)
        ]

    def _cached_panel_strips(self, placed: PlacedPanel, selection: Region | None) -> list[Strip]:
        """Return a panel's strips, rebuilding them only if the panel or its selected row changed."""
        region = placed.region
        own_selection = selection if selection is not None and region.contains_region(selection) else None
        cached = self._panel_cache.get((region.x, region.y))
        if cached is None or cached[1] != own_selection or cached[0] != placed:
            cached = placed, own_selection, list(self._panel_strips(placed, own_selection))
            self._panel_cache[(region.x, region.y)] = cached
        return cached[2]

    def _panel_strips(self, placed: PlacedPanel, selection: Region | None) -> Iterator[Strip]:
        """Yield the strips of a panel's title, rows and bottom border, highlighting `selection`."""
        region = placed.region
        tone = placed.panel.tone
        row = selection.y - region.y if selection is not None else -1
        yield self._title_strip(placed, is_selected=row == 0)
        for number in range(placed.row_count):
            is_selected = row == number + 1
            text = row_text(placed, number)
            mark = TextRun(SELECTED_MARK if is_selected else " ", Tone.MARK)
            if is_selected:
                yield self._selected_row_strip(placed, (mark, *text, TextRun("  ")))
            elif placed.is_boxed:
                yield self._build_strip(
                    (TextRun("│", tone), mark, *text, TextRun("  "), TextRun("│", tone)), region.width
                )
            else:
                yield self._build_strip((mark, *text, TextRun("  ")), region.width)
        if placed.is_boxed:
            yield self._build_strip(bottom_border(placed), region.width)

    def _title_strip(self, placed: PlacedPanel, *, is_selected: bool) -> Strip:
        """Return a panel's top border, with the title highlighted if the panel itself is selected."""
        start, title, rest = top_border(placed)
        style = self._tones.selected if is_selected else self._tones.__getitem__
        inside = (TextRun(SELECTED_MARK if is_selected else " ", Tone.MARK), *title, TextRun(" "))
        pieces = [(run.text, style(run.tone)) for run in inside]
        before, after = ([(run.text, self._tones[run.tone]) for run in part] for part in (start, rest))
        return build_strip([*before, *pieces, *after], placed.region.width)

    def _build_strip(self, line: Line, width: int) -> Strip:
        """Convert a line of text runs to a styled strip."""
        return build_strip(((run.text, self._tones[run.tone]) for run in line), width)

    def _selected_row_strip(self, placed: PlacedPanel, line: Line) -> Strip:
        """Return the highlighted strip of the selected row, between the panel's side borders if it has any."""
        side = [("│", self._tones[placed.panel.tone])] if placed.is_boxed else []
        inside = [(run.text, self._tones.selected(run.tone)) for run in line]
        return build_strip([*side, *inside, *side], placed.region.width)

    # Navigation

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        """Disable the left and right bindings unless `moves_sideways` is set."""
        return self._moves_sideways or parameters not in (("left",), ("right",))

    def action_move(self, towards: str) -> None:
        """Select the nearest item in the given direction."""
        if not self._selectables:
            return
        current = self._selectables[self._selected_index].region
        distance = _DISTANCES[towards]
        candidates = [
            (offset, index)
            for index, item in enumerate(self._selectables)
            if (offset := distance(current, item.region))
        ]
        if candidates:
            self._select(min(candidates)[1])

    def action_edge(self, place: int) -> None:
        """Select the first item if `place` is 0, or the last if it is -1."""
        if self._selectables:
            self._select(range(len(self._selectables))[place])

    def action_next_panel(self, step: int = 1) -> None:
        """Select the first item of the next panel that has any, wrapping around. A `step` of -1 goes back."""
        panels = list(dict.fromkeys(item.panel for item in self._selectables))
        if panels:
            target = panels[
                (panels.index(self._selectables[self._selected_index].panel) + step) % len(panels)
            ]
            self._select(next(index for index, item in enumerate(self._selectables) if item.panel == target))

    def action_open(self) -> None:
        """Post `Opened` for the selected item."""
        if self.selected is not None:
            self.post_message(self.Opened(self.selected))

    def on_click(self, event: events.Click) -> None:
        """Select the clicked item, and open it on a double click."""
        for index, item in enumerate(self._selectables):
            if item.region.contains(event.x, event.y):
                self._select(index)
                if event.chain == 2:
                    self.action_open()

    def _select(self, index: int) -> None:
        """Select the item at `index`, and redraw and post `Moved` if the selection changed."""
        self._has_user_selected = True
        if index != self._selected_index:
            self._selected_index = index
            self._redraw_changed()
            self.post_message(self.Moved())


def _selectables(placed: Sequence[PlacedPanel]) -> Iterator[Selectable]:
    """Yield every panel title and visible row that has a key."""
    for number, placed_panel in enumerate(placed):
        x, y, width, _ = placed_panel.region
        if placed_panel.panel.key is not None:
            yield Selectable(placed_panel.panel.key, number, Region(x, y, width, 1))
        for row, content in enumerate(placed_panel.panel.rows[: placed_panel.row_count]):
            if content.key is not None:
                yield Selectable(content.key, number, Region(x, y + 1 + row, width, 1))


type Distance = Callable[[Region, Region], tuple[int, int] | None]


def _distance_below(origin: Region, other: Region) -> tuple[int, int] | None:
    """Return a sort key for how far `other` is below `origin`, or None if it is not below."""
    is_below = other.y > origin.y and other.x < origin.right and origin.x < other.right
    return (other.y - origin.y, other.x) if is_below else None


def _distance_above(origin: Region, other: Region) -> tuple[int, int] | None:
    """Return a sort key for how far `other` is above `origin`, or None if it is not above."""
    is_above = other.y < origin.y and other.x < origin.right and origin.x < other.right
    return (origin.y - other.y, other.x) if is_above else None


def _distance_right(origin: Region, other: Region) -> tuple[int, int] | None:
    """Return a sort key for how near `other` is to `origin`, or None if it is not to the right."""
    return (abs(other.y - origin.y), other.x) if other.x >= origin.right else None


def _distance_left(origin: Region, other: Region) -> tuple[int, int] | None:
    """Return a sort key for how near `other` is to `origin`, or None if it is not to the left."""
    return (abs(other.y - origin.y), -other.x) if other.right <= origin.x else None


_DISTANCES: dict[str, Distance] = {
    "up": _distance_above,
    "down": _distance_below,
    "left": _distance_left,
    "right": _distance_right,
}
