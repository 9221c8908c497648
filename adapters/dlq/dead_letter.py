"""Parses a dead letter's headers to find where the record came from and why it failed."""

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from hashlib import sha256
from typing import Final, NamedTuple

from ktui.adapters.common.masking import MASK
from ktui.adapters.dlq.conventions import CONVENTIONS_BY_MARKER, HeaderConvention
from ktui.adapters.dlq.names import is_named_after, is_retry_topic_of
from ktui.adapters.records.record import Headers, Record

SENT_BACK_HEADER: Final = "ktui-sent-back"
"""The header that counts how often a record was sent back."""
MAX_SEND_BACKS: Final = 2
"""The number of send-backs after which a record that fails again is not sent back any more."""
_ID_DIGITS: Final = 8
_MAX_MESSAGE_LENGTH: Final = 300
"""The number of characters of an error message that determine its cause."""
_WORD: Final = re.compile(r"[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}|[^\W_]+")
_NUMBERS: Final = re.compile(r"(?:(?<![\w#])-)?#(?:[-.,:_]#)*")
_CAUSED_BY: Final = b"\nCaused by: "
"""The causes of suppressed exceptions are indented, so they do not match."""
_QUOTED_INPUT: Final = re.compile(r"""(?<!\w)'[^']*'(?!\w)|(?:(?<=[Ss]tring )|(?<=[Ss]tring: ))"[^"]*\"""")
"""Parsers such as Jackson quote the input that they reject, which would make each record a cause of its own."""
_MAX_DIGITS: Final = 18
_MAX_TIMESTAMP_MS: Final = 250_000_000_000_000
"""A timestamp shortly before the year 9999, the last year that dates can represent."""

type RecordId = tuple[int, int, int]
"""A dead letter's partition, offset and timestamp. The timestamp is needed because a truncated or recreated log
has different records at the same offsets.
"""


class SourceLocation(NamedTuple):
    """The topic, partition and offset of a record when it failed. A field is None if the headers omit it."""

    topic: str
    partition: int | None
    offset: int | None


class FailureCause(NamedTuple):
    """The source topic, exception and normalized message by which dead letters are grouped."""

    id: str
    topic: str | None
    exception: str | None
    message: str | None
    """The first line of the error message, with each number and ID replaced by `#`."""
    root_exception: str | None = None
    """The innermost exception of the stack trace; None if there is none or it adds nothing."""
    root_message: str | None = None
    unmasked_outer_id: str | None = None
    """The `outer_id`, if the messages from which it is derived are masked."""

    def without_messages(self) -> FailureCause:
        """Return the cause with its messages masked. Its IDs stay, so that they select the same dead letters."""
        return self._replace(
            message=self.message and MASK,
            root_message=self.root_message and MASK,
            unmasked_outer_id=self.outer_id,
        )

    @property
    def outer_id(self) -> str:
        """Return the ID without the root cause, which all causes with the same outer exception share."""
        return self.unmasked_outer_id or (
            self.id
            if self.root_exception is None
            else _create_cause(self.topic, self.exception, self.message).id
        )


