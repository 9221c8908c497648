"""Encoding of the keys or values of one topic, from JSON or from exported records that include their original bytes."""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.exact_json import parse_json, parse_json_last_wins
from ktui.adapters.common.schema_ids import type_reference
from ktui.adapters.records.decoding.writer_schema import detect_writer_schema
from ktui.adapters.records.encoding.copies import (
    decoded_section,
    digest_of,
    is_raw_edited,
    resolve_without_schema,
    undecidable,
)
from ktui.adapters.records.encoding.digests import has_same_content, was_rounded
from ktui.adapters.records.encoding.edits import check_moved_numbers, restore_unchanged
from ktui.adapters.records.encoding.encoder import Encode, Encoder, bytes_from_json, bytes_to_json
from ktui.adapters.records.encoding.errors import SchemaMismatchError
from ktui.adapters.records.record import Headers
from ktui.frozen import frozen
lazy from ktui.adapters.records.decoding.protobuf import message_path

_ESCAPED_BYTE: Final = re.compile(r"\\\\x([89a-f][0-9a-f])")
"""Matches, in the `repr` of decoded JSON, how a byte of an Avro string is displayed if it is not UTF-8."""


@frozen
class PartEncoder:
    """An encoder for the keys or the values of a topic, which also adds the schema ID."""

    encode: Encode
    before: bytes = b""
    """The prefix that precedes the payload."""
    header: bytes | None = None
    """The header value that identifies the schema, used instead of a prefix."""
    encoder: Encoder | None = None
    """The underlying encoder, whose reader checks the original bytes of exported records."""
    by_type: Callable[[str], PartEncoder] | None = None
    """A function that returns the encoder for another type in the schema.

    It raises ValueError, listing the available types, if the name is unknown.
    """

    @property
    def names_schema(self) -> bool:
        """Return whether encoded records identify their schema with a prefix or a header."""
        return bool(self.before) or self.header is not None

    def serialize(self, content: object) -> bytes:
        """Encode JSON and prepend the schema prefix. Raises `SchemaMismatchError` if it does not match the schema."""
        return self.before + self.encode(content)

    def for_line(self, given: Mapping[str, Any], part: RecordPart, headers: Headers = ()) -> PartEncoder:
        """Return the encoder for the type that an exported record names, or this encoder if it names none.

        Raises ValueError if the schema has no such type.
        """
        decoded = decoded_section(given)
        name = decoded.get(f"{part}_type")
        if self.by_type is None or part not in decoded or f"{part}_format" in decoded:
            return self
        if name is None:
            return self._for_message_path(bytes_from_json(given.get(part)), part, headers) or self
        try:
            return self.by_type(str(name))
        except ValueError as error:
            advice = f"to use this schema anyway, pipe the input through `jq -c 'del(.decoded.{part}_type)'`"
            raise ValueError(f"the {part} {error}; {advice}") from None

    def _for_message_path(self, data: bytes | None, part: RecordPart, headers: Headers) -> PartEncoder | None:
        """Return the encoder selected by the Protobuf message indexes in the original bytes, or None.

        Exports from older releases do not include type names.
        """
        reference = None if data is None else detect_writer_schema(data, part, headers)
        if data is None or reference is None or self.by_type is None:
            return None
        if self.encoder is None or self.encoder.reader is None or not self.encoder.path:
            return None
        try:
            return self.by_type(self.encoder.reader.type_of(reference.message_path + data[reference.start :]))
        except Exception:  # noqa: BLE001 - there may be no such message, or none but one is to be written
            return None

    def encode_document(
        self, given: Mapping[str, Any], part: RecordPart, headers: Headers = ()
    ) -> bytes | None:
        """Encode the key or value of a `ktui tail --json` line, or of a document with any JSON as key or value.

        Whatever was not edited keeps its bytes. Raises ValueError if the document cannot be encoded.
        """
        decoded = decoded_section(given)
        problem = decoded.get(f"{part}_not_decoded")
        if problem is not None:
            raise ValueError(f"the {part} was not decoded when it was exported: {problem}")
        raw = given.get(part)
        data = bytes_from_json(raw)
        if part not in decoded:
            return self._encode_undecoded(raw, data, part, headers)
        if f"{part}_format" in decoded:
            resolved = resolve_without_schema(given, part, data)
            raw = raw if resolved is None or resolved is data else bytes_to_json(resolved)
            return self._encode_undecoded(raw, resolved, part, headers)
        if is_raw_edited(decoded, part, data):
            if data is None:
                return None if raw is None else self._encode_replacement(raw, decoded, part)
            return self._encode_edited_bytes(data, decoded, part, headers)
        if data is None:
            changed = "null" if raw is None else "no longer the original bytes"
            raise ValueError(
                f'"{part}" is {changed}, but "decoded" also has a {part}; remove the {part} that you do not '
                "want to send"
            )
        return self._reencode(data, decoded, part, headers)

    def _encode_undecoded(
        self, raw: object, data: bytes | None, part: RecordPart, headers: Headers
    ) -> bytes | None:
        """Encode a key or value that no schema has decoded. `data` is its bytes, unless it is other JSON."""
        if raw is None:
            return None
        with _naming_part(part):
            if data is not None and detect_writer_schema(data, part, headers) is not None:
                raise ValueError(
                    "the data uses a schema but was not decoded; export the record again with --schema-registry"
                )
            return self._encode_json_or_text(raw)

    def _encode_json_or_text(self, content: object) -> bytes:
        """Encode a JSON value, or else the JSON inside a string.

        This allows records without a schema to be copied to a topic that has a schema.
        """
        try:
            return self.serialize(content)
        except SchemaMismatchError:
            if not isinstance(content, str) or content[:1] not in ("{", "["):
                raise
        return self.serialize(parse_json(content))

    def _encode_edited_bytes(
        self, data: bytes, decoded: Mapping[str, Any], part: RecordPart, headers: Headers
    ) -> bytes:
        """Write bytes that were edited, if they are a payload of this schema or JSON that matches it."""
        if self._fingerprint == decoded.get(f"{part}_fingerprint", ""):
            for payload, _ in self._readings(data, part, headers):
                return self._frame(payload, data, payload)
        if data[:1] in (b"{", b"["):
            with _naming_part(part):
                content = parse_json(data)
            return self._encode_replacement(content, decoded, part)
        raise ValueError(
            f'"{part}" was edited, but its bytes do not match the schema of the target topic. Edit '
            f'"decoded.{part}" instead'
        )

    def _encode_replacement(self, content: object, decoded: Mapping[str, Any], part: RecordPart) -> bytes:
        """Encode JSON that replaced the bytes, unless it may be a copy of the decoded JSON that lacks data."""
        if decoded.get(f"{part}_has_unknown_fields") or was_rounded(digest_of(decoded, part) or "", content):
            raise ValueError(
                f'"{part}" was replaced with JSON, which would lose unknown fields or digits of the original bytes. '
                f'Edit "decoded.{part}" instead, or remove that field'
            )
        with _naming_part(part):
            return self.before + self._encode_decoded(content)

    def _reencode(self, data: bytes, decoded: Mapping[str, Any], part: RecordPart, headers: Headers) -> bytes:
        """Apply any edit of the decoded JSON to the original payload, or encode that JSON if the layouts differ."""
        content = decoded[part]
        digest = digest_of(decoded, part)
        is_readable = False
        for payload, original in self._original_readings(data, decoded, part, headers):
            is_same = repr(content) == repr(original)  # The common case, and cheap to check.
            edited = original if is_same else restore_unchanged(content, original)
            is_readable = True
            if digest is None:
                if edited is original or self._has_same_fields(content, original):
                    return self._frame(payload, data, payload)
            elif is_same and decoded.get(f"{part}_fingerprint", "") == self._fingerprint:
                return self._frame(payload, data, payload)
            elif has_same_content(digest, original):  # This schema reads the bytes as the source's did.
                with _naming_part(part):
                    check_moved_numbers(content, edited, original)
                    return self._frame(self._patch(payload, original, edited), data, payload)
            elif has_same_content(digest, content) and self._is_protobuf and _is_part_of(content, original):
                return self._frame(payload, data, payload)
        if digest is None and is_readable:
            raise undecidable(part)
        _check_complete(data, decoded, part)
        with _naming_part(part):
            return self.before + self._encode_decoded(content)

    @property
    def _fingerprint(self) -> str:
        return self.encoder.reader.fingerprint if self.encoder and self.encoder.reader else ""

    @property
    def _is_protobuf(self) -> bool:
        return self.encoder is not None and bool(self.encoder.path)

    def _encode_decoded(self, content: object) -> bytes:
        return ((self.encoder and self.encoder.encode_read) or self.encode)(content)

    def _patch(self, payload: bytes, original: object, edited: object) -> bytes:
        if edited is original:
            return payload
        if self.encoder is None or self.encoder.patch is None:
            return self._encode_decoded(edited)
        return self.encoder.patch(payload, original, edited)

    def _frame(self, payload: bytes, data: bytes, old_payload: bytes) -> bytes:
        """Prefix a payload with this schema's ID or, for a schema file, with what preceded `old_payload` in `data`."""
        return (self.before if self.names_schema else data[: len(data) - len(old_payload)]) + payload

    def _has_same_fields(self, content: object, original: object) -> bool:
        """Return whether Protobuf JSON lacks only fields that have their default value in `original`."""
        if not self._is_protobuf or self.encoder is None or self.encoder.reader is None:
            return False
        try:
            return (
                parse_json_last_wins(self.encoder.reader(self.encoder.path + self.encode(content)))
                == original
            )
        except ValueError:
            return False

    def exact_contents(
        self, data: bytes, decoded: Mapping[str, Any], part: RecordPart, headers: Headers
    ) -> Iterator[object]:
        """Yield the JSON of unedited bytes, if this schema can read them."""
        return (content for _, content in self._original_readings(data, decoded, part, headers))

    def _original_readings(
        self, data: bytes, decoded: Mapping[str, Any], part: RecordPart, headers: Headers
    ) -> Iterator[tuple[bytes, object]]:
        """Yield the readings of unedited bytes, unless the line shows that they have another layout or type."""
        fingerprint = decoded.get(f"{part}_fingerprint")
        if fingerprint is None and (not self._fingerprint or (self.before and data.startswith(self.before))):
            fingerprint = self._fingerprint  # Older exports have none, but the same ID is the same schema.
        if self._is_protobuf:  # Its fields are numbered, so another version of the schema can read them.
            yield from self._readings(data, part, headers)
        elif fingerprint == self._fingerprint and self.encoder and self.encoder.reader:
            name = decoded.get(f"{part}_type")
            for payload, content in self._readings(data, part, headers):
                if (
                    name is None
                    or len(self.encoder.types) < 2
                    or name == self.encoder.reader.type_of(payload)
                ):
                    yield payload, content

    def _readings(self, data: bytes, part: RecordPart, headers: Headers) -> Iterator[tuple[bytes, object]]:
        """Yield each payload in the data that this schema can read, with its JSON."""
        if self.encoder is None or (reader := self.encoder.reader) is None:
            return
        for payload in _candidate_payloads(data, part, headers, has_path=self._is_protobuf):
            # Older exports have the underlying values.
            for read in filter(None, (reader.read, reader.read_underlying)):
                try:
                    content = parse_json_last_wins(read(self.encoder.path + payload))
                except Exception:  # noqa: BLE001 - each library has errors of its own for bytes that do not fit
                    continue
                yield payload, content


