"""Parses input lines into records, from plain text or from the output of `ktui tail --json`."""

from __future__ import annotations

import base64
import binascii
import codecs
import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import field
from functools import partial
from itertools import chain, compress, repeat
from typing import TYPE_CHECKING, Any, Final, Protocol

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.exact_json import DuplicateFieldError, describe_json_error, parse_json
from ktui.adapters.records.encoding.copies import (
    decoded_section,
    digest_of,
    format_readings,
    resolve_without_schema,
)
from ktui.adapters.records.encoding.digests import has_precise_numbers, has_same_bytes
from ktui.adapters.records.encoding.edits import check_copied_numbers
from ktui.adapters.records.encoding.encoder import bytes_from_json
from ktui.adapters.records.writing.new_records import Header, NewRecord, NewRecords
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.records.encoding.topic_encoders import TopicEncoders

_TRANSLATED_KEY: Final = (
    "the key gets another schema ID, so the target's producers may put it in another partition than the one that is "
    "kept. To place it as they do, omit --keep-partition"
)
MAX_LINE_BYTES: Final = 256 << 20
"""The maximum length of an input line. No broker would accept a larger record."""
_FIELDS: Final = frozenset(
    (
        "topic",
        "partition",
        "offset",
        "timestamp",
        "timestamp_type",
        "key",
        "value",
        "headers",
        "size",
        "decoded",
        "masked",
        "truncated",
    )
)
"""The fields that `ktui tail --json` writes."""
_KCAT_FIELDS: Final = {"payload", "tstype"}
_MAX_PARTITION: Final = 2**31 - 1
_MAX_TIMESTAMP: Final = 2**63 - 1
_LABELS: Final = {part: f'"{part}"' for part in RecordPart}
_BASE64: Final = "base64"
_CONSOLE_VALUE_BYTES: Final = 64 << 10
"""The length at which older versions truncated exported values without marking them."""
_TEN_DIGITS: Final = range(10**9, 10**10)
_ARRAY_HINT: Final = "this is an array. Put each record on its own line, for example with `jq -c '.[]'`"
_MULTI_LINE_HINTS: Final = {
    b"{": "each record must be on a single line (use `jq -c`)",
    b"[": _ARRAY_HINT,
    b"[{": _ARRAY_HINT,
}
"""The hints for the first line of indented JSON."""
_KEEP_BYTES_HINT: Final = "or use --keep-bytes to write the bytes unchanged"


class InvalidLineError(ConfigError):
    """Raised for a line that is not a valid record. A line before it may be invalid too."""

    def __init__(self, number: int, reason: str) -> None:
        super().__init__(f"line {number}: {reason}")
        self.number = number


class IdTranslator(Protocol):
    """A source of the schema IDs that a copied key or value needs in its target."""

    def translate(
        self,
        document: Mapping[str, Any],
        part: RecordPart,
        data: bytes | None,
        headers: tuple[Header, ...],
        line: int,
    ) -> tuple[bytes | None, tuple[Header, ...]]: ...


