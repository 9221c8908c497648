"""A record as editable form text, and the record that results from the edits."""

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.records.field_changes import changed_fields, format_value_change, shorten_value
from ktui.adapters.records.record import Record
from ktui.adapters.records.resend.parts import EditablePart, EditFormat
from ktui.adapters.records.writing.lines import parse_header
from ktui.adapters.records.writing.new_records import Header, NewRecord
from ktui.frozen import frozen

type FieldTexts = Mapping[str, str]
_MAX_HEADER_BYTES: Final = 1_000
"""The size of the largest header value that is shown. Stack traces are usually larger."""
_OMITTED_SUFFIX: Final = " bytes, unchanged>"


class EditResult(NamedTuple):
    """The result of editing a draft: the new record and its differences, or validation errors.

    `record` is None if any field is invalid.
    """

    topic: str
    record: NewRecord | None
    faults: Mapping[str, str]
    """The error message for each invalid field, by field name."""
    differences: tuple[str, ...] = ()


@frozen
class ResendDraft:
    """An editable copy of a record that is about to be resent."""

    original: Record
    key: EditablePart
    value: EditablePart
    hidden: frozenset[Header] = frozenset()
    """The headers that contain a copy of masked data."""

    @property
    def texts(self) -> dict[str, str]:
        """Return the initial text of each form field.

        The partition is blank, which keeps the original partition unless the key or topic changes.
        """
        headers = "\n".join(self._header_lines())
        record = self.original
        return {
            "topic": record.topic,
            "partition": "",
            "key": self.key.text,
            "headers": headers,
            "value": self.value.text,
        }

    def apply_edits(self, typed: FieldTexts) -> EditResult:
        """Validate the typed fields and build the new record. Fields that are not given keep their original text."""
        texts = {**self.texts, **typed}
        errors = {}
        topic = texts["topic"].strip()
        encoded = {}
        for name, part in (("key", self.key), ("value", self.value)):
            try:
                is_cleared = name == "key" and part.text and not texts[name]
                encoded[name] = None if is_cleared else part.serialize(texts[name])
            except ValueError as error:
                errors[name] = str(error)
        try:
            headers = tuple(self._parse_headers(texts["headers"]))
        except ConfigError as error:
            errors["headers"] = str(error)
        partition_text = texts["partition"].strip()
        if partition_text and not (partition_text.isdecimal() and len(partition_text) < 10):
            errors["partition"] = "must be a partition number (0 or greater)"
        if errors:
            return EditResult(topic, None, errors)
        keeps_partition = (topic, encoded["key"]) == (self.original.topic, self.original.key)
        partition = (
            int(partition_text) if partition_text else self.original.partition if keeps_partition else None
        )
        record = NewRecord(encoded["value"], encoded["key"], headers, partition, number=0)
        return EditResult(topic, record, {}, tuple(self._describe_changes(topic, record, texts)))

    def _header_lines(self) -> Iterator[str]:
        """Yield one editable line per header.

        Omitted headers with the same name and length are numbered. Otherwise, deleting one line could drop the
        other header.
        """
        counts: Counter[str] = Counter()
        for header in self.original.headers:
            line = _format_header(header, 0 if header in self.hidden else _MAX_HEADER_BYTES)
            counts[line] += header in self.hidden or len(header[1] or b"") > _MAX_HEADER_BYTES
            yield line if counts[line] < 2 else f"{line} ({counts[line]})"

    def _parse_headers(self, text: str) -> Iterator[Header]:
        """Parse the edited header lines. An unedited line keeps its original bytes, which its text may not
        fully represent.
        """
        originals_by_line: dict[str, list[Header]] = {}
        for line, header in zip(self._header_lines(), self.original.headers, strict=True):
            originals_by_line.setdefault(line, []).append(header)
        for line in text.split("\n"):
            if originals := originals_by_line.get(line):
                yield originals.pop(0)
            elif line.strip():
                yield self._parse_edited_header(line)

    def _parse_edited_header(self, line: str) -> Header:
        """Parse an edited header line. A value that was shown in hex stays binary, even under a new name."""
        name, value = parse_header(line)
        if _OMITTED_SUFFIX in line:
            raise ConfigError(f"Header {name} is too long to edit. Leave its line unchanged, or delete it.")
        if value is None or not value.startswith(b"0x"):
            return name, value
        binary = ((other, old) for other, old in self.original.headers if old and not _is_printable(old))
        if not any(other == name or value == f"0x{old.hex()}".encode() for other, old in binary):
            return name, value
        try:
            return name, bytes.fromhex(value[2:].decode())
        except ValueError:
            raise ConfigError(f"Header {name}: use two hex digits per byte.") from None

    def _describe_changes(self, topic: str, new: NewRecord, texts: FieldTexts) -> Iterator[str]:
        """Yield a description of each way in which the new record differs from the original."""
        old = self.original
        if topic != old.topic:
            yield f"topic: {old.topic} → {topic}"
        if new.key != old.key:
            yield f"key: {format_value_change(self.key.text or 'none', texts['key'] or 'none')}"
        if new.partition != old.partition:
            chosen = "chosen by key" if new.key is not None else "any"
            yield f"partition: {old.partition} → {chosen if new.partition is None else new.partition}"
        if new.value != old.value:
            yield from self._describe_value_changes(texts["value"])
        if new.headers != old.headers:
            yield from _describe_header_changes(old.headers, new.headers)

    def _describe_value_changes(self, typed: str) -> list[str]:
        """Describe how the edited value differs from the original, field by field if it is JSON."""
        if self.value.form in (EditFormat.JSON, EditFormat.SCHEMA):
            try:
                changes = changed_fields(parse_json_last_wins(self.value.text), parse_json_last_wins(typed))
                fields = list(map(str, changes))
            except ValueError, RecursionError:
                fields = []
            return fields or ["the value's formatting changed"]
        if self.value.data is None:
            return ["the record is no longer a tombstone"]
        return ["the value changed" if typed.strip() else "the value is empty (not a tombstone)"]


def _format_header(header: Header, max_bytes: int = _MAX_HEADER_BYTES) -> str:
    """Format a header as `name=value`, with a binary value in hex and an overlong value replaced by its size."""
    name, value = header
    label = name if name.isprintable() else ascii(name)[1:-1]
    if value is None:
        return label
    if len(value) > max_bytes:
        return f"{label}=<{len(value):,}{_OMITTED_SUFFIX}"
    return f"{label}={value.decode()}" if _is_printable(value) else f"{label}=0x{value.hex()}"


def _is_printable(value: bytes) -> bool:
    return value.decode("utf-8", "surrogateescape").isprintable()


def _describe_header_changes(old: tuple[Header, ...], new: tuple[Header, ...]) -> list[str]:
    """Describe which headers were added, changed or removed."""
    changes = []
    for name in dict.fromkeys(name for name, _ in (*old, *new)):
        before, after = ([value for other, value in headers if other == name] for headers in (old, new))
        if before != after:
            text = shorten_value(_format_header(("", after[-1])).removeprefix("=")) if after else ""
            changes.append(
                f'header {name} {"changed" if before else "added"}: "{text}"'
                if after
                else f"header {name} removed"
            )
    return changes or ["the header order changed"]
