"""The changes that create and delete a topic, and the parsing and validation that need no cluster."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import field
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.config_units import Meant
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import java_trim
from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.parsing.fields import FieldTimeContext
from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.topics.backups.backup import BackupOptions

MAX_INT32: Final = 2**31 - 1
MAX_INT16: Final = 2**15 - 1
_UNITS_MS: Final = {"ms": 1, "seconds": 1_000, "minutes": 60_000, "hours": 3_600_000}
_BYTE_CONFIG_SUFFIXES: Final = (".bytes", ".bytes.per.second", ".throttled.rate")


@frozen
class CreateTopic(Change):
    """A request to create a topic. A number that is None is left to the cluster's default."""

    name: str
    partitions: int | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = field(default_factory=dict)
    assignment: tuple[tuple[int, ...], ...] | None = None
    """The brokers of each partition, preferred leader first. It cannot be combined with the two numbers."""


@frozen
class DeleteTopic(Change):
    """A request to delete a topic, by ID if the cluster has IDs, so that a new topic with the same name is spared."""

    name: str
    topic_id: bytes | None = None
    ignores_tiered_storage: bool = False
    """Whether the topic may be the index of tiered storage."""
    backup_directory: Path | None = None
    """The directory into which the topic is backed up first, or None for no backup."""
    backup: BackupOptions | None = None
    """That backup's file and limits. Set during planning."""
    assumes_compaction: bool = False
    """Whether the backup counts as complete even if the cleanup policy does not explain offsets without records."""
    ignores_dispute: bool = False
    """Whether the topic may be deleted although the brokers disagree about it."""
    skips_prompt: bool = field(default=False, compare=False)
    """Whether nobody will review the plan, so that it need not wait for every replica's broker."""


def validate_create_topic(spec: CreateTopic) -> None:
    """Raise ConfigError for the first invalid value in a request to create a topic."""
    for message in create_topic_errors(spec).values():
        raise ConfigError(message)


def create_topic_errors(spec: CreateTopic) -> dict[str, str]:
    """Return the errors, by field name, that make this topic invalid on any cluster."""
    errors = {
        "name": topic_name_error(spec.name),
        "partitions": _range_error("number of partitions", spec.partitions, MAX_INT32),
        "replication_factor": _range_error("replication factor", spec.replication_factor, MAX_INT16),
        "assignment": _assignment_error(spec),
        "configs": _config_error(spec),
    }
    return {name: message for name, message in errors.items() if message is not None}


def _range_error(label: str, number: int | None, maximum: int) -> str | None:
    """Return an error message if the number is set and not between 1 and the maximum, or else None."""
    return (
        None
        if number is None or 1 <= number <= maximum
        else f"The {label} must be between 1 and {maximum:,}, not {number:,}."
    )


def _config_error(spec: CreateTopic) -> str | None:
    """Return an error message for the first config that has no name or is not valid UTF-8, or else None."""
    for name, value in spec.configs.items():
        if not name:
            return "The config name is missing. Use NAME=VALUE."
        try:
            f"{name}{value}".encode()
        except UnicodeEncodeError:
            return f"Config {name!a} contains bytes that are not valid UTF-8."
    return None


def _assignment_error(spec: CreateTopic) -> str | None:
    """Return an error message if the replica assignment is invalid or conflicts with other fields, or else None."""
    if spec.assignment is None:
        return None
    if spec.partitions is not None or spec.replication_factor is not None:
        return "A replica assignment cannot be combined with a partition count or a replication factor."
    if not spec.assignment or not all(spec.assignment):
        return "A replica assignment must list at least one partition, and at least one broker per partition."
    for index, brokers in enumerate(spec.assignment):
        if len(set(brokers)) != len(brokers):
            return f"The replica assignment lists a broker twice for partition {index}."
        if any(not 0 <= broker <= MAX_INT32 for broker in brokers):
            return f"The replica assignment for partition {index} contains an invalid broker ID."
        if len(brokers) != len(spec.assignment[0]):
            return (
                f"All partitions must have the same number of replicas, but partition {index} has "
                f"{len(brokers)} and partition 0 has {len(spec.assignment[0])}."
            )
    return None


def parse_assignment(text: str) -> tuple[tuple[int, ...], ...]:
    """Parse a replica assignment in the kafka-topics format, such as `1:2,2:3`. Raises ConfigError if it is invalid.

    Commas separate partitions, and colons separate brokers.
    """
    try:
        return tuple(tuple(_parse_broker_id(part) for part in row.split(":")) for row in text.split(","))
    except ValueError as error:
        raise ConfigError(
            f"Invalid replica assignment {text!r}: {error}. Separate brokers with colons and partitions with "
            "commas, e.g. 1:2,2:3."
        ) from None


def parse_assignment_field(text: str, now: FieldTimeContext) -> tuple[tuple[int, ...], ...]:
    """Parse a replica assignment from an input field. Raises ValueError if it is invalid."""
    del now
    try:
        return parse_assignment(text)
    except ConfigError as error:
        raise ValueError(str(error)) from None


def _parse_broker_id(text: str) -> int:
    stripped = text.strip()
    if not (stripped.isascii() and stripped.isdigit()):
        raise ValueError(f"{stripped!r} is not a broker ID" if stripped else "a broker ID is missing")
    return int(stripped)


def format_assignment(assignment: Iterable[Iterable[int]]) -> str:
    """Format a replica assignment in the kafka-topics format, such as `1:2,2:3`."""
    return ",".join(":".join(str(broker) for broker in brokers) for brokers in assignment)


def parse_configs(pairs: Iterable[str]) -> dict[str, str]:
    """Parse `name=value` pairs, converting durations and sizes. Raises ConfigError for an invalid or repeated pair."""
    configs: dict[str, str] = {}
    for pair in pairs:
        name, equals, value = pair.partition("=")
        name = name.strip()
        if not equals or not name:
            raise ConfigError(f"Invalid config {pair!r}: expected NAME=VALUE.")
        if name in configs:
            raise ConfigError(f"Config {name} is specified twice.")
        # A Unicode space around a value is left over from a web page, but it can be part of a password.
        configs[name] = (
            java_trim(value) if name.endswith("password") else to_broker_value(name, value.strip())
        )
        if name.endswith(".ms") and re.fullmatch(r"\d[\d.,]* ?[A-Za-z]+", configs[name]):
            try:
                parse_duration_ms(configs[name])
            except ValueError as error:
                raise ConfigError(f"Invalid config {name}={configs[name]}: {error}.") from None
    return configs


def to_broker_value(name: str, text: str) -> str:
    """Convert a duration (`14d`) or size (`1 GiB`) to the plain number that brokers expect for this config.

    Other text is returned unchanged, as is a duration that is not a whole number of the config's unit. The
    broker rejects it if it is invalid.
    """
    if name.removeprefix("log.").startswith("retention.") and text.lower() == "forever":
        return "-1"
    if not any(map(str.isalpha, text)):
        return text
    unit_ms = _UNITS_MS.get(name.rpartition(".")[2])
    try:
        if unit_ms is None:
            return Meant(parse_size_bytes(text)) if name.endswith(_BYTE_CONFIG_SUFFIXES) else text
        count, rest = divmod(parse_duration_ms(text), unit_ms)
    except ValueError:
        return text
    return text if rest else Meant(count)
