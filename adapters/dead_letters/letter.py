"""One dead letter: where it came from and why it failed, as its headers say."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from hashlib import sha256
from typing import Final, NamedTuple

from ktui.adapters.dead_letters.conventions import BY_SIGN, Convention
from ktui.adapters.dead_letters.names import is_named_after, is_retry_topic_of
from ktui.adapters.records.record import Headers, Record

SENT_BACK: Final = "ktui-sent-back"
"""The header that counts how often a record was sent back."""
MOST_RETURNS: Final = 2
"""A record that has come back this often stays."""
_ID_DIGITS: Final = 8
_LONGEST: Final = 300
"""Characters of a message that count for its cause."""
_WORD: Final = re.compile(r"[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}|[^\W_]+")
_NUMBERS: Final = re.compile(r"(?:(?<![\w#])-)?#(?:[-.,:_]#)*")
_CAUSED_BY: Final = b"\nCaused by: "
"""The causes of suppressed exceptions are indented, so they do not match."""
_QUOTED_INPUT: Final = re.compile(r"""(?<!\w)'[^']*'(?!\w)|(?:(?<=[Ss]tring )|(?<=[Ss]tring: ))"[^"]*\"""")
"""Parsers such as Jackson quote the input that they reject, which would make each record a cause of its own."""
_MOST_DIGITS: Final = 18
_LATEST_MS: Final = 250_000_000_000_000
"""Shortly before the year 9999, with which calendars end."""

LetterId = tuple[int, int, int]
"""Partition, offset and timestamp: a log that was cut back or made anew has other records at the same offsets."""


class Origin(NamedTuple):
    """Where a record stood when it failed; None: the headers do not say."""

    topic: str
    partition: int | None
    offset: int | None


class Cause(NamedTuple):
    """What the dead letters of one cause have in common."""

    id: str
    topic: str | None
    exception: str | None
    message: str | None
    """Its first line, with `#` for each number and id."""
    root_exception: str | None = None
    """The innermost exception of the stack trace; None if there is none or it adds nothing."""
    root_message: str | None = None

    @property
    def outer_id(self) -> str:
        """The id without the root cause, which all causes with the same outer exception share."""
        return self.id if self.root_exception is None else _cause(self.topic, self.exception, self.message).id


class Letter(NamedTuple):
    """A record of a topic of dead letters."""

    record: Record
    cause: Cause
    convention: Convention | None = None
    """Of its latest failure; None: no header tells of one."""
    origin: Origin | None = None
    """Of its first failure: a record may have gone through several such topics."""

    @property
    def id(self) -> LetterId:
        return self.record.partition, self.record.offset, self.record.timestamp

    @property
    def source_topics(self) -> tuple[str, ...]:
        """Every topic that a failure header names as the source, in header order."""
        names = {convention.origin[0] for convention in _conventions_of(self.record.headers)}
        values = (value for name, value in self.record.headers if value and name and name in names)
        return tuple(dict.fromkeys(value.decode("utf-8", "backslashreplace") for value in values))

    @property
    def may_inherit_origin(self) -> bool:
        """Whether the origin may come from headers that the record already had when it failed."""
        if self.origin is None:
            return False
        source, here = self.origin.topic, self.record.topic
        if any(topic != source and not is_retry_topic_of(topic, source) for topic in self.source_topics):
            return True
        first = _conventions_of(self.record.headers)[0]
        return first.reuses_origin and not (is_named_after(here, source) or is_retry_topic_of(here, source))

    @property
    def original_timestamp(self) -> int | None:
        """The timestamp of the record at the origin, if the dead letter has it."""
        for convention, values in _failures(self.record):
            if _origin(convention, values) == self.origin:
                if convention.keeps_timestamp:
                    return self.record.timestamp
                return _binary(values.get(convention.timestamp), 8) if convention.timestamp else None
        return None

    def with_origin_in(self, topic: str) -> Letter:
        """Return the letter with the origin of its latest failure if only that one is in the topic."""
        if self.origin is not None and self.origin.topic == topic:
            return self
        origins = (_origin(*failure) for failure in _failures(self.record))
        return next((self._replace(origin=one) for one in origins if one and one.topic == topic), self)

    @property
    def is_partial(self) -> bool:
        """Whether it lacks the key or the value of its original, so that only the original can be sent."""
        is_partial = None if self.convention is None else self.convention.is_partial
        return is_partial is not None and is_partial(self.record)

    @property
    def keeps_headers(self) -> bool:
        """Whether it can be trusted to have the headers of its original."""
        return self.convention is None or self.convention.keeps_headers

    @property
    def message(self) -> str | None:
        """Whole, and with its numbers."""
        if self.convention is None:
            return None
        return _text(_newest(self.convention, self.record), self.convention.message)

    @property
    def trace(self) -> str | None:
        if self.convention is None:
            return None
        return _text(_newest(self.convention, self.record), self.convention.trace)

    @property
    def writer(self) -> str | None:
        return None if self.convention is None else self.convention.writer

    @property
    def group(self) -> str | None:
        """The one that failed on it."""
        if self.convention is None:
            return None
        name = _text(_newest(self.convention, self.record), (self.convention.group,))
        return name and self.convention.group_prefix + name