@frozen
class TextLineParser:
    """A parser that turns each line of text into a record value.

    If a separator is set, the text before its first occurrence is the key.
    """

    key: bytes | None = None
    separator: bytes | None = None
    headers: tuple[Header, ...] = ()
    partition: int | None = None
    keeps_bytes: bool = False
    """Whether to keep a leading byte order mark and trailing carriage returns, which are stripped by default."""
    encoders: TopicEncoders | None = None
    """The schema encoders, if any. With them, values are JSON and blank lines are skipped."""
    null: bytes | None = None
    """The marker that represents a null key or value."""

    def max_line_bytes(self, largest_record: int) -> int:
        """Return the length of the longest line that could yield a record of `largest_record` bytes."""
        if self.encoders is not None:
            return MAX_LINE_BYTES
        return largest_record + len(self.separator or b"") + len(codecs.BOM_UTF8) + len(b"\r")

    def parse_lines(self, lines: Sequence[bytes], first_number: int) -> NewRecords:
        """Return the record of each line. Blank lines are skipped where a key or JSON value is expected.

        Raises InvalidLineError if a line lacks the separator or cannot be encoded.
        """
        if not self.keeps_bytes:
            lines = _strip_file_markers(lines, first_number, _KEEP_BYTES_HINT)
            if first_number == 1 and lines and b"\r" in lines[0] and b"\n" not in lines[0]:
                raise ConfigError(
                    "the first line contains carriage returns, which some Mac spreadsheets use as line endings. "
                    f"Convert them to newlines, for example with `tr '\\r' '\\n'`, {_KEEP_BYTES_HINT}"
                )
        numbers: Sequence[int] = range(first_number, first_number + len(lines))
        if self.separator is not None or (self.encoders is not None and self.encoders.value is not None):
            lines, numbers = self._without_blank_lines(lines, numbers)
        keys, values = self._split(lines, numbers)
        if self.null is not None:
            keys = [None if key == self.null else key for key in keys]
            values = [None if value == self.null else value for value in values]
        headers = [self.headers] * len(lines)
        if self.encoders is not None and lines:
            encoded = map(partial(self._encode, self.encoders), keys, values, numbers, strict=False)
            keys, values, headers = map(list, zip(*encoded, strict=True))
        unset = [None] * len(lines)
        return NewRecords(values, keys, headers, [self.partition] * len(lines), unset, numbers, unset)

    def _without_blank_lines(
        self, lines: Sequence[bytes], numbers: Sequence[int]
    ) -> tuple[Sequence[bytes], Sequence[int]]:
        """Drop the blank lines. One with a separator is a record with a blank value, unless that must be JSON."""
        if all(lines) and not any(map(bytes.isspace, lines)):
            return lines, numbers
        separator = None if self.encoders is not None and self.encoders.value is not None else self.separator
        is_kept = [bool(line.strip()) or (separator is not None and separator in line) for line in lines]
        return list(compress(lines, is_kept)), list(compress(numbers, is_kept))

    def _split(
        self, lines: Sequence[bytes], numbers: Sequence[int]
    ) -> tuple[Sequence[bytes | None], Sequence[bytes | None]]:
        """Return the keys and the values of the lines."""
        if self.separator is None or not lines:
            return [self.key] * len(lines), lines
        parts = list(chain.from_iterable(map(bytes.partition, lines, repeat(self.separator))))
        if not all(found := parts[1::3]):
            separator = self.separator.decode(errors="backslashreplace")
            raise InvalidLineError(numbers[found.index(b"")], f"the key separator {separator!r} is missing")
        return parts[::3], parts[2::3]

    def _encode(
        self, encoders: TopicEncoders, key: bytes | None, text: bytes | None, number: int
    ) -> tuple[bytes | None, bytes | None, tuple[Header, ...]]:
        try:
            key = encoders.encode_key(key)
            value = None if text is None else encoders.encode_value(text)
        except ValueError as error:
            raise InvalidLineError(number, f"{error}{_json_option_hint(text or b'')}") from None
        return key, value, encoders.with_schema_headers(self.headers, key, value)


