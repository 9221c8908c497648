"""Asks on a terminal, and otherwise warns, before `ktui produce` writes records that are probably a mistake."""

from __future__ import annotations

import shlex
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import dataclass, field

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.writing._first_record import (
    TopicSchemas,
    describe_unencoded,
    is_split_json,
    is_unfinished_json,
)
from ktui.adapters.records.writing.lines import LineParser, TextLineParser
from ktui.adapters.records.writing.new_records import NewRecord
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
        if self.lines.separator is not None and is_split_json(record, self.lines.separator):
            yield (
                f"--key-separator cuts the JSON in line {record.number} in two. Put a key before the JSON, "
                "or use --key instead."
            )
        elif not self.is_single_record and is_unfinished_json(record.value or b""):
            yield (
                "The input looks like indented JSON, but each line becomes a separate record. Use --single-record "
                "for one document, or pipe several through `jq -c`."
            )
