"""Decides what to write for a line that has two copies of a key or value: its bytes and its decoded JSON."""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.common.schema_ids import PREFIX, has_schema_prefix
from ktui.adapters.records.encoding.digests import has_same_bytes, has_same_content
from ktui.adapters.records.encoding.edits import check_moved_numbers, restore_unchanged
lazy from ktui.adapters.records.decoding.internal_json import may_have_internal_records
lazy from ktui.adapters.records.encoding.formats import EditableFormat

_FIELDS: Final = frozenset(
    part + suffix
    for part in RecordPart
    for suffix in (
        "",
        "_type",
        "_fingerprint",
        "_format",
        "_not_decoded",
        "_digest",
        "_has_unknown_fields",
        "_has_no_id",
    )
)
"""The fields that `ktui tail --json` writes in `decoded`."""
_DATE_OR_TIME: Final = re.compile(r"\d\d:\d\d:|\d{4}-\d\d-")


def decoded_section(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the `decoded` object of a line. Raises ValueError if it has a field that would be ignored."""
    decoded = document.get("decoded")
    if decoded is None:
        return {}
    if not isinstance(decoded, dict):
        raise ValueError('"decoded" must be an object')
    if not decoded.keys() <= _FIELDS:
        name = json.dumps(f"decoded.{min(decoded.keys() - _FIELDS)}")
        raise ValueError(
            f"the field {name} is not part of the `ktui tail --json` format and would be lost. "
            'Edit "decoded.key", "decoded.value" or "headers"'
        )
    return decoded


def digest_of(decoded: Mapping[str, Any], part: RecordPart) -> str | None:
    """Return the digest of a key or value. Hand-written lines and exports before 0.8.0 have none."""
    digest = decoded.get(f"{part}_digest")
    return None if digest is None else str(digest)


def is_raw_edited(decoded: Mapping[str, Any], part: RecordPart, data: bytes | None) -> bool:
    """Return whether the digest shows that the bytes were edited. Raises ValueError if both copies were."""
    digest = digest_of(decoded, part)
    if digest is None or has_same_bytes(digest, data):
        return False
    if not has_same_content(digest, decoded[part]):
        raise ValueError(f'both "{part}" and "decoded.{part}" were edited. Edit only one of them')
    return True


def undecidable(part: RecordPart) -> ValueError:
    """Build the error for copies that differ in a line without a digest."""
    return ValueError(
        f'"{part}" and "decoded.{part}" differ, and without "decoded.{part}_digest" ktui cannot tell which one to '
        f'write. Export the record again with its schema or format, or edit "{part}" and remove "decoded.{part}"'
    )


def _never_decoded(decoded: Mapping[str, Any], part: RecordPart, data: bytes | None) -> ValueError:
    """Build the error for a decoded copy that nothing else in the line describes, as when jq creates one."""
    if (problem := decoded.get(f"{part}_not_decoded")) is not None:
        return ValueError(
            f'the edit added "decoded.{part}" to a {part} that could not be decoded ({problem}). To copy such '
            f"records unchanged, use `if .decoded.{part} then EDIT else . end`"
        )
    advice = (
        f"Skip null {part}s in the edit: `if .{part} then EDIT else . end`"
        if data is None
        else f"Export the record again with its schema, or with `--{part}-format json` for plain JSON"
    )
    return ValueError(
        f'"decoded.{part}" differs from "{part}" and has no digest, so ktui cannot tell which one to write. The edit '
        f"may have added it to a {part} that was not decoded. {advice}"
    )


def resolve_without_schema(document: Mapping[str, Any], part: RecordPart, data: bytes | None) -> bytes | None:
    """Return the bytes to write for a part with a decoded copy that no schema of the target applies to.

    `data` is the raw copy. Raises ValueError if an edit cannot be written.
    """
    decoded = document["decoded"]
    if is_raw_edited(decoded, part, data):
        return data
    digest = digest_of(decoded, part)
    if digest is not None and has_same_content(digest, decoded[part]):
        return data
    name = decoded.get(f"{part}_format")
    if digest is None:
        if not _may_agree(document, part, data):
            raise undecidable(part) if name is not None else _never_decoded(decoded, part, data)
        return data
    assert data is not None
    if name is None:
        raise ValueError(
            f'"decoded.{part}" was edited, but ktui has no schema for the target topic to encode it with. Add '
            "--schema-registry, or a schema file for the topic to the profile"
        )
    return _patch_format(data, str(name), decoded[part], digest, part)


def format_readings(data: bytes, name: str) -> Iterator[object]:
    """Yield the JSON that `ktui tail` may have exported for data in a format."""
    return (each.content for each in _read_format(data, name))


def _read_format(data: bytes, name: str) -> Iterator[EditableFormat]:
    """Yield the ways in which `ktui tail` displays data in a format, if ktui can write that format."""
    for is_spaced in (False, True) if EditableFormat.supports(name) else ():
        with suppress(ValueError):
            yield EditableFormat(data, name, is_spaced=is_spaced)


def _patch_format(data: bytes, name: str, content: object, digest: str, part: RecordPart) -> bytes:
    original = next(
        (each for each in _read_format(data, name) if has_same_content(digest, each.content)), None
    )
    if original is None:
        raise ValueError(
            f'"decoded.{part}" was edited, but ktui cannot encode the format "{name}". Edit "{part}" instead'
        )
    try:
        edited = restore_unchanged(content, original.content)
        check_moved_numbers(content, edited, original.content)
        return data if edited is original.content else original.patch(edited)
    except UnicodeEncodeError:
        raise ValueError(f"invalid {part}: the text contains an unpaired surrogate") from None
    except ValueError as error:
        raise ValueError(f"invalid {part}: {error}") from None


def _may_agree(document: Mapping[str, Any], part: RecordPart, data: bytes | None) -> bool:
    """Return whether a line without a digest shows no sign of an edit, as far as ktui can decode its bytes."""
    decoded = document["decoded"]
    name = decoded.get(f"{part}_format")
    if name is not None and not EditableFormat.supports(str(name)):
        return True
    if f"{part}_type" in decoded or f"{part}_fingerprint" in decoded:
        return True
    if data is None:
        return False
    if name is not None:
        readings = format_readings(data, str(name))
        return any(restore_unchanged(decoded[part], original) is original for original in readings)
    # What remains is JSON with a schema, an internal record, or a copy that an edit with jq has created.
    try:
        original = parse_json_last_wins((data[PREFIX:] if has_schema_prefix(data) else data).decode())
    except ValueError:
        return may_have_internal_records(str(document.get("topic"))) or decoded[part] == document.get(part)
    return _may_display(restore_unchanged(decoded[part], original), original)


def _may_display(shown: object, stored: object) -> bool:
    """Return whether two JSON values differ at most in Connect's logical types, which only the schema names."""
    match shown, stored:
        case dict(), dict():
            return shown.keys() == stored.keys() and all(
                _may_display(shown[name], stored[name]) for name in shown
            )
        case list(), list():
            return len(shown) == len(stored) and all(map(_may_display, shown, stored, strict=False))
        case str(), int():
            return _DATE_OR_TIME.match(shown) is not None
        case int() | float(), {"scale": int(), "value": str()}:
            return True
    return shown is stored
