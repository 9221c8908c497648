"""The start screen for choosing a profile, a new cluster, the sandbox or the demo."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import ClassVar

from rich.text import Text
from textual import on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.widgets import OptionList
from textual.widgets.option_list import Option

from ktui.adapters.tunnels.tunnel import Tunnel
from ktui.tui.connect.choices import Choice, ChoiceLine, KeepCluster
from ktui.tui.connect.form import ConnectForm
from ktui.tui.connect.help import connect_help
from ktui.tui.console.settings import ConsoleAppearance
from ktui.tui.themes.themed_app import ThemedApp
from ktui.tui.tty import terminal
from ktui.widgets.forms.dialog import Dialog
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import TextRun, Tone, line

TITLE_WIDTH = 26


class ConnectApp(ThemedApp[Choice]):
    """The app in which the user chooses a cluster. It returns the choice, or None if the user quits."""

    CSS_PATH = Path(__file__).with_name("connect.tcss")
    TITLE = "ktui"
    ENABLE_COMMAND_PALETTE = False
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("q", "leave", "Quit"),
        Binding("escape", "stay", "Back"),
        Binding("ctrl+c", "interrupt", "Interrupt", priority=True, show=False),
        Binding("j", "down", show=False),
        Binding("k", "up", show=False),
        Binding("question_mark,f1", "help", "Help"),
    ]

    def __init__(
        self,
        entries: Sequence[ChoiceLine],
        *,
        file: Path,
        taken: frozenset[str],
        look: ConsoleAppearance | None = None,
        via: Tunnel | None = None,
    ) -> None:
        super().__init__(look or ConsoleAppearance())
        self._entries = tuple(entries)
        self._keep_choice = next(
            (entry.choice for entry in entries if isinstance(entry.choice, KeepCluster)), None
        )
        self._file = file
        self._profile_names = taken
        self._via = via
        self._list = OptionList(*(Option(_format_entry(entry)) for entry in entries), compact=True)

    def compose(self) -> ComposeResult:
        yield LinesPanel((line(TextRun("ktui", Tone.TITLE), TextRun("  Choose a cluster")),), id="heading")
        yield self._list
        back = "esc back, " if self._keep_choice else ""
        hint = f"enter select, {back}q quit, ? help. Profiles are stored in {self._file}"
        yield LinesPanel((line(TextRun(hint, Tone.MUTED)),), wrap=True, id="hint")

    def on_mount(self) -> None:
        self._list.highlighted = 0
        self._list.focus()

    @on(OptionList.OptionSelected)
    def _handle_selection(self, event: OptionList.OptionSelected) -> None:
        """Exit with the selected choice, or open the form for a new cluster."""
        choice = self._entries[event.option_index].choice
        if choice is not None:
            self.exit(choice)
            return
        form = ConnectForm(self._file, self._profile_names, self._via)

        def use(values: dict[str, str] | None) -> None:
            if values is not None and form.choice is not None:
                self.exit(form.choice)

        self.push_screen(form, use)

    def action_help(self) -> None:
        if not isinstance(self.screen, Dialog):
            self.push_screen(connect_help())

    def action_leave(self) -> None:
        """Quit without choosing a cluster."""
        self.exit(None)

    def action_stay(self) -> None:
        """Return to the previous cluster, if there is one. As in the console, an extra escape does not quit the
        program.
        """
        if self._keep_choice is not None:
            self.exit(self._keep_choice)

    def action_interrupt(self) -> None:
        self.exit(None, return_code=terminal.INTERRUPTED_CODE)

    def action_down(self) -> None:
        self._list.action_cursor_down()

    def action_up(self) -> None:
        self._list.action_cursor_up()


def _format_entry(entry: ChoiceLine) -> Text:
    """Format a list entry as a bold, fixed-width title followed by its dimmed detail."""
    title = entry.title if len(entry.title) < TITLE_WIDTH else entry.title[: TITLE_WIDTH - 2] + "…"
    return Text.assemble(
        (title.ljust(TITLE_WIDTH), "bold"), (entry.detail, "dim"), no_wrap=True, overflow="ellipsis"
    )
