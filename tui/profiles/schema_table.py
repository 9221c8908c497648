"""Parses a profile's `schemas` and `key_schemas` tables, which assign local schema files to topics."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.schema_file import SchemaFile
from ktui.tui.profiles.table import ConfigTable
from ktui.tui.profiles.topic_patterns import parse_topic_patterns

_MESSAGE_SEPARATOR: Final = "#"
"""The separator between a file name and the name of a Protobuf message."""


def parse_schema_files(profile: ConfigTable) -> tuple[SchemaFile, ...]:
    """Return the schema files that a profile assigns to topic patterns, such as `order.avsc` or `shop.proto#Order`.

    The files themselves are read only when they are needed. Raises ConfigError if an entry is invalid.
    """
    return (
        *_parse_table(profile, "schemas", RecordPart.VALUE),
        *_parse_table(profile, "key_schemas", RecordPart.KEY),
    )


def _parse_table(profile: ConfigTable, name: str, part: RecordPart) -> Iterator[SchemaFile]:
    """Yield a `SchemaFile` for each topic pattern in one schema table."""
    table = profile.get_table(name)
    for topics in table.values if table is not None else ():
        assert table is not None
        path, _, message = str(table.get_string(topics)).partition(_MESSAGE_SEPARATOR)
        if not path.strip():
            raise table.error(topics, "the file name is missing")
        resolved_path = str(table.resolve_path(path.strip()))
        for topic in parse_topic_patterns(table, topics, topics):
            yield SchemaFile(topic, resolved_path, message.strip() or None, part)
