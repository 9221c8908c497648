"""Extraction and comparison of the trace and correlation IDs in record headers."""

import json
import re
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple
from uuid import UUID

_HEX: Final = "[0-9a-fA-F]"
_TRACEPARENT: Final = re.compile(rf"{_HEX}{{2}}-({_HEX}{{32}})-{_HEX}{{16}}-{_HEX}{{2}}(?:-.*)?")
_TRACE_PATTERNS: Final = {
    "traceparent": _TRACEPARENT,
    "ce_traceparent": _TRACEPARENT,
    "ce-traceparent": _TRACEPARENT,
    "b3": re.compile(rf"({_HEX}{{16,32}})-{_HEX}{{16}}(?:-.*)?"),
    "x-b3-traceid": re.compile(rf"({_HEX}{{16,32}})"),
    "uber-trace-id": re.compile(rf"({_HEX}{{1,32}})(?::|%3[Aa]).*"),
}
"""The patterns that capture the trace ID, keyed by lowercase header name. They omit the span ID, which changes
at each hop.
"""
_CORRELATION_HEADERS: Final = frozenset(
    {"kafkacorrelationid", "correlationid", "xcorrelationid", "xrequestid", "ceid", "traceid", "xtraceid"}
)
"""The names of correlation headers without `-` and `_`, which vary between applications."""
_NUMBER: Final = re.compile(rf"{_HEX}{{12,32}}")
_UUID: Final = re.compile(rf"{_HEX}{{8}}(?:-{_HEX}{{4}}){{3}}-{_HEX}{{12}}")
_BYTES: Final = re.compile(r"0x(?:[0-9a-f]{2})+")
_UUID_BYTES: Final = 16


class Trace(NamedTuple):
    """A trace or correlation ID and the name of the header that carries it."""

    header: str
    id: str
    """The ID as text. Sixteen binary bytes are formatted as a UUID, and other binary values as `0x…`."""


def extract_traces(headers: Iterable[tuple[str, bytes | None]]) -> Iterator[Trace]:
    """Yield the trace and correlation IDs in a record's headers. An all-zero trace ID means no trace and is skipped."""
    for name, value in headers:
        folded = name.lower()
        if not value:
            continue
        if folded in _TRACE_PATTERNS:
            found = _TRACE_PATTERNS[folded].fullmatch(_unquote(value.decode("ascii", "replace")))
            if found is not None and found[1].strip("0"):
                yield Trace(name, found[1])
        elif folded.replace("-", "").replace("_", "") in _CORRELATION_HEADERS and (
            id := _extract_id(_format_header_value(value))
        ):
            yield Trace(name, id)


def parse_trace_id(text: str) -> str:
    """Return the ID in user input, which may be a whole header. Raises ValueError if it is empty or all zeros."""
    if not _unquote(text.strip()).strip().strip("0"):
        raise ValueError(f"{text!r} is not a valid trace ID")
    return _extract_id(text)


def _extract_id(text: str) -> str:
    """Return the trace ID if the text is a whole trace header, and otherwise the text without quotes.

    Some applications put a whole `traceparent` into their correlation ID header.
    """
    bare = _unquote(text.strip()).strip()
    matches = (
        pattern.fullmatch(bare)
        for pattern in _TRACE_PATTERNS.values()
        if pattern is not _TRACE_PATTERNS["uber-trace-id"]
    )
    return next((found[1] for found in matches if found is not None), bare)


def _unquote(text: str) -> str:
    """Decode a JSON string, which Spring's header mapper can write. Return any other text unchanged."""
    if not (text.startswith('"') and text.endswith('"')):
        return text
    try:
        return str(json.loads(text)).encode().decode()  # Rejects the escape of a lone surrogate.
    except ValueError:
        return text


def is_same_trace_id(one: str, other: str) -> bool:
    """Return whether two IDs are equal, ignoring the case and leading zeros of hexadecimal IDs."""
    return _normalize_id(one) == _normalize_id(other)


def trace_id_encodings(id: str) -> tuple[bytes, ...]:
    """Return the byte strings that a header may use for this ID, for searching before records are decoded."""
    if _BYTES.fullmatch(id):
        return id.encode(), bytes.fromhex(id[2:])
    if not (_NUMBER.fullmatch(id) or _UUID.fullmatch(id)):
        escaped = (json.dumps(id, ensure_ascii=is_ascii)[1:-1] for is_ascii in (False, True))
        return tuple(text.encode("utf-8", "surrogateescape") for text in dict.fromkeys([id, *escaped]))
    folded = _normalize_id(id)
    forms = [text.encode() for text in (folded, folded.upper(), id[-len(folded) :])]
    return tuple(dict.fromkeys([*forms, UUID(id).bytes] if _UUID.fullmatch(id) else forms))


def _normalize_id(id: str) -> str:
    """Lowercase a hexadecimal ID or UUID, and strip leading zeros from a hexadecimal ID."""
    if _NUMBER.fullmatch(id):
        return id.lower().lstrip("0")
    return id.lower() if _UUID.fullmatch(id) else id


def _format_header_value(value: bytes) -> str:
    """Format a header value as text if it is printable, as a UUID if it has 16 bytes, and otherwise as hex."""
    text = value.decode("utf-8", "surrogateescape")
    if text.isprintable():
        return text
    return str(UUID(bytes=value)) if len(value) == _UUID_BYTES else f"0x{value.hex()}"
