"""Parses a profile: a named cluster, how to connect to it, and what is allowed on it."""

from collections.abc import Callable, Mapping
from dataclasses import field, replace
from difflib import get_close_matches
from functools import partial
from typing import Final

from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections.config import COLORS
from ktui.adapters.common.addresses import Address, parse_addresses, parse_host_port
from ktui.adapters.common.data_formats import DecoderCommand
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.metrics_urls import check_template
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.common.web_address import WebAddress, parse_web_addresses
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.frozen import frozen
from ktui.tui.profiles.alert_table import parse_alert_tables
from ktui.tui.profiles.client_settings import parse_client_security, secret_sources, with_dotted_names
from ktui.tui.profiles.decoder_table import parse_decoder_commands
from ktui.tui.profiles.mask_table import parse_mask_rules
from ktui.tui.profiles.problem_table import parse_problem_limits
from ktui.tui.profiles.schema_table import parse_schema_files
from ktui.tui.profiles.table import ConfigTable
from ktui.tui.profiles.topic_patterns import parse_topic_patterns
lazy from ktui.adapters.client.tunnels.parse import parse_via
lazy from ktui.adapters.records.decoding.schemas import validate_registry_url

_ADDRESS_SETTINGS: Final = ("bootstrap_servers", "bootstrap_controllers", "zookeeper")
_FILE_SETTINGS: Final = ("command_config", "controller_command_config", "zk_config")
SETTINGS: Final = (
    *_ADDRESS_SETTINGS, *_FILE_SETTINGS, "client", "controller_client", "environment", "color", "read_only",
    "allow_writes", "live_log", "expect_cluster_id", "protected_topics", "traffic_bytes_per_s", "metrics",
    "schema_registry", "schemas", "key_schemas", "kafka_connect", "masks", "key_masks", "via", "addresses",
    "problems", "alerts", "all_clusters", "decoders", "key_decoders", "backfill", "discover_zookeeper",
    "configs_from_brokers", "enforce_safeguards", "unmasked_headers",
)  # fmt: skip
_MIN_TRAFFIC_BYTES_PER_S: Final = 10_000


@frozen
class Profile:
    """The validated settings of one named cluster. File paths are absolute, and secrets are read only on demand."""

    name: str
    bootstrap_servers: tuple[Address, ...] = ()
    bootstrap_controllers: tuple[Address, ...] = ()
    zookeeper: str | None = None
    command_config: str | None = None
    controller_command_config: str | None = None
    zk_config: str | None = None
    via: str | None = field(default=None, repr=False)
    """The tunnel, in the syntax of `--via`. It may contain a username and password."""
    places: Mapping[str, tuple[str, int | None]] = field(default_factory=dict)
    """Overrides for advertised broker addresses, as in `Security.places`."""
    environment: str | None = None
    color: str | None = None
    """The colour of the cluster's badge."""
    live_log: bool = False
    is_read_only: bool = False
    allows_writes: bool = False
    """True if changes are unlocked even though this is a production cluster."""
    expect_cluster_id: str | None = None
    protected_topics: tuple[str, ...] = ()
    traffic_bytes_per_s: int | None = None
    metrics_urls: Mapping[int, str] = field(default_factory=dict, repr=False)
    schema_registry: str | None = field(default=None, repr=False)
    schema_files: tuple[SchemaFile, ...] = ()
    connect: tuple[WebAddress, ...] = ()
    mask_rules: tuple[MaskRule, ...] = ()
    limits: ProblemLimits = NO_LIMITS
    alerts: tuple[ConfigTable, ...] = field(default=(), repr=False)
    """The destinations to which `ktui watch` sends alerts."""
    client: ConfigTable | None = field(default=None, repr=False)
    controller_client: ConfigTable | None = field(default=None, repr=False)
    is_in_all_clusters: bool = True
    """True if the cluster is included when all profiles are queried together."""
    takes_inline_secrets: bool = False
    may_ask: bool = True
    """True if the user may be prompted for the profile's secrets."""
    reread: Callable[[], Profile] | None = field(default=None, repr=False, compare=False)
    """A function that reloads the profile from its file, and raises ConfigError on failure."""
    decoder_commands: tuple[DecoderCommand, ...] = ()
    """The programs that decode the records of some topics."""
    backfills: bool = True
    """Whether the console fills in the last minutes of its charts and sparklines when it opens."""
    metrics_template: str | None = field(default=None, repr=False)
    discovers_zookeeper: bool = True
    configs_from_brokers: bool = False
    enforces_safeguards: bool = True
    """Whether the safeguards and masks also apply to other connections to the profile's cluster."""

    def security(self) -> Security | None:
        """Return the TLS and SASL settings from the `client` table, or None if there is no such table.

        This may run a command or prompt the user.
        """
        return self.load_security("client")

    def controller_security(self) -> Security | None:
        """Return the TLS and SASL settings from the `controller_client` table, or None if there is no such table."""
        return self.load_security("controller_client")

    @property
    def rack(self) -> str | None:
        """Return `client.rack` from the `client` table, or None if it is not set."""
        return with_dotted_names(self.client).get_string("client.rack") if self.client is not None else None

    def load_security(self, name: str) -> Security | None:
        """Build the security settings from the named table, and make them reloadable unless they need a prompt."""
        table: ConfigTable | None = getattr(self, name)
        if table is None:
            return None
        security = parse_client_security(
            table, takes_inline_secrets=self.takes_inline_secrets, may_ask=self.may_ask
        )
        sources = secret_sources(table)
        # The user cannot be prompted for a secret while the console occupies the terminal.
        if self.reread is None or "prompt" in sources:
            return security
        return replace(
            security,
            reread=partial(_reload_security, self.reread, name, self.may_ask),
            reread_starts_program="command" in sources,
        )


