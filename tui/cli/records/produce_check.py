"""Finds the input lines that `ktui produce` would turn into malformed records, and asks about harms."""

import json
import shlex
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from ktui.adapters.changes.change import Confirmation
from ktui.adapters.changes.harms import Harm, HarmKind
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.parsing.json_fields import try_parse_json
from ktui.adapters.records.writing.lines import LineParser, TextLineParser
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords, line_prefix
from ktui.adapters.schemas.plain_records import (
    TopicSchemas,
    describe_unencoded,
)
from ktui.tui.cli.changes.run_change import harm_line
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.records.terminal_input import TerminalInput
from ktui.tui.text.sanitise import safe

type CheckedItem = NewRecords | tuple[Harm, ...]


@dataclass
class ProduceCheck:
    """A check of the input, which puts each harm before the record that causes it."""

    topic: str
    schemas: TopicSchemas
    lines: LineParser
    is_single_record: bool = False
    _is_watching: bool = True
    """False once no further record can be a mistake."""
    _is_first: bool = True
    """Whether the input is still at its start. Indented JSON further down is part of a log, and not a mistake."""
    _held: NewRecord | None = None
    """A line of unfinished JSON. Only the next line shows whether it is a fragment or just an invalid record."""
    _reported: set[str] = field(default_factory=set)

    def inspect(self, records: NewRecords) -> Iterator[CheckedItem]:
        """Yield the records that are ready to be written, and the harms between them."""
        if not self._is_watching:
            yield records
            return
        start = 0
        for index, record in enumerate(records):
            if self._concerns(record):
                if start < index:
                    yield records[start:index]
                yield from self._inspect_one(record)
                start = index + 1
        if start < len(records):
            yield records[start:]

    def _concerns(self, record: NewRecord) -> bool:
        """Return whether a record needs `_inspect_one`, which would slow down the copy of a topic with a schema."""
        if self._is_first or self._held is not None:
            return True
        return self._is_watching and bool(self.schemas.unencoded(record))

    def _inspect_one(self, record: NewRecord) -> Iterator[CheckedItem]:
        yield from self.release(record)
        if self._is_first and self._splits_lines and _is_unfinished_json(record.value or b""):
            self._held = record
        else:
            yield from self._checked(record, is_fragment=False)

    def release(self, following: NewRecord | None = None) -> Iterator[CheckedItem]:
        """Yield the record that was held back, if any, given the next one or the end of the input."""
        held = self._held
        self._held = None
        if held is not None:
            yield from self._checked(
                held, is_fragment=following is not None and self._continues(held, following)
            )

    def schema_warning(self, parts: Iterable[RecordPart]) -> str:
        """Return the warning for unencoded keys or values, with the option that encodes them."""
        option = f"--schema-registry {shlex.quote(self.schemas.url)}"
        return f"{describe_unencoded(self.topic, parts)} To encode the records, add {option}"

    @property
    def _splits_lines(self) -> bool:
        return isinstance(self.lines, TextLineParser) and not self.is_single_record

    @property
    def _separator(self) -> bytes | None:
        return self.lines.separator if isinstance(self.lines, TextLineParser) else None

    def _continues(self, held: NewRecord, following: NewRecord) -> bool:
        start = b"" if self._separator is None else (following.key or b"") + self._separator
        text = (held.value or b"") + b"\n" + start + (following.value or b"")
        return _is_unfinished_json(text) or isinstance(try_parse_json(text), dict | list)

    def _checked(self, record: NewRecord, *, is_fragment: bool) -> Iterator[CheckedItem]:
        harms = tuple(
            Harm(HarmKind.WRITE_MALFORMED_RECORDS, f"{line_prefix(record.number)}{message}", mistake)
            for mistake, message in self._mistakes(record, is_fragment=is_fragment)
            if mistake not in self._reported
        )
        self._reported.update(harm.resource for harm in harms)
        self._is_first &= not record.value
        self._is_watching = self._is_first or (bool(self.schemas.parts) and "schema" not in self._reported)
        if harms:
            yield harms
        yield NewRecords.of([record])

    def _mistakes(self, record: NewRecord, *, is_fragment: bool) -> Iterator[tuple[str, str]]:
        """Yield the name and the description of each mistake."""
        if parts := self.schemas.unencoded(record):
            yield "schema", self.schema_warning(parts)
        separator = self._separator if self._is_first else None
        if separator is not None and _is_split_json(record, separator):
            yield (
                "separator",
                "--key-separator cuts the JSON in two. Put a key before the JSON, or use --key instead.",
            )
        elif separator is not None and _is_split_json_key(record, separator):
            yield (
                "separator",
                (
                    "--key-separator cuts the JSON key in two. Use a separator that no key contains, such as a tab."
                ),
            )
        elif is_fragment:
            yield (
                "indentation",
                (
                    "The input looks like indented JSON, but each line becomes a separate record. Use --single-record "
                    "for one document, or pipe several through `jq -c`."
                ),
            )


async def ask_about_harms(
    confirmed: str | None, terminal: TerminalInput | None, harms: Sequence[Harm], confirmation: Confirmation
) -> str | None:
    """Print the harms, and return the text of `--confirm`, or else what the user types on the terminal."""
    lines = [harm_line(harm) for harm in harms]
    if confirmed is not None or terminal is None:
        for line in lines:
            print_error(line)
        return confirmed
    return await terminal.ask("\n".join((*lines, f"Type {safe(confirmation.expected)} to continue:")))


def _is_unfinished_json(data: bytes) -> bool:
    """Return whether the data is the start of a JSON object or array, and is valid as far as it goes."""
    if data.lstrip()[:1] not in (b"{", b"["):
        return False
    try:
        json.loads(data.decode("utf-8", "replace"))
    except json.JSONDecodeError as error:
        return error.doc[error.pos :].strip() in ("", ",") and error.msg != "Extra data"
    except ValueError, RecursionError:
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
    except ValueError, RecursionError:
        return False
    return end > len(key)
