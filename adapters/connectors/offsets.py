"""Connector offsets: consumer group offsets for a sink, and connector-defined positions for a source."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.tunnels.redaction import redact_url_credentials
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.json_file import read_json
from ktui.adapters.connectors.secrets import mask_credentials
from ktui.frozen import frozen

_TOPIC = "kafka_topic"
_PARTITION = "kafka_partition"
_OFFSET = "kafka_offset"
_MASKED_CREDENTIALS: Final = "://***@"
_OFFSET_PATTERN: Final = re.compile(r"\s*(.+?)\s*:\s*(\d+)\s*=\s*(\d+)\s*")

type NormalizedFields = frozenset[tuple[str, str]]


@frozen
class SourceOffset:
    """A connector's offset for one source or sink partition, both as JSON. An offset of None resets the partition."""

    partition: Mapping[str, Any]
    offset: Mapping[str, Any] | None

    @property
    def partition_text(self) -> str:
        """Return the partition for display, such as `orders:3` for a sink, with credentials masked."""
        if self.partition.keys() == {_TOPIC, _PARTITION}:
            return f"{self.partition[_TOPIC]}:{self.partition[_PARTITION]}"
        return mask_credentials(_format_fields(self.partition))

    @property
    def offset_text(self) -> str:
        """Return the offset for display, with credentials masked."""
        if self.offset is not None and self.offset.keys() == {_OFFSET}:
            return str(self.offset[_OFFSET])
        return "none" if self.offset is None else mask_credentials(_format_fields(self.offset))

    @property
    def partition_key(self) -> NormalizedFields:
        """Return a hashable key that identifies the partition regardless of field order."""
        return _normalize_fields(self.partition)

    def is_at(self, other: SourceOffset | None) -> bool:
        """Return whether both offsets resume from the same position. An `other` of None means that there is no
        offset.
        """
        if self.offset is None or other is None or other.offset is None:
            return self.offset is None and (other is None or other.offset is None)
        return _normalize_fields(self.offset) == _normalize_fields(other.offset)

    @property
    def document(self) -> dict[str, Any]:
        """Return the JSON object that the Connect REST API uses for this offset."""
        return {"partition": self.partition, "offset": self.offset}


def offsets_from_json(document: Any) -> tuple[SourceOffset, ...]:
    """Parse the REST API's offsets document. Raises LookupError, TypeError or a similar error if it is malformed."""
    return tuple(_create_offset(entry["partition"], entry["offset"]) for entry in document["offsets"])


def read_offsets(path: str | Path) -> tuple[SourceOffset, ...]:
    """Read offsets from a file written by `ktui connector offsets --json`. Raises ConfigError if it is invalid."""
    document = read_json(path)
    try:
        found = offsets_from_json(document)
    except LookupError, TypeError, AttributeError:
        found = ()
    if not found:
        raise ConfigError(
            f'{path} contains no offsets. Expected {{"offsets": [{{"partition": {{…}}, "offset": {{…}}}}]}}.'
        )
    for number, entry in enumerate(found, 1):
        if (name := _invalid_sink_field(entry)) is not None:
            kind = "a topic name" if name == _TOPIC else "a whole number"
            raise ConfigError(f'{path}: entry {number} in "offsets": {name} must be {kind}.')
    if _MASKED_CREDENTIALS in json.dumps(document):
        raise ConfigError(
            f"{path} contains ***, a placeholder for hidden credentials. Replace it with the real value."
        )
    return found


def _invalid_sink_field(entry: SourceOffset) -> str | None:
    """Return the name of a field in a sink's offset that is missing or invalid. A source defines its own fields."""
    if entry.partition.keys().isdisjoint((_TOPIC, _PARTITION)) or not entry.partition.keys() <= {
        _TOPIC,
        _PARTITION,
    }:
        return None
    topic = entry.partition.get(_TOPIC)
    if not isinstance(topic, str) or topic_name_error(topic):
        return _TOPIC
    if not str(entry.partition.get(_PARTITION)).isdecimal():
        return _PARTITION
    return None if entry.offset is None or str(entry.offset.get(_OFFSET)).isdecimal() else _OFFSET


def masked_offsets_document(offsets: Iterable[SourceOffset]) -> dict[str, Any]:
    """Return the offsets as a REST API document with credentials masked, for display."""
    found: dict[str, Any] = json.loads(
        redact_url_credentials(json.dumps({"offsets": [entry.document for entry in offsets]}))
    )
    return found


def parse_offsets(typed: Iterable[str]) -> Sequence[SourceOffset]:
    """Parse `TOPIC:PARTITION=OFFSET` arguments, which give the next offsets that a sink reads.

    Raises ConfigError if an argument is invalid or a partition is repeated.
    """
    found: dict[NormalizedFields, SourceOffset] = {}
    for text in typed:
        match = _OFFSET_PATTERN.fullmatch(text)
        if match is None:
            raise ConfigError(f"{text!r} is not a valid offset. Expected TOPIC:PARTITION=OFFSET.")
        partition = {_TOPIC: match[1], _PARTITION: int(match[2])}
        offset = SourceOffset(partition, {_OFFSET: int(match[3])})
        if offset.partition_key in found:
            raise ConfigError(f"{offset.partition_text} has two offsets. Pass only one --offset for it.")
        found[offset.partition_key] = offset
    return tuple(found.values())


def merge_offsets(offsets: Iterable[SourceOffset], typed: Iterable[SourceOffset]) -> tuple[SourceOffset, ...]:
    """Merge offsets from a file with typed ones, which take priority. Workers also use the last entry per partition."""
    return tuple({entry.partition_key: entry for entry in (*offsets, *typed)}.values())


def _create_offset(partition: Mapping[str, Any], offset: Mapping[str, Any] | None) -> SourceOffset:
    """Create an offset from copies of the JSON mappings, which fails if either is not a mapping."""
    return SourceOffset(dict(partition.items()), None if offset is None else dict(offset.items()))


def _normalize_fields(value: Mapping[str, Any]) -> NormalizedFields:
    """Return a JSON object's fields as a comparable set in which `"7"` equals 7, as it does for workers."""
    return frozenset((name, json.dumps(part, sort_keys=True).strip('"')) for name, part in value.items())


def _format_fields(value: Mapping[str, Any]) -> str:
    """Format a connector-defined partition or offset as `name=value` pairs, such as `file=orders.csv`."""
    return "  ".join(f"{name}={part}" for name, part in value.items())
