"""The implementation of `ktui config get` for one resource."""

from collections.abc import Sequence
from functools import partial
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.topic_checks import TopicMissingError, require_topic
from ktui.adapters.changes.topics.configs import SECRET, ConfigOwner, read_configs
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigSource, ConfigValue
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
from ktui.tui.text.sanitise import safe


def value_text(config: ConfigValue) -> str:
    return SECRET if config.is_sensitive else safe(config.value or "")


_COLUMNS: Final[Sequence[Column[ConfigValue]]] = (
    Column("NAME", "name", lambda config: safe(config.name)),
    Column("VALUE", "value", value_text, is_essential=True),
    Column("SOURCE", "source", lambda config: config.source.value),
    *csv_only("sensitive", "read_only"),
)
_DOCUMENTATION: Final[Column[ConfigValue]] = Column(
    "DOCUMENTATION", "documentation", lambda config: safe(" ".join((config.documentation or "").split()))
)


async def show_configs(
    target: ConnectionConfig,
    owner: ConfigOwner,
    keys: Sequence[str],
    *,
    is_all: bool,
    is_documented: bool,
    as_json: bool,
    as_csv: bool = False,
    may_be_key: bool = False,
) -> int:
    """Print the configs of a topic, broker or group, and return the exit code.

    Without `keys` or `is_all`, only overrides are printed. Raises RequestError if a key does not exist.
    `may_be_key` says that the topic's name could have been meant as a config.
    """
    async with open_cluster(target, needs_configs=True, scope=BROKERS) as cluster:
        await cluster.snapshot()
        admin = cluster.operator.admin
        if owner.kind is ConfigResourceType.TOPIC:
            await _require_topic(admin, owner.name, may_be_key=may_be_key)
        values = await read_configs(admin, owner, with_documentation=is_documented)
    selected = [
        values[key] for key in sorted(values) if _should_show(values[key], owner, keys, is_all=is_all)
    ]
    missing = [key for key in keys if key not in values]
    if missing:
        raise unknown_config_error(owner.text, missing[0])
    no_overrides = f"No overrides are set on {owner.text}. Use --all to show all effective values."
    report = Report(
        rows=selected,
        gaps=(),
        document=partial(config_document, is_documented=is_documented),
        envelope=lambda: {"configs": ROWS},
        columns=(*_COLUMNS, *((_DOCUMENTATION,) if is_documented else ())),
        text=None if selected else lambda: [fit_text(safe(no_overrides))],
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


def unknown_config_error(owner: str, key: str) -> RequestError:
    return kafka_error(
        ErrorCode.INVALID_CONFIG, f"{owner} has no config named {key}. Use --all to list its configs."
    )


async def _require_topic(admin: BrokerAdmin, name: str, *, may_be_key: bool) -> None:
    """Raise TopicMissingError if there is no such topic, with a hint if the name could be a config's."""
    try:
        await require_topic(admin, name)
    except TopicMissingError as error:
        if not may_be_key:
            raise
        hint = f"If {name} is a config, add --topic TOPIC or --broker ID."
        raise TopicMissingError(error.code, error.name, f"{error} {hint}") from error


def _should_show(value: ConfigValue, owner: ConfigOwner, keys: Sequence[str], *, is_all: bool) -> bool:
    """Return whether to print a config: a requested key, any config with `is_all`, or otherwise an override.

    For a single broker, cluster-wide defaults and static settings also count as overrides.
    """
    if keys:
        return value.name in keys
    if is_all:
        return True
    if value.source is owner.own_source:
        return True
    is_single_broker = owner.own_source is ConfigSource.BROKER
    return is_single_broker and value.source in (ConfigSource.BROKER_DEFAULT, ConfigSource.STATIC)


def config_document(value: ConfigValue, *, is_documented: bool = False) -> dict[str, object]:
    """Return a config as a JSON object, with a sensitive value as null."""
    entry: dict[str, object] = {
        "name": value.name,
        "value": None if value.is_sensitive else value.value,
        "source": value.source.value,
        "sensitive": value.is_sensitive,
        "read_only": value.is_read_only,
    }
    return entry | ({"documentation": value.documentation} if is_documented else {})