@frozen
class JsonLineParser:
    """A parser for lines in the format of `ktui tail --json`, which skips blank lines.

    A key or partition set here overrides the one in each line, and headers are appended to the line's own.
    """

    key: bytes | None = None
    headers: tuple[Header, ...] = ()
    partition: int | None = None
    keeps_partition: bool = False
    keeps_timestamp: bool = False
    encoders: TopicEncoders | None = None
    """The schema encoders, if any. With them, keys and values may be any JSON."""
    warn: Callable[[int, str], None] = field(default=lambda number, warning: None, compare=False)
    """Receives the line number and a warning for a line that is valid but suspicious."""
    copied_ids: IdTranslator | None = field(default=None, compare=False)
    """The target registry's schema IDs, for the keys and values that no encoder writes."""

    def max_line_bytes(self, largest_record: int) -> int:
        """Return the global line limit, because a line's `decoded` field can be many times the size of the record."""
        del largest_record
        return MAX_LINE_BYTES

    def parse_lines(self, lines: Sequence[bytes], first_number: int) -> NewRecords:
        """Return the record of each line that is not blank. Raises InvalidLineError at the first invalid line.

        Raises `UnresolvedSchemaError` at the first line whose schema `copied_ids` has yet to look up.
        """
        numbered = enumerate(_strip_file_markers(lines, first_number), first_number)
        return NewRecords.of([self._parse_line(line, number) for number, line in numbered if line.strip()])

    def _parse_line(self, line: bytes, number: int) -> NewRecord:
        try:
            document = parse_json(line)
        except DuplicateFieldError as error:
            raise InvalidLineError(number, str(error)) from None
        except (ValueError, RecursionError) as error:
            reason = _MULTI_LINE_HINTS.get(b"".join(line.split())) or describe_json_error(error)
            raise InvalidLineError(number, f"invalid JSON: {reason}") from None
        if not isinstance(document, dict):
            hint = f", but {_ARRAY_HINT}" if isinstance(document, list) else ""
            raise InvalidLineError(
                number, f"expected a JSON object in the format of `ktui tail --json`{hint}"
            )
        try:
            record = self._build_record(document, number)
        except ValueError as error:
            raise InvalidLineError(number, str(error)) from None
        if self.keeps_partition or self.keeps_timestamp:
            for warning in self._warnings(record):
                self.warn(number, warning)
        if _looks_truncated(record, document):
            self.warn(
                number,
                'the value is exactly 64 KiB but "size" is larger, so a console export probably truncated it. '
                "Export the record again with `ktui tail --json`",
            )
        return record

    def _warnings(self, record: NewRecord) -> Iterator[str]:
        """Yield a warning for a partition or timestamp that should be kept, but is missing or implausible."""
        if self.keeps_partition and record.partition is None:
            yield '"partition" is missing, so the partition is chosen as it would be without --keep-partition'
        if not self.keeps_timestamp:
            return
        if record.timestamp_ms is None:
            yield "there is no timestamp to keep, so the record gets the current time"
        elif record.timestamp_ms in _TEN_DIGITS:
            yield (
                '"timestamp" has 10 digits and looks like seconds, but Kafka uses milliseconds. The record is dated '
                "1970, so retention may delete it soon"
            )

    def _build_record(self, document: Mapping[str, Any], number: int) -> NewRecord:
        """Build a record from a parsed JSON line. Raises ValueError if a field is invalid."""
        self._check_fields(document)
        partition = self.partition
        if partition is None and self.keeps_partition:
            partition = _integer_field(document, "partition", _MAX_PARTITION)
        line_headers = tuple(_parse_headers(pairs)) if (pairs := document.get("headers")) else ()
        encoders = None if self.encoders is None else self.encoders.for_line(document, line_headers)
        value = _encode_part(document, RecordPart.VALUE, encoders, line_headers)
        key = self._encode_key(document, encoders, line_headers)
        if "decoded" in document:
            _check_copied_numbers(document, key if self.key is None else None, encoders, line_headers)
        if self.copied_ids is not None and document.get("decoded"):
            translate = self.copied_ids.translate
            if self.key is None and not (encoders and encoders.key):
                original = key
                key, line_headers = translate(document, RecordPart.KEY, key, line_headers, number)
                if self.keeps_partition and key != original:
                    self.warn(number, _TRANSLATED_KEY)
            if not (encoders and encoders.value):
                value, line_headers = translate(document, RecordPart.VALUE, value, line_headers, number)
        headers = line_headers + self.headers
        if encoders is not None:
            headers = encoders.with_schema_headers(headers, key, value)
        source = document.get("partition")
        return NewRecord(
            value,
            key,
            headers,
            partition,
            _integer_field(document, "timestamp", _MAX_TIMESTAMP) if self.keeps_timestamp else None,
            number,
            source if self.key is None and isinstance(source, int) and source >= 0 else None,
        )

    def _check_fields(self, document: Mapping[str, Any]) -> None:
        """Raise ValueError if the JSON object is not a record, or has unknown fields or incomplete data."""
        if not _FIELDS.issuperset(document):
            if document.keys() >= _KCAT_FIELDS:
                raise ValueError(
                    "this is `kcat -J` output, which corrupts binary keys and values. Export the records with "
                    "`ktui tail --json`. If they are all text, you can convert them with "
                    "`jq -c '{key, value: .payload}'`, which drops the headers"
                )
            unknown = next(name for name in document if name not in _FIELDS)
            raise ValueError(
                f"the field {json.dumps(unknown)} is not part of the `ktui tail --json` format and would be lost. "
                "To write the whole line as the value, omit --json"
            )
        if "value" not in document:
            raise ValueError('"value" is missing. Use null for a tombstone')
        if document.get("truncated"):
            raise ValueError(
                "the value was truncated when the console exported it. Export the record again with "
                '`ktui tail --json`, or remove the "truncated" field to write the partial value'
            )
        masked = document.get("masked")
        for part in RecordPart if masked else ():
            if part in str(masked) and (part is RecordPart.VALUE or self.key is None):
                raise ValueError(
                    f"the {part} was masked when it was read, so the hidden data would be lost. "
                    "Read the record again using a profile without `masks`"
                )

    def _encode_key(
        self, document: Mapping[str, Any], encoders: TopicEncoders | None, headers: tuple[Header, ...]
    ) -> bytes | None:
        """Return the bytes of the configured key or, if there is none, of the line's key."""
        if self.key is None:
            return _encode_part(document, RecordPart.KEY, encoders, headers)
        return self.key if encoders is None else encoders.encode_key(self.key)


