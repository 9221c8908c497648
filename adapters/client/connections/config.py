"""The connection settings of a cluster, as resolved from the command line and a profile."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import field, replace
from typing import TYPE_CHECKING, Final

from ktui.adapters.client.authentication.security import (
    CONNECT_HOST_CHECK,
    PLAINTEXT,
    REGISTRY_HOST_CHECK,
    Security,
    TlsSettings,
)
from ktui.adapters.client.connections.advertised_brokers import AdvertisedBrokers
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.frozen import frozen
lazy from ktui.adapters.client.authentication.client_properties import read_security
lazy from ktui.adapters.common.metrics_urls import fill_template

if TYPE_CHECKING:
    from ktui.adapters.common.data_formats import DecoderCommand
    from ktui.adapters.common.guarded_profile import GuardedProfile
    from ktui.adapters.common.masking import MaskRule, Masks
    from ktui.adapters.common.schema_file import SchemaFile

_PRODUCTION_PREFIXES: Final = ("prod", "prd", "live")
_PRODUCTION_SUFFIX: Final = re.compile(r"(.+?)(?:prod|prd|production)")
_NON_PRODUCTION_WORDS: Final = frozenset({"non", "not", "no", "pre"})
_NON_PRODUCTION_PREFIXES: Final = _NON_PRODUCTION_WORDS | {"re"}
_WORD: Final = re.compile(r"[^\W\d_]+")
COLORS: Final = ("red", "yellow", "green", "blue", "magenta", "cyan", "grey")
"""The colours that a badge can have."""


def is_production(environment: str | None) -> bool:
    """Return whether an environment name denotes production, ignoring case.

    `Prod`, `live2` and `euprod` do; `pre-prod` and `nonprod` do not.
    """
    words = _WORD.findall((environment or "").casefold())
    return not _NON_PRODUCTION_WORDS.intersection(words) and any(map(_is_production_word, words))


def _is_production_word(word: str) -> bool:
    """Return whether a lowercase word starts or ends with a term for production and is not negated."""
    ends = _PRODUCTION_SUFFIX.fullmatch(word)
    return word.startswith(_PRODUCTION_PREFIXES) or (
        ends is not None and ends[1] not in _NON_PRODUCTION_PREFIXES
    )


def security_for(given: Security | None, path: str | None) -> Security:
    """Return the settings of the named file, or else the given ones, or else plaintext. Raises ConfigError."""
    if not path:
        return given or PLAINTEXT

    return read_security(path)


@frozen
class ConnectionConfig:
    """The addresses, credentials and settings of one cluster.

    At least one of `bootstrap_servers`, `bootstrap_controllers` and `zookeeper` is set.
    """

    bootstrap_servers: tuple[Address, ...] = ()
    bootstrap_controllers: tuple[Address, ...] = ()
    zookeeper: str | None = None
    """The ZooKeeper connect string: `host:port[,host:port][/chroot]`."""
    command_config: str | None = None
    """Path of a Java client.properties file."""
    controller_command_config: str | None = None
    zk_config: str | None = None
    security: Security | None = None
    """The profile's TLS and authentication settings, used in place of `command_config`."""
    controller_security: Security | None = None
    """The profile's settings for controllers, used in place of `controller_command_config`."""
    rack: str | None = None
    """The profile's `client.rack`, used in place of `command_config`."""
    expect_cluster_id: str | None = None
    name: str | None = None
    """The profile's name, or None."""
    environment: str | None = None
    color: str | None = None
    """The colour of the cluster's badge, one of `COLORS`."""
    live_log: bool = False
    """Whether to follow the metadata log of the controllers."""
    is_read_only: bool = False
    allows_writes: bool = False
    """Whether a cluster in production starts unlocked."""
    protected_topics: tuple[str, ...] = field(default=())
    """Patterns, with * and ?, for the topics that must not be changed."""
    via: Tunnel | None = None
    """The tunnel to addresses that cannot be reached directly."""
    typed_words: tuple[str, ...] = ()
    """Options that a copied command must repeat, without secrets: `--via`, and what overrides the profile."""
    places: Mapping[str, tuple[str, int | None]] = field(default_factory=dict, hash=False)
    """Address overrides: the host and port to connect to instead of an advertised address. See `Security`."""
    timeout_s: float = 10.0
    """How long a sub-command waits for each response."""
    is_timeout_typed: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether the user chose `timeout_s`, which then also limits the waits that are normally longer."""
    rates_bytes_per_s: int = 250_000
    """The traffic that measuring throughput may cause, both directions together."""
    traffic_bytes_per_s: int | None = None
    """The mean traffic that all polling may cause in both directions, or None if only its intervals limit it."""
    schema_registry: str | None = field(default=None, repr=False)
    """Address of a Confluent-compatible schema registry."""
    schema_files: tuple[SchemaFile, ...] = ()
    """Local schemas for topics without a registry."""
    connect: tuple[WebAddress, ...] = ()
    """One worker for each Kafka Connect cluster."""
    connect_is_typed: bool = False
    """Whether the workers come from an option rather than from the profile."""
    mask_rules: tuple[MaskRule, ...] = ()
    """The parts of records that must not be shown, copied or exported."""
    visitor_masks: type[Masks] | None = field(default=None, kw_only=True, repr=False)
    """For a visitor of `ktui serve`, the class that applies the rules before any filter. None for other users."""
    limits: ProblemLimits = NO_LIMITS
    """The user's thresholds for what does not count as a problem on this cluster."""
    metrics_urls: Mapping[int, str] = field(default_factory=dict, hash=False, repr=False)
    """The metrics URL of each broker by ID: Prometheus text (`http…/metrics`) or Jolokia (`http…/jolokia`)."""
    is_dry_run: bool = False
    """Whether changes are only planned. The executor then refuses to apply them."""
    decoder_commands: tuple[DecoderCommand, ...] = ()
    """The programs that decode the records of some topics."""
    backfills: bool = True
    """Whether the console fills in the last minutes of its charts and sparklines when it opens."""
    metrics_template: str | None = field(default=None, repr=False)
    """The metrics URL of all other brokers, with `{host}` or `{id}` in it."""
    server_config: str | None = None
    """Path of the broker's server.properties that the addresses and credentials come from."""
    discovers_zookeeper: bool = True
    """Whether to read topic configs from the ensemble in the brokers' `zookeeper.connect`, if none is given."""
    configs_from_brokers: bool = False
    """Whether to always read topic configs from ZooKeeper-mode brokers, which can block them during an outage."""
    guarded_profiles: tuple[GuardedProfile, ...] = field(default=(), compare=False, repr=False)
    """The other profiles with safeguards whose cluster this may turn out to be."""
    advertised: AdvertisedBrokers = field(default_factory=AdvertisedBrokers, compare=False, repr=False)
    """What the connections have learned for `guarded_profiles`. All copies of the settings share it."""
    own_mask_rules: tuple[MaskRule, ...] = field(default=(), compare=False, repr=False)
    """The masks that the connection had before those of `guarded_profiles` were added."""
    profile_allows_writes: bool = field(default=False, compare=False, repr=False)
    """Whether `allows_writes` comes only from the profile, and so does not unlock the clusters of others."""
    remember_cluster: Callable[[str], None] | None = field(default=None, compare=False, repr=False)
    """Saves the cluster ID for the profile. None unless the connection uses the profile's own address."""

    @property
    def has_metrics(self) -> bool:
        """Whether any broker has a metrics URL."""
        return bool(self.metrics_urls or self.metrics_template)

    def metrics_urls_for(self, hosts: Mapping[int, str | None]) -> dict[int, str]:
        """Return the metrics URL of each of these brokers that has one, given their advertised hosts."""
        template = self.metrics_template
        urls = {
            broker: fill_template(template, broker, host)
            for broker, host in hosts.items()
            if template and host
        }
        return urls | {broker: url for broker, url in self.metrics_urls.items() if broker in hosts}

    def security_for_brokers(self) -> Security:
        """Return the security settings for connections to brokers. Raises ConfigError."""
        return self._with_tunnel(security_for(self.security, self.command_config))

    def security_for_controllers(self) -> Security | None:
        """Return the controllers' security settings, or None if they share the brokers'. Raises ConfigError."""
        if self.controller_security is None and self.controller_command_config is None:
            return None
        return self._with_tunnel(security_for(self.controller_security, self.controller_command_config))

    def registry_trust(self, url: str | None) -> TlsSettings | None:
        """Return the TLS settings for a Schema Registry, or None if it does not use HTTPS. Raises ConfigError."""
        return self._https_trust(REGISTRY_HOST_CHECK, [url or ""])

    def connect_trust(self) -> TlsSettings | None:
        """Return the TLS settings for the Connect workers, or None if none uses HTTPS. Raises ConfigError."""
        return self._https_trust(CONNECT_HOST_CHECK, [address.url for address in self.connect])

    def metrics_trust(self, url: str) -> TlsSettings | None:
        """Return the TLS settings for a metrics URL, or None if it does not use HTTPS. Raises ConfigError."""
        return self._https_trust(None, [url])

    def _https_trust(self, host_check: str | None, urls: list[str]) -> TlsSettings | None:
        """Return the brokers' CAs and client certificate for a service. They apply even if the brokers use no TLS."""
        if not any("https://" in url.lower() for url in urls):
            return None
        tls = security_for(self.security, self.command_config).tls
        tls = tls if tls.reread is None else tls.reread()
        # The brokers' hostname setting, cipher suites and revocation list say nothing about other servers.
        return replace(tls, checks_host_name=host_check not in tls.disabled_host_checks, restrictions=None)

    def _with_tunnel(self, security: Security) -> Security:
        """Return the security settings with this cluster's tunnel and address overrides added."""
        return replace(security, via=self.via, places=self.places)

    @property
    def is_locked(self) -> bool:
        """Whether changes are locked at start-up. The user can unlock them."""
        return is_production(self.environment) and not self.allows_writes