def letter_of(record: Record) -> Letter:
    """Any record is one; without headers of a failure its cause is empty."""
    conventions = _conventions_of(record.headers)
    if not conventions:
        return Letter(record, _cause(None, None, None))
    first, latest = conventions[0], conventions[-1]
    newest = _newest(latest, record)
    origin = _origin(first, _oldest(first, record))
    message = _text(newest, latest.message)
    exception, message = _text(newest, latest.exception), message and blanked(message)
    root_exception, root_message = _root_cause(latest, newest)
    if root_exception == exception and (root_message or "") in (message or ""):
        root_exception = root_message = None
    cause = _cause(origin and origin.topic, exception, message, root_exception, root_message)
    return Letter(record, cause, latest, origin)


def blanked(message: str) -> str:
    """`No customer c42 for order 1562` to `No customer # for order #`."""
    line = message.strip()[: 4 * _LONGEST].partition("\n")[0].strip()
    without = _WORD.sub(lambda word: word[0] if word[0].isalpha() else "#", line)
    return _NUMBERS.sub("#", without)[:_LONGEST]


def known_time(timestamp: int) -> int | None:
    """None for a record without a time, and for one whose producer wrote microseconds or nanoseconds."""
    return timestamp if 0 <= timestamp <= _LATEST_MS else None


def times_sent_back(headers: Headers) -> int:
    """0 for a record that never was."""
    return max((_number(value) or 0 for name, value in headers if name == SENT_BACK), default=0)


def own_headers(headers: Headers) -> Headers:
    """Those of the application, in their order: without what tells of a failure, and without the count."""
    conventions = set(_conventions_of(headers))
    return tuple(
        (name, value)
        for name, value in headers
        if name != SENT_BACK and not any(convention.owns(name) for convention in conventions)
    )


def _conventions_of(headers: Headers) -> list[Convention]:
    """In the order of the failures."""
    return [BY_SIGN[name] for name, _ in headers if name in BY_SIGN]


def _failures(record: Record) -> Iterator[tuple[Convention, Mapping[str, bytes | None]]]:
    """Yield the convention and the headers of the first failure, then those of the latest."""
    if conventions := _conventions_of(record.headers):
        yield conventions[0], _oldest(conventions[0], record)
        yield conventions[-1], _newest(conventions[-1], record)


def _root_cause(convention: Convention, headers: Mapping[str, bytes | None]) -> tuple[str | None, str | None]:
    """Return the class and the blanked message of the innermost exception."""
    exception, message = (_text(headers, (name,)) for name in convention.root_cause)
    trace = next((value for name in convention.trace if (value := headers.get(name))), b"")
    if (start := trace.rfind(_CAUSED_BY)) >= 0:
        line = trace[start + len(_CAUSED_BY) : start + 4 * _LONGEST].partition(b"\n")[0]
        exception, _, message = line.decode("utf-8", "backslashreplace").strip().partition(":")
    if not exception:
        return None, None
    return exception[:_LONGEST], _blanked_root((message or "")[: 4 * _LONGEST]) or None


@lru_cache(maxsize=1_024)
def _blanked_root(message: str) -> str:
    return blanked(_QUOTED_INPUT.sub("#", message))


def _oldest(convention: Convention, record: Record) -> Mapping[str, bytes | None]:
    """Return each header's value from the first failure."""
    return dict(record.headers if convention.is_newest_first else reversed(record.headers))


def _newest(convention: Convention, record: Record) -> Mapping[str, bytes | None]:
    """Of each header the value that the latest failure wrote."""
    return dict(reversed(record.headers) if convention.is_newest_first else record.headers)


def _origin(convention: Convention, oldest: Mapping[str, bytes | None]) -> Origin | None:
    topic, partition, offset = convention.origin
    name = _text(oldest, (topic,))
    if name is None:
        return None
    if convention.has_binary_numbers:
        return Origin(name, _binary(oldest.get(partition), 4), _binary(oldest.get(offset), 8))
    return Origin(name, _number(oldest.get(partition)), _number(oldest.get(offset)))


def _text(headers: Mapping[str, bytes | None], names: Iterable[str]) -> str | None:
    value = next((value for name in names if name and (value := headers.get(name))), None)
    return None if value is None else value.decode("utf-8", "backslashreplace")


def _number(value: bytes | None) -> int | None:
    return int(value) if value and value.isdigit() and len(value) <= _MOST_DIGITS else None


def _binary(value: bytes | None, size: int) -> int | None:
    """Digits are read as text: as an integer they would be a partition above 800 million."""
    if value is None or value.isdigit() or len(value) != size:
        return _number(value)
    number = int.from_bytes(value, signed=True)
    return number if number >= 0 else None


@lru_cache(maxsize=1_024)
def _cause(
    topic: str | None,
    exception: str | None,
    message: str | None,
    root_exception: str | None = None,
    root_message: str | None = None,
) -> Cause:
    # Scripts store ids, so a cause without a root keeps the id that it always had.
    root = () if root_exception is None else (root_exception, root_message)
    digest = sha256("\0".join(part or "" for part in (topic, exception, message, *root)).encode())
    return Cause(digest.hexdigest()[:_ID_DIGITS], topic, exception, message, *root)
