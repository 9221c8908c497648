"""The start screen for choosing a profile, a new cluster, the sandbox or the demo."""

import asyncio
from collections.abc import Sequence
from pathlib import Path
from typing import ClassVar

from rich.text import Text
from textual import on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.widgets import OptionList
from textual.widgets.option_list import Option

from ktui.adapters.client.authentication.server_properties import ServerProperties
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.errors import ConfigError
from ktui.tui.connect.choices import Choice, ChoiceLine, KeepCluster, UseServerConfig
from ktui.tui.connect.form import ConnectForm
from ktui.tui.connect.help import connect_help
from ktui.tui.console.settings import ConsoleAppearance
from ktui.tui.text.sanitise import safe
from ktui.tui.themes.themed_app import ThemedApp
from ktui.tui.tty import terminal
from ktui.widgets.forms.dialog import Dialog
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import TextRun, Tone, line

TITLE_WIDTH = 26
_ERROR_DISPLAY_S = 30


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
        appearance: ConsoleAppearance | None = None,
        via: Tunnel | None = None,
    ) -> None:
        super().__init__(appearance or ConsoleAppearance())
        self._entries = tuple(entries)
        self._keep_choice = next(
            (entry.choice for entry in entries if isinstance(entry.choice, KeepCluster)), None
        )
        self._file = file
        self._profile_names = taken
        self._via = via
        # Profiles often differ only at the end of their names, so none is shortened.
        width = max([TITLE_WIDTH, *(len(entry.title) + 2 for entry in entries)])
        self._list = OptionList(*(Option(_format_entry(entry, width)) for entry in entries), compact=True)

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
        self.clear_notifications()
        choice = self._entries[event.option_index].choice
        if isinstance(choice, UseServerConfig):
            self.run_worker(self._use_server_config(choice), exclusive=True)
            return
        if choice is not None:
            self.exit(choice)
            return
        form = ConnectForm(self._file, self._profile_names, self._via)

        def use(values: dict[str, str] | None) -> None:
            if values is not None and form.choice is not None:
                self.exit(form.choice)

        self.push_screen(form, use)

    async def _use_server_config(self, choice: UseServerConfig) -> None:
        """Exit with the choice, or show why its file is unusable. Often only the broker's user can read it."""
        try:
            await asyncio.to_thread(_check_server_config, choice.path)
        except ConfigError as error:
            message = f"ktui --server-config failed: {error}"
            self.notify(safe(message), severity="error", timeout=_ERROR_DISPLAY_S, markup=False)
        else:
            self.exit(choice)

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


def _check_server_config(path: str) -> None:
    """Raise ConfigError if a broker's file does not supply the addresses and credentials to connect with."""
    server = ServerProperties(path)
    server.broker_addresses()
    server.broker_security()
    if server.controller_addresses():
        server.controller_security()


def _format_entry(entry: ChoiceLine, width: int) -> Text:
    """Format a list entry as a bold, fixed-width title followed by its dimmed detail."""
    return Text.assemble(
        (entry.title.ljust(width), "bold"), (entry.detail, "dim"), no_wrap=True, overflow="ellipsis"
    )
