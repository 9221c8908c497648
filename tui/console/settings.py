"""What the console is started with."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field

from ktui.adapters.authentication.security import TlsSettings
from ktui.adapters.changes.lock import Lock
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.routes.route import Route
from ktui.frozen import frozen
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.kinds.topics import topic_page
from ktui.tui.tty.charset import Charset


@frozen
class ConsoleLook:
    """How the program looks on this terminal."""

    theme: str | None = None
    """Its name; None: the usual one."""
    charset: Charset = Charset.UNICODE
    is_colourless: bool = False
    """Whether no colours may be sent, as NO_COLOR says."""


@frozen
class ConsoleSettings:
    """One value, made by the command line."""

    name: str
    """What the cluster is called: the profile's name, or its address as it was typed."""
    environment: str | None = None
    color: str | None = None
    """Of the badge with the name, as the profile says."""
    is_read_only: bool = False
    lock: Lock = field(default_factory=lambda: Lock(is_locked=False))
    """Of the changes to this cluster; the feed obeys the same one."""
    first_screen: str = "overview"
    first_topic: str | None = None
    linked: Place | None = None
    """What the address in a browser names: it opens there instead."""
    uses_utc: bool = False
    connection_words: tuple[str, ...] = ()
    """The options that reach the same cluster from a shell."""
    keymap: Mapping[str, str] = field(default_factory=dict)
    """Keys by the name of a command, where they differ from the usual ones."""
    mask_rules: tuple[MaskRule, ...] = ()
    """What of records must not be shown, copied or exported."""
    schema_registry: str | None = None
    """Its address; None: records are read without it."""
    registry_trust: TlsSettings | None = None
    """Authorities for it beside those of the system."""
    schema_files: tuple[SchemaFile, ...] = ()
    """The same for topics without a registry."""
    via: Route | None = None
    """What leads to the registry and all else, where that is not reached directly."""
    look: ConsoleLook = ConsoleLook()
    can_switch: bool = False
    """Whether another cluster can be chosen from inside."""
    leads_back: bool = False
    """Of a replay: whether leaving it goes back to the live console from which it was opened."""

    @property
    def may_change(self) -> bool:
        """Whether changes are offered now."""
        return not self.is_read_only and not self.lock.is_locked

    @property
    def first_place(self) -> Place:
        """ValueError for a screen that does not exist."""
        if self.linked is not None:
            return self.linked
        if self.first_screen not in SCREENS:
            raise ValueError(f"unknown screen {self.first_screen!r}")
        if self.first_topic is None or SCREENS[self.first_screen].choice:
            return Place(self.first_screen, self.first_topic)
        return topic_page(self.first_topic)