def _reload_security(load_profile: Callable[[], Profile], name: str, can_prompt: bool) -> Security:
    """Reload the profile and return the security settings of its named table. Raises ConfigError on failure."""
    security = replace(load_profile(), may_ask=can_prompt).load_security(name)
    if security is None:
        raise ConfigError(f"the profile no longer has a {name} table")
    return security


def parse_profile(name: str, table: ConfigTable, *, takes_inline_secrets: bool) -> Profile:
    """Parse and validate a profile's table. Raises ConfigError with the file, line, setting and reason."""
    for key, value in table.values.items():
        if isinstance(value, dict) and not get_close_matches(key, SETTINGS):
            raise table.error(
                key, f'unknown table. If the profile name contains a dot, quote it: [profiles."{name}.{key}"]'
            )
    table.reject_unknown(SETTINGS)
    profile = Profile(
        name=name,
        bootstrap_servers=_parse_address_list(table, "bootstrap_servers"),
        bootstrap_controllers=_parse_address_list(table, "bootstrap_controllers"),
        zookeeper=table.get_string("zookeeper"),
        command_config=_parse_file_path(table, "command_config"),
        controller_command_config=_parse_file_path(table, "controller_command_config"),
        zk_config=_parse_file_path(table, "zk_config"),
        via=_parse_via_setting(table),
        places=_parse_address_overrides(table),
        environment=table.get_string("environment"),
        color=_parse_color(table),
        live_log=bool(table.get_bool("live_log")),
        is_read_only=bool(table.get_bool("read_only")),
        allows_writes=bool(table.get_bool("allow_writes")),
        expect_cluster_id=table.get_string("expect_cluster_id"),
        protected_topics=_parse_protected_topics(table),
        traffic_bytes_per_s=table.get_size("traffic_bytes_per_s", _MIN_TRAFFIC_BYTES_PER_S),
        metrics_urls=_parse_metrics_urls(table),
        metrics_template=_parse_metrics_template(table),
        schema_registry=_parse_registry_url(table),
        schema_files=parse_schema_files(table),
        decoder_commands=parse_decoder_commands(table),
        connect=_parse_connect_urls(table),
        mask_rules=parse_mask_rules(table),
        limits=parse_problem_limits(table),
        alerts=parse_alert_tables(table),
        is_in_all_clusters=table.get_bool("all_clusters") is not False,
        backfills=table.get_bool("backfill") is not False,
        discovers_zookeeper=table.get_bool("discover_zookeeper") is not False,
        configs_from_brokers=bool(table.get_bool("configs_from_brokers")),
        enforces_safeguards=table.get_bool("enforce_safeguards") is not False,
        client=table.get_table("client"),
        controller_client=table.get_table("controller_client"),
        takes_inline_secrets=takes_inline_secrets,
    )
    _validate_combinations(table)
    return profile


