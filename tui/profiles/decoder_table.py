"""Parses a profile's `decoders` and `key_decoders` tables, which assign decoder commands to topics."""

import os
import shlex
from collections.abc import Iterator

from ktui.adapters.common.data_formats import DecoderCommand
from ktui.adapters.common.decoded_text import RecordPart
from ktui.tui.profiles.table import ConfigTable
from ktui.tui.profiles.topic_patterns import parse_topic_patterns


def parse_decoder_commands(profile: ConfigTable) -> tuple[DecoderCommand, ...]:
    """Return the commands that a profile assigns to topic patterns. Raises ConfigError if an entry is invalid."""
    return (
        *_parse_table(profile.get_table("decoders"), RecordPart.VALUE),
        *_parse_table(profile.get_table("key_decoders"), RecordPart.KEY),
    )


def _parse_table(table: ConfigTable | None, part: RecordPart) -> Iterator[DecoderCommand]:
    """Yield a command for each topic pattern in one table."""
    if table is None:
        return
    for topics, setting in table.values.items():
        try:
            words = shlex.split(setting) if isinstance(setting, str) else table.get_strings(topics)
        except ValueError as error:
            raise table.error(topics, f"cannot split the command into words: {error}") from None
        if not words:
            raise table.error(topics, 'must be a command, such as "python3 decode.py"')
        argv = tuple(map(os.path.expanduser, words))
        for topic in parse_topic_patterns(table, topics, topics):
            yield DecoderCommand(topic, argv, part, str(table.resolve_path(".")))
