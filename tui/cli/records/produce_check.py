"""Asks on a terminal, and otherwise warns, before `ktui produce` writes records that are probably a mistake."""

from __future__ import annotations

import json
import shlex
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import dataclass, field

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.parsing.json_fields import try_parse_json
from ktui.adapters.records.writing.lines import LineParser, TextLineParser
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.schemas.plain_records import (
    TopicSchemas,
    describe_unencoded,
)
from ktui.tui.cli.exits import print_note
from ktui.tui.text.sanitise import safe


@dataclass
class ProduceCheck:
    """A check of the input, up to its first record with a value."""

    topic: str
    schemas: TopicSchemas
    lines: LineParser
    is_single_record: bool = False
    confirm: Callable[[str], Awaitable[bool]] | None = None
    is_done: bool = False
    _reported: set[str] = field(default_factory=set)

    async def inspect(self, record: NewRecord) -> None:
        """Report what looks wrong with a record. Raises ConfigError if the user declines to write it."""
        self.is_done = bool(record.value)
        warnings = [warning for warning in self._warnings(record) if warning not in self._reported]
        self._reported.update(warnings)
        if self.confirm is None:
            for warning in warnings:
                print_note(warning)
        elif warnings and not await self.confirm("\n".join((*map(safe, warnings), "Write anyway?"))):
            raise ConfigError(f"Cancelled. Nothing was written from line {record.number} on.")

    def schema_warning(self, parts: Iterable[RecordPart]) -> str:
        """Return the warning for unencoded keys or values, with the option that encodes them."""
        option = f"--schema-registry {shlex.quote(self.schemas.url)}"
        return f"{describe_unencoded(self.topic, parts)} To encode the records, add {option}"

    def _warnings(self, record: NewRecord) -> Iterator[str]:
        if parts := self.schemas.unencoded(record):
            yield self.schema_warning(parts)
        if not isinstance(self.lines, TextLineParser):
            return
        if self.lines.separator is not None and _is_split_json(record, self.lines.separator):
            yield (
                f"--key-separator cuts the JSON in line {record.number} in two. Put a key before the JSON, "
                "or use --key instead."
            )
        elif self.lines.separator is not None and _is_split_json_key(record, self.lines.separator):
            yield (
                f"--key-separator cuts the JSON key in line {record.number} in two. Use a separator that the keys "
                "do not contain, such as a tab."
            )
        elif not self.is_single_record and _is_unfinished_json(record.value or b""):
            yield (
                "The input looks like indented JSON, but each line becomes a separate record. Use --single-record "
                "for one document, or pipe several through `jq -c`."
            )


def _is_unfinished_json(data: bytes) -> bool:
    """Return whether the data is the start of a JSON object or array, and is valid as far as it goes."""
    if data.lstrip()[:1] not in (b"{", b"["):
        return False
    try:
        json.loads(data.decode("utf-8", "replace"))
    except json.JSONDecodeError as error:
        return error.doc[error.pos :].strip() in ("", ",") and error.msg != "Extra data"
    except (ValueError, RecursionError):
        pass
    return False


def _is_split_json(record: NewRecord, separator: bytes) -> bool:
    """Return whether the key and the value are the two halves of one JSON object or array."""
    line = (record.key or b"") + separator + (record.value or b"")
    is_json = isinstance(try_parse_json(line), dict | list) or _is_unfinished_json(line)
    return is_json and bool(record.key and record.value)


def _is_split_json_key(record: NewRecord, separator: bytes) -> bool:
    """Return whether the line starts with a JSON object or array that continues past the first separator."""
    key = (record.key or b"").lstrip()
    if key[:1] not in (b"{", b"["):
        return False
    try:
        # In Latin-1, positions in the text are positions in the bytes.
        _, end = json.JSONDecoder().raw_decode((key + separator + (record.value or b"")).decode("latin-1"))
    except (ValueError, RecursionError):
        return False
    return end > len(key)