def _validate_combinations(table: ConfigTable) -> None:
    """Raise ConfigError if a profile has no cluster address, or has settings that exclude each other."""
    if not any(table.values.get(name) for name in _ADDRESS_SETTINGS):
        raise table.error("", f"no cluster address. Set one of {', '.join(_ADDRESS_SETTINGS)}")
    for first, second in (
        ("command_config", "client"),
        ("controller_command_config", "controller_client"),
        ("read_only", "allow_writes"),
    ):
        if table.values.get(first) and table.values.get(second):
            raise table.error(second, f"cannot be combined with {first}. Remove one of the two")


def _parse_address_list(table: ConfigTable, name: str) -> tuple[Address, ...]:
    """Parse a setting that holds HOST:PORT addresses."""
    listed = table.get_strings(name)
    try:
        return parse_addresses(",".join(listed), name) if listed else ()
    except ConfigError as error:
        raise table.error(name, str(error).removeprefix(f"{name}: ")) from None


def _parse_protected_topics(table: ConfigTable) -> tuple[str, ...]:
    """Return the topic patterns in the `protected_topics` setting."""
    name = "protected_topics"
    return tuple(
        pattern for text in table.get_strings(name) for pattern in parse_topic_patterns(table, name, text)
    )


def _parse_color(table: ConfigTable) -> str | None:
    """Return the badge colour, or None if it is not set. Raises ConfigError if it is unknown."""
    color = (table.get_string("color") or "").lower() or None
    if color is not None and color not in COLORS:
        raise table.error("color", f"must be one of {', '.join(COLORS)}")
    return color


def _parse_file_path(table: ConfigTable, name: str) -> str | None:
    """Return a path setting resolved against the configuration file's directory, or None if it is not set."""
    text = table.get_string(name)
    return None if text is None else str(table.resolve_path(text))


def _parse_registry_url(table: ConfigTable) -> str | None:
    """Return the validated `schema_registry` URL, or None if it is not set."""
    url = table.get_string("schema_registry")
    if url is None:
        return None

    try:
        return validate_registry_url(url)
    except ConfigError as error:
        raise table.error("schema_registry", str(error)) from None


def _parse_connect_urls(table: ConfigTable) -> tuple[WebAddress, ...]:
    """Return the addresses of the Connect workers in the `kafka_connect` setting."""
    urls = table.get_strings("kafka_connect")
    try:
        return parse_web_addresses(urls, "must be a URL such as http://connect:8083, or a list of URLs")
    except ConfigError as error:
        raise table.error("kafka_connect", str(error)) from None


def _parse_via_setting(table: ConfigTable) -> str | None:
    """Validate the `via` setting and return its text, or None if it is not set."""
    text = table.get_string("via")
    if text is None:
        return None

    try:
        parse_via(text)
    except ConfigError as error:
        raise table.error("via", str(error).removeprefix("--via: ")) from None
    return text


def _parse_address_overrides(table: ConfigTable) -> Mapping[str, tuple[str, int | None]]:
    """Parse the `addresses` table, which maps advertised broker addresses to the ones to connect to."""
    overrides_table = table.get_table("addresses")
    overrides: dict[str, tuple[str, int | None]] = {}
    for name in overrides_table.values if overrides_table is not None else ():
        assert overrides_table is not None
        value = str(overrides_table.get_string(name))
        try:
            advertised, replacement = (parse_host_port(text, name) for text in (name, value))
        except ConfigError as error:
            raise overrides_table.error(name, str(error).removeprefix(f"{name}: ")) from None
        host, port = advertised
        overrides[host if port is None else str(Address(host, port))] = replacement
    return overrides


def _parse_metrics_template(table: ConfigTable) -> str | None:
    """Parse `metrics` if it is one URL for all brokers."""
    template = table.values.get("metrics")
    try:
        return check_template(template) if isinstance(template, str) else None
    except ValueError as error:
        raise table.error("metrics", str(error)) from None


def _parse_metrics_urls(table: ConfigTable) -> Mapping[int, str]:
    """Parse the `metrics` table into a metrics URL for each broker ID."""
    urls = None if isinstance(table.values.get("metrics"), str) else table.get_table("metrics")
    if urls is None:
        return {}
    for broker in urls.values:
        if not broker.isdecimal():
            raise urls.error(broker, "must be a broker ID")
        if not str(urls.get_string(broker)).startswith(("http://", "https://")):
            raise urls.error(broker, "must be an http or https URL")
    return {int(broker): str(url) for broker, url in urls.values.items()}