def _looks_truncated(record: NewRecord, document: Mapping[str, Any]) -> bool:
    """Return whether the value has the console's maximum length, although the original record was larger."""
    if len(record.value or b"") != _CONSOLE_VALUE_BYTES or not isinstance(size := document.get("size"), int):
        return False
    headers = _parse_headers(document.get("headers") or ())
    header_bytes = sum(len(name.encode()) + len(value or b"") for name, value in headers)
    return size > _CONSOLE_VALUE_BYTES + len(record.key or b"") + header_bytes


def _encode_part(
    document: Mapping[str, Any], part: RecordPart, encoders: TopicEncoders | None, headers: tuple[Header, ...]
) -> bytes | None:
    """Return the bytes of a JSON line's key or value, encoded with its schema if there is one."""
    encoder = None if encoders is None else encoders.for_part(part)
    try:
        if encoder is not None:
            return encoder.encode_document(document, part, headers)
        data = _json_to_bytes(document.get(part), _LABELS[part])
        if "decoded" in document and part in decoded_section(document):
            return resolve_without_schema(document, part, data)
    except RecursionError:
        raise ValueError(f"the {part} is nested too deeply") from None
    return data


def _check_copied_numbers(
    document: Mapping[str, Any],
    key: bytes | None,
    encoders: TopicEncoders | None,
    headers: tuple[Header, ...],
) -> None:
    """Raise ValueError if an edit has copied a rounded number from the value to the key or a header."""
    decoded = decoded_section(document)
    if has_precise_numbers(digest_of(decoded, RecordPart.VALUE) or ""):
        texts = [each.decode("latin-1") for each in (key, *(value for _, value in headers)) if each]
        check_copied_numbers(texts, decoded.get("value"), _exact_values(document, encoders, headers))


def _exact_values(
    document: Mapping[str, Any], encoders: TopicEncoders | None, headers: tuple[Header, ...]
) -> Iterator[object]:
    """Yield the JSON of a line's value as it was exported, if its bytes are unedited and ktui can decode them."""
    decoded = decoded_section(document)
    data = bytes_from_json(document["value"])
    if data is None or not has_same_bytes(digest_of(decoded, RecordPart.VALUE) or "", data):
        return
    if (name := decoded.get("value_format")) is not None:
        yield from format_readings(data, str(name))
    elif encoders is not None and (encoder := encoders.for_part(RecordPart.VALUE)) is not None:
        yield from encoder.exact_contents(data, decoded, RecordPart.VALUE, headers)


