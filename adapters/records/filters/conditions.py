"""What a record must be like; each condition says what bytes it needs, so that a search can come before decoding."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import field
from typing import ClassVar, Final, NamedTuple, Protocol

from ktui.adapters.records.filters.needles import needles_of, zigzag
from ktui.adapters.records.filters.traces import is_same, traces_of
from ktui.adapters.typed.expressions import is_found
from ktui.adapters.typed.json_fields import ABSENT, Expression, json_of
from ktui.frozen import frozen

ReadJson = Callable[[bytes | None, Sequence[tuple[str, bytes | None]]], object]
"""From a value and its record's headers to what its JSON says; ABSENT where it is none. May raise `NotYet`."""
ReadText = Callable[[bytes | None, Sequence[tuple[str, bytes | None]]], str | None]
"""From a key or a value and its record's headers to the text that a schema makes of it; None where none was used."""
_REMEMBERED: Final = 10_000


class Contents(Protocol):
    """What conditions look at: a `Record`, or what a reader yields before one is made of it."""

    @property
    def key(self) -> bytes | None: ...

    @property
    def value(self) -> bytes | None: ...

    @property
    def timestamp(self) -> int | None: ...

    @property
    def headers(self) -> Sequence[tuple[str, bytes | None]]: ...


@frozen
class _Contains:
    part: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        return (self.part,) if self.part else ()


@frozen
class KeyIs:
    """The key is exactly these bytes; None: the record has no key."""

    key: bytes | None

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Length and bytes, as the record format of today writes them (a zigzag varint before the key)."""
        return () if self.key is None else (zigzag(len(self.key)) + self.key,)

    def holds(self, record: Contents) -> bool:
        return record.key == self.key


@frozen
class KeyStarts:
    """The key begins with these bytes."""

    prefix: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        return (self.prefix,) if self.prefix else ()

    def holds(self, record: Contents) -> bool:
        return record.key is not None and record.key.startswith(self.prefix)


@frozen
class KeyContains(_Contains):
    """The key contains these bytes."""

    def holds(self, record: Contents) -> bool:
        return record.key is not None and self.part in record.key


@frozen
class KeyMatches:
    """The regular expression is found in the key, read as UTF-8. Answers are remembered by key."""

    pattern: re.Pattern[str]
    _known: dict[bytes, bool] = field(default_factory=dict, compare=False, repr=False)

    @property
    def needles(self) -> tuple[bytes, ...]:
        return needles_of(self.pattern)

    def holds(self, record: Contents) -> bool:
        key = record.key
        if key is None:
            return False
        known = self._known.get(key)
        if known is None:
            if len(self._known) >= _REMEMBERED:
                self._known.clear()
            known = self._known[key] = is_found(self.pattern, _text(key))
        return known


@frozen
class KeyReads:
    """A condition on the key or on any text that may also hold for the text that a schema makes of it."""

    inner: KeyIs | KeyStarts | KeyContains | KeyMatches | AnyContains
    read: ReadText = field(compare=False, repr=False)
    reads_all: bool = False
    """Whether each key has a schema, as a file says, and not only those whose bytes say it."""

    @property
    def needles(self) -> tuple[bytes, ...]:
        """They count for batches whose keys were written without a schema."""
        return () if self.reads_all else self.inner.needles

    def holds(self, record: Contents) -> bool:
        if self.inner.holds(record):
            return True
        key = record.key
        if not key or (key[0] and not record.headers and not self.reads_all):
            return False  # A zero before it or a header says that a schema was used: most keys have neither.
        text = self.read(key, record.headers)
        # A text is shown in quotes, and may be looked for as it is shown.
        return text is not None and any(self.inner.holds(_Key(_bytes(one))) for one in (text, f'"{text}"'))


class _Key(NamedTuple):
    """A key or a value alone, as `Contents`."""

    key: bytes | None
    value: bytes | None = None
    timestamp: int | None = None
    headers: Sequence[tuple[str, bytes | None]] = ()


@frozen
class ValueIs:
    """The value is exactly these bytes; None: the record is a tombstone."""

    value: bytes | None

    @property
    def needles(self) -> tuple[bytes, ...]:
        return () if self.value is None else (zigzag(len(self.value)) + self.value,)

    def holds(self, record: Contents) -> bool:
        return record.value == self.value


@frozen
class ValueContains(_Contains):
    """The value contains these bytes."""

    def holds(self, record: Contents) -> bool:
        return record.value is not None and self.part in record.value


@frozen
class ValueMatches:
    """The regular expression is found in the value, read as UTF-8."""

    pattern: re.Pattern[str]

    @property
    def needles(self) -> tuple[bytes, ...]:
        return needles_of(self.pattern)

    def holds(self, record: Contents) -> bool:
        return record.value is not None and is_found(self.pattern, _text(record.value))


@frozen
class AnyContains(_Contains):
    """Key, value, or a header's value contains these bytes: what a bare word looks for."""

    def holds(self, record: Contents) -> bool:
        part = self.part
        return (
            (record.key is not None and part in record.key)
            or (record.value is not None and part in record.value)
            or any(value is not None and part in value for _, value in record.headers)
        )