class DeadLetter(NamedTuple):
    """A record from a dead-letter topic, with the cause and origin parsed from its headers."""

    record: Record
    cause: FailureCause
    convention: HeaderConvention | None = None
    """The header convention of the latest failure, or None if no header describes a failure."""
    origin: SourceLocation | None = None
    """The location of the first failure. A record may have passed through several dead-letter topics."""

    @property
    def id(self) -> RecordId:
        return self.record.partition, self.record.offset, self.record.timestamp

    @property
    def source_topics(self) -> tuple[str, ...]:
        """Return every topic that a failure header names as the source, in header order."""
        names = {convention.origin[0] for convention in _detect_conventions(self.record.headers)}
        values = (value for name, value in self.record.headers if value and name and name in names)
        return tuple(dict.fromkeys(value.decode("utf-8", "backslashreplace") for value in values))

    @property
    def may_inherit_origin(self) -> bool:
        """Return whether the origin may come from headers that the record already had when it failed."""
        if self.origin is None:
            return False
        source = self.origin.topic
        current_topic = self.record.topic
        if any(topic != source and not is_retry_topic_of(topic, source) for topic in self.source_topics):
            return True
        first = _detect_conventions(self.record.headers)[0]
        return first.reuses_origin and not (
            is_named_after(current_topic, source) or is_retry_topic_of(current_topic, source)
        )

    @property
    def original_timestamp(self) -> int | None:
        """Return the timestamp of the original record, or None if the dead letter does not carry it."""
        for convention, values in _first_and_latest_failure(self.record):
            if _parse_origin(convention, values) == self.origin:
                if convention.keeps_timestamp:
                    return self.record.timestamp
                return (
                    _parse_big_endian(values.get(convention.timestamp), 8) if convention.timestamp else None
                )
        return None

    def with_origin_in(self, topic: str) -> DeadLetter:
        """Return the dead letter with the origin of its latest failure, if only that origin is in the given topic."""
        if self.origin is not None and self.origin.topic == topic:
            return self
        origins = (_parse_origin(*failure) for failure in _first_and_latest_failure(self.record))
        return next(
            (self._replace(origin=origin) for origin in origins if origin and origin.topic == topic), self
        )

    @property
    def is_partial(self) -> bool:
        """Return whether the dead letter lacks its original's key or value, so that only the original can be
        sent back.
        """
        is_partial = None if self.convention is None else self.convention.is_partial
        return is_partial is not None and is_partial(self.record)

    @property
    def keeps_headers(self) -> bool:
        """Return whether the dead letter can be trusted to have the headers of its original."""
        return self.convention is None or self.convention.keeps_headers

    @property
    def message(self) -> str | None:
        """Return the full, unnormalized error message of the latest failure, if there is one."""
        if self.convention is None:
            return None
        return _header_text(_latest_failure_headers(self.convention, self.record), self.convention.message)

    @property
    def trace(self) -> str | None:
        """Return the stack trace of the latest failure, if there is one."""
        if self.convention is None:
            return None
        return _header_text(_latest_failure_headers(self.convention, self.record), self.convention.trace)

    @property
    def writer(self) -> str | None:
        """Return the name of the framework that wrote the dead letter, if it is known."""
        return None if self.convention is None else self.convention.writer

    @property
    def group(self) -> str | None:
        """Return the consumer group that failed to process the record, if it is known."""
        if self.convention is None:
            return None
        name = _header_text(_latest_failure_headers(self.convention, self.record), (self.convention.group,))
        return name and self.convention.group_prefix + name


def parse_dead_letter(record: Record) -> DeadLetter:
    """Parse a record's failure headers into a dead letter. A record without such headers gets an empty cause."""
    conventions = _detect_conventions(record.headers)
    if not conventions:
        return DeadLetter(record, _create_cause(None, None, None))
    first = conventions[0]
    latest = conventions[-1]
    newest = _latest_failure_headers(latest, record)
    origin = _parse_origin(first, _first_failure_headers(first, record))
    message = _header_text(newest, latest.message)
    exception = _header_text(newest, latest.exception)
    message = message and normalize_error_message(message)
    root_exception, root_message = _root_cause(latest, newest)
    if root_exception == exception and (root_message or "") in (message or ""):
        root_exception = root_message = None
    cause = _create_cause(origin and origin.topic, exception, message, root_exception, root_message)
    return DeadLetter(record, cause, latest, origin)


def normalize_error_message(message: str) -> str:
    """Return the first line of an error message with numbers and IDs replaced by `#`.

    For example, `No customer c42 for order 1562` becomes `No customer # for order #`.
    """
    line = message.strip()[: 4 * _MAX_MESSAGE_LENGTH].partition("\n")[0].strip()
    without_ids = _WORD.sub(lambda word: word[0] if word[0].isalpha() else "#", line)
    return _NUMBERS.sub("#", without_ids)[:_MAX_MESSAGE_LENGTH]


def valid_timestamp(timestamp: int) -> int | None:
    """Return the timestamp, or None if it is missing or too large, as when a producer wrote microseconds or
    nanoseconds.
    """
    return timestamp if 0 <= timestamp <= _MAX_TIMESTAMP_MS else None


def times_sent_back(headers: Headers) -> int:
    """Return how many times a record has been sent back, according to its headers."""
    return max((_parse_decimal(value) or 0 for name, value in headers if name == SENT_BACK_HEADER), default=0)


def application_headers(headers: Headers) -> Headers:
    """Return the application's own headers in order, without failure headers and the send-back counter."""
    conventions = set(_detect_conventions(headers))
    return tuple(
        (name, value)
        for name, value in headers
        if name != SENT_BACK_HEADER
        and not any(convention.is_failure_header(name) for convention in conventions)
    )