type LineParser = TextLineParser | JsonLineParser


def _json_option_hint(line: bytes) -> str:
    """Return a hint to use `--json` if the line looks like a whole record instead of a value, or else ""."""
    try:
        document = json.loads(line)
    except ValueError, RecursionError:
        return ""
    is_record = isinstance(document, dict) and "value" in document and document.keys() <= _FIELDS
    return ". If each line is a whole record with a key, value and headers, use --json" if is_record else ""


def parse_header(text: str) -> Header:
    """Parse `name=value` into a header. Raises ConfigError if the equals sign is missing or the name is invalid."""
    name, equals, value = text.partition("=")
    if not equals or not name:
        raise ConfigError(f"Invalid header {text!r}: expected NAME=VALUE.")
    if name != name.strip():
        raise ConfigError(
            f"Invalid header {text!r}: the name starts or ends with a space. Use {name.strip()}=VALUE."
        )
    return name, value.encode("utf-8", "surrogateescape")


def _strip_file_markers(lines: Sequence[bytes], first_number: int, alternative: str = "") -> list[bytes]:
    """Strip the byte order mark from the input's first line, and a trailing carriage return from every line.

    Raises ConfigError for the mark of UTF-16, which cannot be split into lines byte by byte.
    """
    stripped = list(map(bytes.removesuffix, lines, repeat(b"\r")))
    if first_number == 1 and stripped:
        if stripped[0].startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
            suffix = f", {alternative}" if alternative else ""
            raise ConfigError(
                "the input is UTF-16. Save it as UTF-8, for example with "
                f"`iconv -f UTF-16 -t UTF-8 FILE`{suffix}"
            )
        stripped[0] = stripped[0].removeprefix(codecs.BOM_UTF8)
    return stripped


def _json_to_bytes(value: object, label: str) -> bytes | None:
    """Convert a JSON string, null or `{"base64": …}` object to bytes or None. Raises ValueError for anything else."""
    if value is None:
        return None
    if isinstance(value, str):
        try:
            return value.encode()
        except UnicodeEncodeError:
            raise ValueError(f"{label} contains an unpaired surrogate, which is not valid Unicode") from None
    if isinstance(value, dict) and value.keys() == {_BASE64} and isinstance(value[_BASE64], str):
        try:
            return base64.b64decode(value[_BASE64], validate=True)
        except binascii.Error as error:
            raise ValueError(f"{label} is not valid base64: {error}") from None
    raise ValueError(f'{label} must be a string, null or {{"base64": "…"}}')


def _parse_headers(document: object) -> Iterable[Header]:
    """Yield headers from a JSON list of `[name, value]` pairs. Raises ValueError if the list is malformed."""
    message = '"headers" must be a list of [name, value] pairs'
    if not isinstance(document, list | tuple):
        raise ValueError(message)
    for pair in document:
        if not isinstance(pair, list) or len(pair) != 2:
            raise ValueError(message)
        name = _json_to_bytes(pair[0], "a header name")
        if name is None:
            raise ValueError("a header has no name")
        try:
            yield name.decode(), _json_to_bytes(pair[1], "a header value")
        except UnicodeDecodeError:
            raise ValueError("a header name is not valid UTF-8. Kafka requires UTF-8 header names") from None


def _integer_field(document: Mapping[str, Any], name: str, maximum: int) -> int | None:
    """Return an optional integer field of a JSON line. Raises ValueError if it is not between 0 and the maximum."""
    value = document.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value <= maximum:
        # Kafka uses -1 for "no timestamp", so there is none to keep.
        if name == "timestamp" and value == -1:
            return None
        raise ValueError(f'"{name}" must be an integer from 0 to {maximum}')
    return value
