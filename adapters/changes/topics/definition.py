"""Saves a topic's definition before the topic is deleted, so that it can be recreated without its records."""

import contextlib
import json
import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import field
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from ktui.adapters.changes.audit import sync_directory
from ktui.adapters.changes.config_units import Meant
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.errors import ConfigError, GuardError
from ktui.adapters.common.json_file import read_json
from ktui.adapters.common.state_directory import (
    make_private_directory,
)
from ktui.frozen import frozen

_FORMAT: Final = 1
_MAX_NAME_LENGTH: Final = 120
"""The maximum length of the topic name within a file name, which file systems limit to 255 bytes."""


@frozen
class TopicDefinition:
    """A topic's name, ID, replica assignment and config overrides."""

    name: str
    topic_id: bytes | None
    replicas: tuple[tuple[int, ...], ...]
    """The replicas of each partition, empty where they are unknown."""
    overrides: Mapping[str, str] | None = field(default=None)
    """The configs set on the topic itself, or None if they could not be read."""
    backup: Path | None = None
    """The file to which the topic is backed up before its deletion."""

    @property
    def partitions(self) -> int:
        """Return the number of partitions."""
        return len(self.replicas)

    @property
    def replication_factor(self) -> int | None:
        """Return the replication factor, or None if it is unknown or differs between partitions."""
        sizes = {len(brokers) for brokers in self.replicas}
        return sizes.pop() or None if len(sizes) == 1 else None

    def as_spec(self) -> CreateTopic:
        """Return a request to create a topic with the same name, partition count, replication factor and overrides."""
        configs = {key: Meant(value) for key, value in (self.overrides or {}).items()}
        return CreateTopic(self.name, self.partitions, self.replication_factor, configs)


def save_definition(
    definition: TopicDefinition,
    directory: Path,
    *,
    cluster_id: str | None,
    recreate: str,
    now: datetime | None = None,
) -> Path:
    """Write a topic definition to a new JSON file in `directory` and return its path.

    The directory is created with mode 0700 and the file with 0600. Raises `GuardError` if writing fails.
    """
    saved_at = now or datetime.now(UTC)
    document = {
        "format": _FORMAT,
        "saved_at": saved_at.isoformat(timespec="milliseconds").replace("+00:00", "Z"),
        "cluster_id": cluster_id,
        "name": definition.name,
        "id": topic_id_text(definition.topic_id),
        "partitions": definition.partitions,
        "replication_factor": definition.replication_factor,
        "replicas": [list(brokers) for brokers in definition.replicas],
        "configs": None if definition.overrides is None else dict(definition.overrides),
        "recreate": recreate,
    }
    if definition.backup is not None:
        document["backup"] = os.fsencode(definition.backup).decode(errors="replace")
    path = directory / _file_name(definition, saved_at)
    try:
        make_private_directory(directory)
        _write_new_file(path, json.dumps(document, indent=2, ensure_ascii=False) + "\n")
    except OSError as error:
        raise GuardError(
            GuardName.SAVE,
            f"Cannot save the topic definition to {path} ({error.strerror or error}). Nothing was changed.",
        ) from error
    return path


def load_definition(path: Path) -> CreateTopic:
    """Read a saved definition as a topic to create. Raises ConfigError if the file is not a valid definition."""
    document = _read_json_object(path)
    try:
        return CreateTopic(
            str(document["name"]),
            int(document["partitions"]),
            None if document["replication_factor"] is None else int(document["replication_factor"]),
            configs={str(key): str(value) for key, value in (document["configs"] or {}).items()},
        )
    except (ValueError, KeyError, TypeError, AttributeError, OverflowError) as error:
        raise ConfigError(f"{path} is not a saved topic definition.") from error


def newest_definition(directory: Path, name: str | None, cluster_id: str | None) -> CreateTopic | None:
    """Return this cluster's most recently saved definition of the named topic (or of any topic), or None.

    Raises ConfigError if the newest file for that name is corrupt, rather than falling back to an older one.
    """
    path = next(_saved_files(directory, name, cluster_id), None)
    return None if path is None else load_definition(path)


def newest_backup(directory: Path, name: str, cluster_id: str | None) -> Path | None:
    """Return the newest existing backup from a deletion of the topic, even if a later deletion took none.

    If none exists, return the path that the last deletion recorded, or None if it took no backup.
    """
    backups: list[Path | None] = []
    with contextlib.suppress(ConfigError):  # A corrupt older definition must not hide the newer ones.
        for path in _saved_files(directory, name, cluster_id):
            backup = _read_json_object(path).get("backup")
            backups.append(Path(backup) if isinstance(backup, str) else None)
    existing = [backup for backup in backups if backup is not None and os.access(backup, os.F_OK)]
    return next(iter(existing or backups), None)


def _saved_files(directory: Path, name: str | None, cluster_id: str | None) -> Iterator[Path]:
    """Yield this cluster's definition files of the named topic (or of any topic), newest first."""
    files = sorted(directory.glob("*.json"), key=lambda path: path.stat().st_mtime_ns, reverse=True)
    for path in files:
        try:
            document = _read_json_object(path)
            is_wanted = document["cluster_id"] == cluster_id and name in (None, document["name"])
        except ConfigError, KeyError:
            if name is not None and re.match(rf"{re.escape(name)}-\d{{8}}T", path.name):
                load_definition(path)
            continue
        if is_wanted:
            yield path


def _read_json_object(path: Path) -> dict[str, Any]:
    """Read a definition file as JSON. Raises ConfigError if it is not an object."""
    document = read_json(path)
    if not isinstance(document, dict):
        raise ConfigError(f"{path} is not a saved topic definition.")
    return document


def _file_name(definition: TopicDefinition, saved_at: datetime) -> str:
    """Return the file name for a definition, made of the sanitized topic name, the time and the topic ID."""
    safe_name = re.sub(r"[^a-zA-Z0-9._-]", "_", definition.name)[:_MAX_NAME_LENGTH]
    id_part = topic_id_text(definition.topic_id) or "no-id"
    return f"{safe_name}-{saved_at.strftime('%Y%m%dT%H%M%S%fZ')}-{id_part}.json"


def _write_new_file(path: Path, text: str) -> None:
    """Create a private file with this text and sync it to disk. The file is removed if writing fails."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    try:
        with os.fdopen(fd, "w", encoding="utf-8") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
    except OSError:
        with contextlib.suppress(OSError):
            path.unlink()
        raise
    sync_directory(path.parent)
