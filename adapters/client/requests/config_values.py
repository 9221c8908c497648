"""The config values in a DescribeConfigs (32) response."""

from collections.abc import Iterable, Mapping
from enum import IntEnum, StrEnum
from typing import Any, Final

from ktui.frozen import frozen


class ConfigResourceType(IntEnum):
    """The type of resource that a config belongs to (`ConfigResource.Type`)."""

    TOPIC = 2
    BROKER = 4
    BROKER_LOGGER = 8
    GROUP = 32


class ConfigSource(StrEnum):
    """The origin of a config value. Earlier members take precedence over later ones."""

    TOPIC = "topic"
    BROKER = "broker"
    BROKER_DEFAULT = "broker-default"
    """A dynamic default for all brokers of the cluster."""
    STATIC = "static"
    """A value in the broker's properties file."""
    DEFAULT = "default"
    """Kafka's built-in default."""
    LOGGER = "logger"
    CLIENT_METRICS = "client-metrics"
    GROUP = "group"
    UNKNOWN = "unknown"


class ConfigType(StrEnum):
    """The data type of a config value."""

    BOOLEAN = "boolean"
    STRING = "string"
    INT = "int"
    SHORT = "short"
    LONG = "long"
    DOUBLE = "double"
    LIST = "list"
    CLASS = "class"
    PASSWORD = "password"


_SOURCES: Final[Mapping[int, ConfigSource]] = {
    1: ConfigSource.TOPIC,
    2: ConfigSource.BROKER,
    3: ConfigSource.BROKER_DEFAULT,
    4: ConfigSource.STATIC,
    5: ConfigSource.DEFAULT,
    6: ConfigSource.LOGGER,
    7: ConfigSource.CLIENT_METRICS,
    8: ConfigSource.GROUP,
}
"""Codes of `DescribeConfigsResponse.ConfigSource`."""
_TYPES: Final[Mapping[int, ConfigType]] = dict(enumerate(ConfigType, 1))
"""Codes of `DescribeConfigsResponse.ConfigType`."""


@frozen
class ConfigSynonym:
    """A value from which a config can be inherited, possibly under another name."""

    name: str
    value: str | None
    source: ConfigSource


@frozen
class ConfigValue:
    """The effective value of one config, with its source and attributes."""

    name: str
    value: str | None
    """The value, or None if it is sensitive or unset."""
    source: ConfigSource
    is_sensitive: bool
    is_read_only: bool
    type: ConfigType | None = None
    """The data type, or None before Kafka 2.6, which does not report it."""
    documentation: str | None = None
    synonyms: tuple[ConfigSynonym, ...] = ()
    """The values that are set, in order of precedence. They are requested together with the documentation."""


_UNIT_VARIANTS: Final = (
    ("log.retention.ms", "log.retention.minutes", "log.retention.hours"),
    ("log.roll.ms", "log.roll.hours"),
    ("log.roll.jitter.ms", "log.roll.jitter.hours"),
)
"""The broker configs that set the same thing in different units, in order of precedence."""


def effective_variant(value: ConfigValue, configs: Mapping[str, ConfigValue]) -> ConfigValue:
    """Return the config that is in effect instead of `value`, or `value` itself if no other one is.

    Synonyms do not show this: a broker lists none for a config that is not set, and never those that override it.
    """
    names = next((names for names in _UNIT_VARIANTS if value.name in names), ())
    variants = (configs[name] for name in names if name in configs)
    return next((variant for variant in variants if variant.value is not None), value)


def decode_config_source(code: int) -> ConfigSource:
    """Return the config source for a code in a response, or UNKNOWN."""
    return _SOURCES.get(code, ConfigSource.UNKNOWN)


def decode_config_type(code: int) -> ConfigType | None:
    """Return the data type for a code in a response, or None if it is unknown."""
    return _TYPES.get(code)


def config_values(entries: Iterable[Any]) -> dict[str, ConfigValue]:
    """Convert one resource's DescribeConfigs entries to config values by key."""
    return {
        entry.name: ConfigValue(
            name=entry.name,
            value=entry.value,
            source=decode_config_source(entry.config_source),
            is_sensitive=entry.is_sensitive,
            is_read_only=entry.read_only,
            type=decode_config_type(getattr(entry, "config_type", 0)),
            documentation=getattr(entry, "documentation", None),
            synonyms=tuple(
                ConfigSynonym(synonym.name, synonym.value, decode_config_source(synonym.source))
                for synonym in getattr(entry, "synonyms", ())
            ),
        )
        for entry in entries
    }