@frozen
class ValueReads:
    """A condition on the value or on any text that may also hold for the text that a schema makes of the value."""

    inner: ValueIs | ValueContains | ValueMatches | KeyReads
    read: ReadText = field(compare=False, repr=False)
    reads_all: bool = False
    """As in `KeyReads`."""

    @property
    def needles(self) -> tuple[bytes, ...]:
        """They count for batches whose values were written without a schema."""
        return () if self.reads_all else self.inner.needles

    def holds(self, record: Contents) -> bool:
        if self.inner.holds(record):
            return True
        value = record.value
        if not value or (value[0] and not record.headers and not self.reads_all):
            return False
        text = self.read(value, record.headers)
        return text is not None and any(
            self.inner.holds(_Key(None, _bytes(one))) for one in (text, f'"{text}"')
        )


@frozen
class HasHeader:
    """A header of this name is there, whatever its value."""

    name: str

    @property
    def needles(self) -> tuple[bytes, ...]:
        return (_bytes(self.name),) if self.name else ()

    def holds(self, record: Contents) -> bool:
        return any(name == self.name for name, _ in record.headers)


@frozen
class HeaderIs:
    """A header of this name has exactly this value."""

    name: str
    value: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        return tuple(part for part in (_bytes(self.name), self.value) if part)

    def holds(self, record: Contents) -> bool:
        return any(name == self.name and value == self.value for name, value in record.headers)


@frozen
class HeaderContains:
    """A header of this name contains these bytes."""

    name: str
    part: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        return tuple(part for part in (_bytes(self.name), self.part) if part)

    def holds(self, record: Contents) -> bool:
        return any(name == self.name and self.part in (value or b"") for name, value in record.headers)


@frozen
class HeaderMatches:
    """The regular expression is found in a header of this name, read as UTF-8."""

    name: str
    pattern: re.Pattern[str]

    @property
    def needles(self) -> tuple[bytes, ...]:
        return tuple(part for part in (_bytes(self.name), *needles_of(self.pattern)) if part)

    def holds(self, record: Contents) -> bool:
        found = (value for name, value in record.headers if name == self.name and value is not None)
        return any(is_found(self.pattern, _text(value)) for value in found)


@frozen
class HasTrace:
    """A header that carries traces or correlation ids has this one, written with these bytes."""

    id: str
    written: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        return (self.written,)

    def holds(self, record: Contents) -> bool:
        near = [(name, value) for name, value in record.headers if value and self.written in value]
        return bool(near) and any(is_same(trace.id, self.id) for trace in traces_of(near))


@frozen
class Within:
    """The timestamp lies in this range of milliseconds since the epoch; None: open at this end.

    `since` is inside, `until` is not. Records without a timestamp lie in no range.
    """

    since: int | None = None
    until: int | None = None
    needles: ClassVar[tuple[bytes, ...]] = ()

    def holds(self, record: Contents) -> bool:
        at = record.timestamp
        if at is None or at < 0:
            return False
        return (self.since is None or at >= self.since) and (self.until is None or at < self.until)


@frozen
class JsonHolds:
    """The value is JSON for which the expression holds; a value that is not JSON never matches."""

    expression: Expression
    read: ReadJson = field(default=lambda value, headers: json_of(value), compare=False, repr=False)
    needles: ClassVar[tuple[bytes, ...]] = ()
    """None: JSON can write the same text in more than one way."""

    def holds(self, record: Contents) -> bool:
        found = self.read(record.value, record.headers) if record.value else ABSENT
        return found is not ABSENT and self.expression.holds(found)


@frozen
class Without:
    """The opposite of a condition."""

    inner: Condition
    needles: ClassVar[tuple[bytes, ...]] = ()

    def holds(self, record: Contents) -> bool:
        return not self.inner.holds(record)


@frozen
class AllOf:
    """All of these hold."""

    parts: tuple[Condition, ...]

    @property
    def needles(self) -> tuple[bytes, ...]:
        return tuple(needle for part in self.parts for needle in part.needles)

    def holds(self, record: Contents) -> bool:
        return all(part.holds(record) for part in self.parts)


@frozen
class AnyOf:
    """One of these holds, or more."""

    parts: tuple[Condition, ...]
    needles: ClassVar[tuple[bytes, ...]] = ()

    def holds(self, record: Contents) -> bool:
        return any(part.holds(record) for part in self.parts)


OF_KEYS = KeyIs | KeyStarts | KeyContains | KeyMatches | KeyReads
"""Those that look at the key alone."""
Condition = (
    KeyIs | KeyStarts | KeyContains | KeyMatches | KeyReads | ValueIs | ValueContains | ValueMatches | AnyContains
    | ValueReads | HasHeader | HeaderIs | HeaderContains | HeaderMatches | Within | JsonHolds | Without | AllOf
    | AnyOf | HasTrace
)  # fmt: skip


def _text(data: bytes) -> str:
    return data.decode("utf-8", "surrogateescape")


def _bytes(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")
