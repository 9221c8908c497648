"""The screen of all clusters; its result is what is to be done next."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Final

from textual import on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.message import Message

from ktui.frozen import frozen
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.application.heartbeat import Heartbeat
from ktui.tui.application.sentences import SpeakingApp
from ktui.tui.clusters.board import ClusterBoard
from ktui.tui.clusters.glance import Glance, worst_first
from ktui.tui.clusters.help import clusters_help
from ktui.tui.clusters.known import KnownClusters
from ktui.tui.clusters.page import Facts, Scroll, page
from ktui.tui.clusters.words import SIGNS, meaning, verdict
from ktui.tui.connect.choices import KeepCluster, UseTarget
from ktui.tui.console.newest_picture import PictureGap
from ktui.tui.console.settings import ConsoleLook
from ktui.tui.look.themed_app import ThemedApp
from ktui.tui.text.application_rate import written
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.tui.tty import terminal
from ktui.widgets.bars.command_bar import CommandBar
from ktui.widgets.bars.filter_bar import FilterBar
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.text.cells import plain
from ktui.widgets.text.fitting import fit, text_width

_ANY_WIDTH: Final = 1_000
_PAGE: Final = 10
_DRAWN_A_SECOND: Final = 5
_LATEST_S: Final = 4.0
_QUIT: Final = ("q", "quit")
_ORDERS: Final[Mapping[str, Callable[[Glance], Any]]] = {
    "": worst_first,
    "by name": lambda glance: glance.name,
    "busiest first": lambda glance: (
        -((glance.is_answering and written(glance.picture.rates).by_applications) or 0.0),
        glance.name,
    ),
}
_HINTS: Final = (
    ("enter", "open"), ("n", "new cluster"), ("e", "edit profile"), ("x", "hide"), ("o", "others"), ("/", "filter"),
    ("s", "sort"), ("r", "refresh"), ("y", "copy as text"), (":", "go"), ("?", "help"), ("q", "quit"),
)  # fmt: skip
_FEW_HINTS: Final = ("enter", "n", "o", "/", "r", "?", "q")


@frozen
class OpenCluster:
    name: str


@frozen
class EditProfile:
    name: str


@frozen
class ChooseOther:
    """A cluster that is not in the list."""


Next = OpenCluster | EditProfile | ChooseOther | KeepCluster | UseTarget


@dataclass
class ListPlace:
    """The selection, filter and order, which are kept while a console is open."""

    times: Times = field(default_factory=Times)
    chosen: str | None = None
    """None: the first, whichever that is by now."""
    filter: str = ""
    order: str = ""
    scroll: Scroll = field(default_factory=Scroll)


class _News(Message):
    """A cluster is better or worse than it was."""


class ClustersApp(SpeakingApp, ThemedApp[Next]):
    """Its result is None when it was left."""

    TITLE = "ktui"
    ENABLE_COMMAND_PALETTE = False
    AUTO_FOCUS = None
    CSS = """
    Screen { layout: vertical; background: $background; color: $foreground; }
    Toast { max-width: 70; padding: 0 1; margin-bottom: 1; background: $surface; }
    """
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+c", "interrupt", priority=True),
        Binding("up,k", "move(-1)"),
        Binding("down,j", "move(1)"),
        Binding("pageup", f"move({-_PAGE})"),
        Binding("pagedown", f"move({_PAGE})"),
        Binding("home,g", "first"),
        Binding("end,G", f"move({_ANY_WIDTH})"),
        Binding("enter", "open"),
        Binding("escape", "go_back"),
        Binding("n", "new"),
        Binding("e", "edit"),
        Binding("x", "hide"),
        Binding("o", "others"),
        Binding("slash", "filter"),
        Binding("s", "sort"),
        Binding("r", "ask_again"),
        Binding("y", "copy"),
        Binding("U", "utc"),
        Binding("colon", "go"),
        Binding("question_mark,f1", "help"),
        Binding("q", "leave"),
    ]

    def __init__(
        self,
        known: KnownClusters,
        place: ListPlace,
        *,
        look: ConsoleLook | None = None,
        has_way_back: bool = False,
        sentence: str = "",
    ) -> None:
        """`sentence`: why what was chosen last could not be done."""
        super().__init__(look or ConsoleLook())
        self._known = known
        self._place = place
        self._has_way_back = has_way_back
        self._sentence = sentence
        self._facts = Facts((), (), None, 0.0, place.times, self._console_key)
        self._is_woken = False
        self._heartbeat: Heartbeat | None = None
        self._board = ClusterBoard()
        self._filter_bar = FilterBar()
        self._command_bar = CommandBar(
            lambda begun: [name for name in known.by_name if name.startswith(begun)]
        )
        self._key_bar = KeyBar()

    def compose(self) -> ComposeResult:
        yield from (self._board, self._filter_bar, self._command_bar, self._key_bar)

    def on_mount(self) -> None:
        self._known.on_news = self._wake
        self._heartbeat = Heartbeat(self, PictureGap())
        self._look()
        if self._sentence:
            self.refuse(self._sentence)

    def on_unmount(self) -> None:
        self._known.on_news = lambda: None
        if self._heartbeat is not None:
            self._heartbeat.stop()

    # What is shown

    def _wake(self) -> None:
        """On any thread."""
        if not self._is_woken:
            self._is_woken = True
            self.post_message(_News())

    def tick(self) -> None:
        """A second has passed. What is better or worse is shown at once; the figures of many may wait a little."""
        if abs(time.time() - self._facts.now) + 0.5 >= min(
            len(self._facts.everything) / _DRAWN_A_SECOND, _LATEST_S
        ):
            self._look()

    @on(_News)
    @on(ClusterBoard.Resized)
    def _look(self) -> None:
        self._is_woken = False
        now = time.time()
        self._facts = replace(self._facts, everything=self._known.glances(now), now=now)
        self._arrange()

    def _arrange(self) -> None:
        place, facts = self._place, replace(self._facts, times=self._place.times)
        shown = sorted((one for one in facts.everything if self._fits(one)), key=_ORDERS[place.order])
        names = [one.name for one in shown]
        selected = place.chosen if place.chosen in names else next(iter(names), None)
        left_out = len(self._known.left_out)
        remarks = (
            place.filter and f"/{safe(place.filter)}",
            place.order,
            left_out and f"{left_out} hidden",
        )
        self._facts = replace(
            facts, shown=shown, selected=selected, remarks=[str(one) for one in remarks if one]
        )
        width, height = self._board.size
        if width and height:
            self._board.show(page(self._facts, width, height, place.scroll), selected)
        has_room = width >= sum(len(key) + len(words) + 3 for key, words in _HINTS)
        self._key_bar.show([hint for hint in _HINTS if has_room or hint[0] in _FEW_HINTS])

    def _fits(self, glance: Glance) -> bool:
        if not self._place.filter:
            return True
        told = f"{glance.name} {glance.environment or ''} {self._verdict(glance)}".casefold()
        return all(word in told for word in self._place.filter.casefold().split())

    def _verdict(self, glance: Glance) -> str:
        return plain(verdict(glance, self._place.times, self._facts.now, _ANY_WIDTH))

    def _console_key(self, command: str) -> str:
        return key_text(BY_NAME[command], self._known.config.keymap)

    # Keys

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        is_busy = len(self.screen_stack) > 1 or self._filter_bar.is_open or self._command_bar.is_open
        return not is_busy or action in ("interrupt", "focus_next", "focus_previous")

    def action_move(self, step: int) -> None:
        names = [one.name for one in self._facts.shown]
        if self._facts.selected is not None:
            self._place.chosen = names[min(max(names.index(self._facts.selected) + step, 0), len(names) - 1)]
            self._arrange()

    def action_first(self) -> None:
        self._place.chosen = None
        self._arrange()

    def on_mouse_scroll_down(self) -> None:
        self.action_move(1)

    def on_mouse_scroll_up(self) -> None:
        self.action_move(-1)

    @on(ClusterBoard.Clicked)
    def _clicked(self, event: ClusterBoard.Clicked) -> None:
        self._place.chosen = event.cluster
        self._arrange()
        if event.is_double:
            self.action_open()

    def action_open(self) -> None:
        if self._facts.selected is not None:
            self._open(self._facts.selected)

    def _open(self, name: str) -> None:
        self._place.chosen = name
        self.exit(OpenCluster(name))

    def action_go_back(self) -> None:
        if self._place.filter:
            self._place.filter = ""
            self._arrange()
        elif self._has_way_back:
            self.exit(KeepCluster())

    def action_new(self) -> None:
        from ktui.tui.connect.form import ConnectForm

        config = self._known.config
        form = ConnectForm(config.path, frozenset(config.profiles), is_profile=True)
        self.push_screen(form, lambda values: self.exit(form.choice) if values is not None else None)

    def action_edit(self) -> None:
        name = self._facts.selected
        if name in self._known.config.profiles:
            self.exit(EditProfile(str(name)))
        elif name is not None:
            self.refuse(f"{name} has no profile. Press n to create one.")

    def action_hide(self) -> None:
        name = self._facts.selected
        if name is not None:
            self._known.hide(name)
            has_profile = name in self._known.config.profiles
            for_good = (
                " To hide it permanently, set all_clusters = false in its profile." if has_profile else ""
            )
            self.remark(f"{name} is hidden until ktui exits.{for_good}")
            self._look()

    def action_others(self) -> None:
        self.exit(ChooseOther())

    def action_sort(self) -> None:
        orders = list(_ORDERS)
        self._place.order = orders[(orders.index(self._place.order) + 1) % len(orders)]
        self._arrange()

    def action_ask_again(self) -> None:
        """Only one login is tried again: many profiles may share an account, which too many refusals lock."""
        for name, cluster in self._known.by_name.items():
            cluster.ask_again(with_login=name == self._facts.selected)
        self.remark("Refreshing all clusters.")

    def action_copy(self) -> None:
        facts = self._facts
        names = max((text_width(safe(one.name)) for one in facts.shown), default=0)
        lines = [
            f"{SIGNS[one.health].text} {fit(safe(one.name), names)}  "
            + ": ".join(filter(None, (self._verdict(one), meaning(one))))
            for one in facts.shown
        ]
        self.copy_to_clipboard("\n".join((facts.times.full(facts.now), *lines)))
        self.remark("Copied the list.")

    def action_utc(self) -> None:
        self._place.times = self._place.times.toggled()
        self._arrange()

    def action_help(self) -> None:
        self.push_screen(clusters_help())

    def action_leave(self) -> None:
        self.leave(0)

    def action_interrupt(self) -> None:
        self.leave(terminal.INTERRUPTED_CODE)

    def leave(self, code: int) -> None:
        if not self.is_headless:
            terminal.end_at_latest(code)
        self.exit(None, return_code=code)

    # What is typed

    def action_filter(self) -> None:
        self._filter_bar.open(self._place.filter)

    @on(FilterBar.FilterChanged)
    def _filter_changed(self, event: FilterBar.FilterChanged) -> None:
        self._place.filter = event.text
        self._arrange()

    @on(FilterBar.FilterClosed)
    def _filter_closed(self, event: FilterBar.FilterClosed) -> None:
        self._place.filter = event.bar.text if event.kept else ""
        self._arrange()

    def action_go(self) -> None:
        self._command_bar.open()

    @on(CommandBar.CommandEntered)
    def _go(self, event: CommandBar.CommandEntered) -> None:
        names = self._known.by_name
        found = (
            [event.text] if event.text in names else [name for name in names if name.startswith(event.text)]
        )
        if event.text in _QUIT and event.text not in names:
            self.leave(0)
        elif len(found) == 1:
            self._open(found[0])
        elif found:
            self.refuse(f"Did you mean {' or '.join(found[:5])}?")
        else:
            self.refuse(f"No cluster named {event.text} is listed. Press o for other clusters.")