def _detect_conventions(headers: Headers) -> list[HeaderConvention]:
    """Return the conventions whose marker headers are present, in the order of the failures."""
    return [CONVENTIONS_BY_MARKER[name] for name, _ in headers if name in CONVENTIONS_BY_MARKER]


def _first_and_latest_failure(
    record: Record,
) -> Iterator[tuple[HeaderConvention, Mapping[str, bytes | None]]]:
    """Yield the convention and the headers of the first failure, then those of the latest."""
    if conventions := _detect_conventions(record.headers):
        yield conventions[0], _first_failure_headers(conventions[0], record)
        yield conventions[-1], _latest_failure_headers(conventions[-1], record)


def _root_cause(
    convention: HeaderConvention, headers: Mapping[str, bytes | None]
) -> tuple[str | None, str | None]:
    """Return the class and normalized message of the innermost exception."""
    exception, message = (_header_text(headers, (name,)) for name in convention.root_cause)
    trace = next((value for name in convention.trace if (value := headers.get(name))), b"")
    if (start := trace.rfind(_CAUSED_BY)) >= 0:
        line = trace[start + len(_CAUSED_BY) : start + 4 * _MAX_MESSAGE_LENGTH].partition(b"\n")[0]
        exception, _, message = line.decode("utf-8", "backslashreplace").strip().partition(":")
    if not exception:
        return None, None
    return exception[:_MAX_MESSAGE_LENGTH], _normalize_root_message(
        (message or "")[: 4 * _MAX_MESSAGE_LENGTH]
    ) or None


@lru_cache(maxsize=1_024)
def _normalize_root_message(message: str) -> str:
    """Replace quoted input, numbers and IDs in a root cause's message with `#`."""
    return normalize_error_message(_QUOTED_INPUT.sub("#", message))


def _first_failure_headers(convention: HeaderConvention, record: Record) -> Mapping[str, bytes | None]:
    """Return each header's value from the first failure."""
    return dict(record.headers if convention.is_newest_first else reversed(record.headers))


def _latest_failure_headers(convention: HeaderConvention, record: Record) -> Mapping[str, bytes | None]:
    """Return each header's value from the latest failure."""
    return dict(reversed(record.headers) if convention.is_newest_first else record.headers)


def _parse_origin(convention: HeaderConvention, headers: Mapping[str, bytes | None]) -> SourceLocation | None:
    """Return the source location named in the failure headers, or None if they name no topic."""
    topic, partition, offset = convention.origin
    name = _header_text(headers, (topic,))
    if name is None:
        return None
    if convention.has_binary_numbers:
        return SourceLocation(
            name, _parse_big_endian(headers.get(partition), 4), _parse_big_endian(headers.get(offset), 8)
        )
    return SourceLocation(name, _parse_decimal(headers.get(partition)), _parse_decimal(headers.get(offset)))


def _header_text(headers: Mapping[str, bytes | None], names: Iterable[str]) -> str | None:
    """Return the decoded value of the first non-empty header among `names`, or None."""
    value = next((value for name in names if name and (value := headers.get(name))), None)
    return None if value is None else value.decode("utf-8", "backslashreplace")


def _parse_decimal(value: bytes | None) -> int | None:
    """Parse a header value as a non-negative decimal integer, or return None if it is not one."""
    return int(value) if value and value.isdigit() and len(value) <= _MAX_DIGITS else None


def _parse_big_endian(value: bytes | None, size: int) -> int | None:
    """Parse a header value as a non-negative big-endian integer of `size` bytes, falling back to decimal text.

    ASCII digits are always read as text, because as a binary integer they would be a partition above 800
    million.
    """
    if value is None or value.isdigit() or len(value) != size:
        return _parse_decimal(value)
    number = int.from_bytes(value, signed=True)
    return number if number >= 0 else None


@lru_cache(maxsize=1_024)
def _create_cause(
    topic: str | None,
    exception: str | None,
    message: str | None,
    root_exception: str | None = None,
    root_message: str | None = None,
) -> FailureCause:
    """Create a failure cause whose ID is a hash of its fields."""
    # Scripts store cause IDs, so a cause without a root exception must keep the ID that it always had.
    root = () if root_exception is None else (root_exception, root_message)
    digest = sha256("\0".join(part or "" for part in (topic, exception, message, *root)).encode())
    return FailureCause(digest.hexdigest()[:_ID_DIGITS], topic, exception, message, *root)
