"""A record as the texts of a form, and what these come down to."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.exact_json import last_of_each
from ktui.adapters.records.again.differences import changed_fields, old_and_new, short
from ktui.adapters.records.again.parts import Form, Part
from ktui.adapters.records.record import Record
from ktui.adapters.records.writing.lines import parse_header
from ktui.adapters.records.writing.new_records import Header, NewRecord
from ktui.frozen import frozen

Texts = Mapping[str, str]
_LONGEST_HEADER: Final = 1_000
"""Bytes that are shown; a stack trace has more."""
_LEFT_OUT: Final = " bytes, unchanged>"


class Edited(NamedTuple):
    """`record` is None while a text has a fault."""

    topic: str
    record: NewRecord | None
    faults: Mapping[str, str]
    """By the names of the texts."""
    differences: tuple[str, ...] = ()


@frozen
class Draft:
    original: Record
    key: Part
    value: Part
    hidden: frozenset[Header] = frozenset()
    """Headers that hold a copy of what is masked."""

    @property
    def texts(self) -> dict[str, str]:
        """As it was. Without a partition it goes where it was, or where another key or topic has it go."""
        headers = "\n".join(self._header_lines())
        record = self.original
        return {
            "topic": record.topic,
            "partition": "",
            "key": self.key.text,
            "headers": headers,
            "value": self.value.text,
        }

    def edited(self, typed: Texts) -> Edited:
        """Texts that are not among them are as they were."""
        texts, faults = {**self.texts, **typed}, {}
        topic, made = texts["topic"].strip(), {}
        for name, part in (("key", self.key), ("value", self.value)):
            try:
                is_taken_away = name == "key" and part.text and not texts[name]
                made[name] = None if is_taken_away else part.bytes_of(texts[name])
            except ValueError as error:
                faults[name] = str(error)
        try:
            headers = tuple(self._headers(texts["headers"]))
        except ConfigError as error:
            faults["headers"] = str(error)
        number = texts["partition"].strip()
        if number and not (number.isdecimal() and len(number) < 10):
            faults["partition"] = "must be a partition number (0 or greater)"
        if faults:
            return Edited(topic, None, faults)
        stays = (topic, made["key"]) == (self.original.topic, self.original.key)
        partition = int(number) if number else self.original.partition if stays else None
        record = NewRecord(made["value"], made["key"], headers, partition, number=0)
        return Edited(topic, record, {}, tuple(self._differences(topic, record, texts)))

    def _header_lines(self) -> Iterator[str]:
        """Long headers of one name and length are numbered: else deleting one line could drop the other header."""
        counts: Counter[str] = Counter()
        for header in self.original.headers:
            line = _line(header, 0 if header in self.hidden else _LONGEST_HEADER)
            counts[line] += header in self.hidden or len(header[1] or b"") > _LONGEST_HEADER
            yield line if counts[line] < 2 else f"{line} ({counts[line]})"

    def _headers(self, text: str) -> Iterator[Header]:
        """A line that was not edited keeps its bytes, which its text may not tell."""
        as_they_were: dict[str, list[Header]] = {}
        for line, header in zip(self._header_lines(), self.original.headers, strict=True):
            as_they_were.setdefault(line, []).append(header)
        for line in text.split("\n"):
            if same := as_they_were.get(line):
                yield same.pop(0)
            elif line.strip():
                yield self._typed_header(line)

    def _typed_header(self, line: str) -> Header:
        """One that was shown in hexadecimal stays bytes, also under a new name."""
        name, value = parse_header(line)
        if _LEFT_OUT in line:
            raise ConfigError(f"Header {name} is too long to edit. Leave its line unchanged, or delete it.")
        if value is None or not value.startswith(b"0x"):
            return name, value
        binary = ((other, old) for other, old in self.original.headers if old and not _is_text(old))
        if not any(other == name or value == f"0x{old.hex()}".encode() for other, old in binary):
            return name, value
        try:
            return name, bytes.fromhex(value[2:].decode())
        except ValueError:
            raise ConfigError(f"Header {name}: use two hex digits per byte.") from None

    def _differences(self, topic: str, new: NewRecord, texts: Texts) -> Iterator[str]:
        old = self.original
        if topic != old.topic:
            yield f"topic: {old.topic} → {topic}"
        if new.key != old.key:
            yield f"key: {old_and_new(self.key.text or 'none', texts['key'] or 'none')}"
        if new.partition != old.partition:
            chosen = "chosen by key" if new.key is not None else "any"
            yield f"partition: {old.partition} → {chosen if new.partition is None else new.partition}"
        if new.value != old.value:
            yield from self._of_value(texts["value"])
        if new.headers != old.headers:
            yield from _of_headers(old.headers, new.headers)

    def _of_value(self, typed: str) -> list[str]:
        if self.value.form in (Form.JSON, Form.SCHEMA):
            try:
                fields = list(changed_fields(last_of_each(self.value.text), last_of_each(typed)))
            except (ValueError, RecursionError):
                fields = []
            return fields or ["the value's formatting changed"]
        if self.value.data is None:
            return ["the record is no longer a tombstone"]
        return ["the value changed" if typed.strip() else "the value is empty (not a tombstone)"]


def _line(header: Header, longest: int = _LONGEST_HEADER) -> str:
    name, value = header
    shown = name if name.isprintable() else ascii(name)[1:-1]
    if value is None:
        return shown
    if len(value) > longest:
        return f"{shown}=<{len(value):,}{_LEFT_OUT}"
    return f"{shown}={value.decode()}" if _is_text(value) else f"{shown}=0x{value.hex()}"


def _is_text(value: bytes) -> bool:
    return value.decode("utf-8", "surrogateescape").isprintable()


def _of_headers(old: tuple[Header, ...], new: tuple[Header, ...]) -> list[str]:
    told = []
    for name in dict.fromkeys(name for name, _ in (*old, *new)):
        before, after = ([value for other, value in headers if other == name] for headers in (old, new))
        if before != after:
            text = short(_line(("", after[-1])).removeprefix("=")) if after else ""
            told.append(
                f'header {name} {"changed" if before else "added"}: "{text}"'
                if after
                else f"header {name} removed"
            )
    return told or ["the header order changed"]
