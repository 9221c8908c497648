"""The user's choice of how to interpret keys and values: a format, or a decoder command."""

from collections.abc import Sequence
from enum import StrEnum
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.topic_patterns import matches
from ktui.frozen import frozen


class DataFormat(StrEnum):
    """The format of keys or values, for display and for filters."""

    AUTO = "auto"
    """Detected from the bytes."""
    TEXT = "text"
    """The bytes as they are, unless a schema or a decoder command applies."""
    HEX = "hex"
    INT32 = "int32"
    INT64 = "int64"
    FLOAT32 = "float32"
    FLOAT64 = "float64"
    UUID = "uuid"
    JSON = "json"
    """JSON, with or without Kafka Connect's schema envelope."""
    WINDOWED = "windowed"
    MSGPACK = "msgpack"
    GZIP = "gzip"
    ZSTD = "zstd"

    @property
    def is_explicit(self) -> bool:
        """Return whether the format overrides schemas and decoder commands."""
        return self not in (DataFormat.AUTO, DataFormat.TEXT)


@frozen
class RecordFormats:
    """The formats of a tail's keys and values."""

    key: DataFormat = DataFormat.TEXT
    value: DataFormat = DataFormat.TEXT

    def of(self, part: RecordPart) -> DataFormat:
        return self.key if part is RecordPart.KEY else self.value

    @property
    def detects_headers(self) -> bool:
        """Return whether binary headers are read as numbers and UUIDs."""
        return self.key is DataFormat.AUTO or self.value is not DataFormat.TEXT


TEXT_FORMATS: Final = RecordFormats()
AUTO_FORMATS: Final = RecordFormats(DataFormat.AUTO, DataFormat.AUTO)


@frozen
class DecoderCommand:
    """A program that decodes the keys or values of the topics that match `topic`, a pattern with * and ?."""

    topic: str
    argv: tuple[str, ...]
    part: RecordPart = RecordPart.VALUE
    directory: str | None = None
    """The working directory, against which relative paths in `argv` resolve."""


def find_decoder_command(
    commands: Sequence[DecoderCommand], topic: str, part: RecordPart
) -> DecoderCommand | None:
    """Return the command for a topic's keys or values, or None. An exact name wins over the first pattern."""
    found = [command for command in commands if command.part is part and matches(command.topic, topic)]
    return min(found, key=lambda command: command.topic != topic, default=None)
