"""Reads and writes JSON files in the kafka-reassign-partitions format.

The format is defined by `ReassignPartitionsCommand.parsePartitionReassignmentData`. `log_dirs` is not read,
because ktui only moves replicas between brokers. Newer Kafka tools include it in every rollback file that they
save.
"""

import json
import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.json_file import parse_json_document, read_json
from ktui.adapters.common.text_files import read_text
from ktui.adapters.partitions.model import Replicas

_MAX_DIGITS: Final = 40
_ANY: Final = "any"
_PROPOSED: Final = "Proposed partition reassignment configuration"
_ROLLBACK: Final = re.compile(r"Current partition replica assignment(.*?)^Save this to use as ", re.M | re.S)
"""Matches the JSON in the output of `--execute`."""


def format_reassignment_file(
    assignments: Mapping[TopicPartition, Replicas],
    log_dirs: Mapping[TopicPartition, Mapping[int, str]] | None = None,
) -> str:
    """Return the text of a reassignment file, with one partition per line. `log_dirs` names directories by broker."""
    rows = (
        json.dumps(
            {
                "topic": topic,
                "partition": index,
                "replicas": replicas,
                "log_dirs": [
                    (log_dirs or {}).get((topic, index), {}).get(broker, _ANY) for broker in replicas
                ],
            }
        )
        for (topic, index), replicas in assignments.items()
    )
    return '{"version": 1, "partitions": [\n' + ",\n".join(rows) + "\n]}\n"


def read_reassignment_file(
    path: Path, notify: Callable[[str], object] = lambda _: None
) -> dict[TopicPartition, Replicas]:
    """Return the target replicas of each partition in the file. Raises ConfigError if the file is invalid.

    `notify` receives a warning if part of the file is ignored.
    """
    document = _read_document(path, notify)
    rows = document.get("partitions") if isinstance(document, dict) else None
    if not isinstance(document, dict) or not isinstance(rows, list):
        raise ConfigError(f'{path} is not a reassignment file: it has no "partitions" list.')
    if document.get("version") == "1":
        raise ConfigError(f'{path}: "version" must be a number. Write 1 without quotes.')
    if document.get("version", 1) != 1:
        raise ConfigError(
            f"{path} has format version {document['version']!r}, but only version 1 is supported."
        )
    moves: dict[TopicPartition, Replicas] = {}
    for number, row in enumerate(rows, 1):
        try:
            key, replicas = _parse_entry(row)
        except ValueError as error:
            raise ConfigError(f'{path}: entry {number} in "partitions": {error}.') from None
        if key in moves:
            raise ConfigError(f"{path} lists {key[0]}-{key[1]} twice.")
        moves[key] = replicas
    if any(directory != _ANY for row in rows for directory in row.get("log_dirs") or ()):
        notify("log_dirs in the file is ignored: the brokers choose the log directories")
    return moves


def read_log_dirs(path: Path) -> dict[tuple[int, str], dict[str, list[int]]]:
    """Return the partitions, by topic, that a valid reassignment file places in each broker's named directories."""
    placed: dict[tuple[int, str], dict[str, list[int]]] = {}
    for row in _read_document(path, lambda _: None)["partitions"]:
        (topic, index), replicas = _parse_entry(row)
        for broker, directory in zip(replicas, row.get("log_dirs") or (), strict=False):
            if directory != _ANY:
                placed.setdefault((broker, str(directory)), {}).setdefault(topic, []).append(index)
    return placed


def _read_document(path: Path, notify: Callable[[str], object]) -> Any:
    """Parse the file, or the rollback in the saved output of `--execute`. Raises ConfigError."""
    try:
        return read_json(path)
    except ConfigError:
        text = read_text(path)
        if _PROPOSED in text:
            raise ConfigError(
                f"{path} contains the full output of kafka-reassign-partitions --generate. Keep only the JSON "
                f'below "{_PROPOSED}".'
            ) from None
        if len(rollbacks := list(_ROLLBACK.finditer(text))) > 1:
            raise ConfigError(
                f"{path} contains the output of several reassignments. Keep only one."
            ) from None
        if not rollbacks:
            raise
    notify(
        f"{path} is the output of kafka-reassign-partitions --execute, so this rolls back that reassignment"
    )
    lines_before = "\n" * text.count("\n", 0, rollbacks[0].start())
    return parse_json_document(lines_before + rollbacks[0][1], path)


def _parse_entry(row: object) -> tuple[TopicPartition, Replicas]:
    """Return the partition and replicas of one JSON entry. Raises ValueError if the entry is invalid."""
    if not isinstance(row, dict):
        raise ValueError("expected an object with topic, partition and replicas")
    topic = row.get("topic")
    brokers = row.get("replicas")
    if not isinstance(topic, str) or not topic:
        raise ValueError("topic is missing or is not a string")
    partition = _parse_whole_number(row.get("partition"), "partition")
    if not isinstance(brokers, list):
        raise ValueError("replicas must be a list of broker IDs, e.g. [1, 2]")
    replicas = tuple(_parse_whole_number(broker, "broker ID") for broker in brokers)
    directories = row.get("log_dirs")
    if directories is not None and (not isinstance(directories, list) or len(directories) != len(replicas)):
        raise ValueError("log_dirs must be a list of the same length as replicas")
    return (topic, partition), replicas


def _parse_whole_number(value: object, label: str) -> int:
    """Return a JSON number or digit string as a non-negative integer. Raises ValueError otherwise."""
    if isinstance(value, str) and value.isascii() and value.isdigit():
        if len(value) > _MAX_DIGITS:
            raise ValueError(f"the {label} has too many digits")
        return int(value)
    if isinstance(value, bool) or not isinstance(value, int) or value < 0:
        raise ValueError(f"{value!r} is not a valid {label}" if value is not None else f"{label} is missing")
    return value
