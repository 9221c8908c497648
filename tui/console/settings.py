"""The settings that the console starts with."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field, replace
from typing import TYPE_CHECKING

from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.client.authentication.security import TlsSettings
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.data_formats import DecoderCommand
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.schema_file import SchemaFile
from ktui.frozen import frozen
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_WORD
from ktui.tui.resources.topics import topic_location
from ktui.tui.tty.charset import Charset
lazy from ktui.adapters.client.connections.guarded_profiles import recognize, with_masks, with_safeguards

if TYPE_CHECKING:
    from ktui.adapters.client.connections.advertised_brokers import Advertisement
    from ktui.adapters.common.guarded_profile import GuardedProfile


@frozen
class ConsoleAppearance:
    """The theme, character set and color support for this terminal."""

    theme: str | None = None
    """The theme name, or None for the default."""
    charset: Charset = Charset.UNICODE
    is_colourless: bool = False
    """Whether colors are disabled by NO_COLOR."""
    is_theme_configured: bool = False
    """Whether `config.toml` sets the theme, which then overrides the one saved by `:theme`."""


@frozen
class ConsoleSettings:
    """The startup settings of the console, built by the command line."""

    name: str
    """The display name of the cluster: the profile name, or the address as it was typed."""
    environment: str | None = None
    color: str | None = None
    """The color of the name badge, from the profile."""
    is_read_only: bool = False
    lock: WriteLock = field(default_factory=lambda: WriteLock(is_locked=False))
    """The lock on changes to this cluster, shared with the feed."""
    first_screen: str = "overview"
    first_topic: str | None = None
    linked: Location | None = None
    """The location from the browser's URL, which overrides the first screen."""
    uses_utc: bool = False
    connection_words: tuple[str, ...] = ()
    """The command-line options that connect to the same cluster from a shell."""
    keymap: Mapping[str, str] = field(default_factory=dict)
    """The user's custom keys, by command name."""
    mask_rules: tuple[MaskRule, ...] = ()
    """The rules for the parts of records that must not be shown, copied or exported."""
    is_for_visitor: bool = field(default=False, kw_only=True, repr=False)
    schema_registry: str | None = None
    """The Schema Registry URL, or None to read records without a registry."""
    registry_trust: TlsSettings | None = None
    """The CAs to trust for the registry, in addition to the system's."""
    schema_files: tuple[SchemaFile, ...] = ()
    """The local schema files for topics that do not use a registry."""
    via: Tunnel | None = None
    """The tunnel to the registry and all other services, if they are not reached directly."""
    appearance: ConsoleAppearance = ConsoleAppearance()
    can_switch: bool = False
    """Whether the user can switch to another cluster from the console."""
    leads_back: bool = False
    """Whether leaving this replay returns to the live console that opened it."""
    is_demo: bool = False
    """Whether this replay is `ktui demo`, which suggests what to press next."""
    decoder_commands: tuple[DecoderCommand, ...] = ()
    """The programs that decode the records of some topics."""
    backfills: bool = False
    """Whether the console fills in the last minutes of its charts and sparklines when it opens."""
    remembers: bool = False
    """Whether events, sort orders and navigation commands are saved for the next start."""
    target: ConnectionConfig | None = field(default=None, repr=False)
    recognized: GuardedProfile | None = None
    """The profile that this cluster belongs to, if the console was opened without it."""
    advertised: Advertisement | None = field(default=None, compare=False, repr=False)
    """The brokers' addresses when the profiles were last compared with them."""

    def for_cluster(self, cluster_id: str | None) -> ConsoleSettings:
        """Return the settings with the safeguards that profiles enforce on this cluster, and engage their lock."""
        if self.target is None or not self.target.guarded_profiles:
            return self

        advertised = self.target.advertised.of(cluster_id)  # Read first, because another thread updates it.
        target = with_safeguards(self.target, cluster_id)
        if target.is_locked:
            self.lock.engage()
        profile = next(iter(recognize(target, cluster_id)), None)
        return replace(
            self,
            environment=(profile or target).environment,
            color=(profile or target).color,
            is_read_only=target.is_read_only,
            mask_rules=with_masks(target, cluster_id, awaits_broker=True).mask_rules,
            recognized=profile,
            advertised=advertised,
        )

    def lacks_advertisement(self, cluster_id: str | None) -> bool:
        """Return whether the cluster has advertised addresses that `for_cluster` has not seen."""
        if self.target is None or not self.target.guarded_profiles:
            return False
        return self.target.advertised.of(cluster_id) != self.advertised

    @property
    def shown_name(self) -> str:
        return self.recognized.name if self.recognized else self.name

    @property
    def cluster_label(self) -> tuple[str, str | None]:
        """The name of the cluster in a dialog, and the remark after it."""
        return self.shown_name, self.environment or None

    @property
    def may_change(self) -> bool:
        """Return whether changes are currently allowed: the console is neither read-only nor locked."""
        return not self.is_read_only and not self.lock.is_locked

    @property
    def initial_location(self) -> Location:
        """Return the location that the console opens at. Raises ValueError if the screen does not exist."""
        if self.linked is not None:
            return self.linked
        screen = BY_WORD.get(self.first_screen)
        if screen is None:
            raise ValueError(f"unknown screen {self.first_screen!r}")
        if self.first_topic is None or screen.choice:
            return Location(screen.name, self.first_topic)
        return topic_location(self.first_topic)