@contextmanager
def _naming_part(part: RecordPart) -> Iterator[None]:
    """Name the key or value in the errors of encoding it."""
    try:
        yield
    except UnicodeEncodeError:
        raise ValueError(f"invalid {part}: the text contains an unpaired surrogate") from None
    except ValueError as error:
        raise ValueError(f"invalid {part}: {error}") from None


def _is_part_of(content: object, whole: object) -> bool:
    """Return whether `whole` is `content` with more fields."""
    if isinstance(content, dict) and isinstance(whole, dict):
        return all(name in whole and _is_part_of(value, whole[name]) for name, value in content.items())
    if isinstance(content, list) and isinstance(whole, list):
        return len(content) == len(whole) and all(map(_is_part_of, content, whole, strict=False))
    return restore_unchanged(content, whole) is whole


def _check_complete(data: bytes, decoded: Mapping[str, Any], part: RecordPart) -> None:
    """Raise ValueError if encoding the decoded JSON alone would lose or change data that was not edited."""
    content = decoded[part]
    digest = digest_of(decoded, part)
    if decoded.get(f"{part}_has_unknown_fields"):
        raise ValueError(
            f"the {part} has fields that its schema lacks, which the different schema of the target topic would "
            f"lose. Export the record with the producer's schema, or drop those fields with "
            f"`jq -c 'del(.decoded.{part}_has_unknown_fields)'`"
        )
    if digest is not None and was_rounded(digest, content):
        raise ValueError(
            f'the pipeline rounded large numbers in "decoded.{part}", and the different schema of the target topic '
            "cannot read the original bytes. Use jq 1.7 or later"
        )
    for digits in _ESCAPED_BYTE.findall(repr(content)):
        if int(digits, 16) in data and rf"\x{digits}".encode() not in data:
            raise ValueError(
                f"the {part} has text that is not UTF-8, which would change in the different schema of the target "
                f'topic. Replace \\x{digits} in "decoded.{part}"'
            )


def _candidate_payloads(
    data: bytes, part: RecordPart, headers: Headers, *, has_path: bool
) -> Iterator[bytes]:
    """Yield the possible payloads of the data: first without its schema prefix, then unchanged."""
    reference = detect_writer_schema(data, part, headers)
    if reference is not None:
        payload = data[reference.start :]
        if has_path:
            try:
                if not reference.message_path:
                    payload = payload[len(type_reference(payload)) or message_path(payload)[1] :]
            except ValueError:
                return
        yield payload
    yield data
