"""The tables `schemas` and `key_schemas` of a profile: files with the schemas of topics."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.schema_file import SchemaFile
from ktui.tui.profiles.topic_patterns import patterns_in
from ktui.tui.profiles.values import Table

_MESSAGE: Final = "#"
"""Stands before the name of a message of Protobuf."""


def schema_files(profile: Table) -> tuple[SchemaFile, ...]:
    """By pattern of a topic: `order.avsc`, `shop.proto#Order`. ConfigError. They are read when they are needed."""
    return (
        *_files(profile, "schemas", RecordPart.VALUE),
        *_files(profile, "key_schemas", RecordPart.KEY),
    )


def _files(profile: Table, name: str, part: RecordPart) -> Iterator[SchemaFile]:
    table = profile.table_of(name)
    for topics in table.values if table is not None else ():
        assert table is not None
        path, _, message = str(table.text_of(topics)).partition(_MESSAGE)
        if not path.strip():
            raise table.bad(topics, "the file name is missing")
        place = str(table.place_of(path.strip()))
        for topic in patterns_in(table, topics, topics):
            yield SchemaFile(topic, place, message.strip() or None, part)
