"""Encoding of the keys or values of one topic, from JSON or from exported records that include their original bytes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import product
from typing import Any

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.exact_json import parse_json, parse_json_last_wins, restore_unchanged
from ktui.adapters.records.decoding.writer_schema import detect_writer_schema
from ktui.adapters.records.encoding.encoder import Encode, Encoder, bytes_from_json
from ktui.adapters.records.encoding.errors import SchemaMismatchError
from ktui.adapters.records.record import Headers
from ktui.frozen import frozen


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
        decoded = _decoded_section(given)
        name = decoded.get(f"{part}_type")
        if self.by_type is None or part not in decoded:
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

        The original bytes are reused if they still decode to the content of `decoded`. Raises ValueError if the
        document cannot be encoded.
        """
        decoded = _decoded_section(given)
        problem = decoded.get(f"{part}_not_decoded")
        if problem is not None:
            raise ValueError(f"the {part} was not decoded when it was exported: {problem}")
        raw, name = given.get(part), str(part)
        data = bytes_from_json(raw)
        if name in decoded and data is None:
            changed = "null" if raw is None else "no longer the original bytes"
            raise ValueError(
                f'"{part}" is {changed}, but "decoded" also has a {part}; remove the {part} that you do not '
                "want to send"
            )
        if raw is None:
            return None
        try:
            if data is None or name not in decoded:
                if data is not None and detect_writer_schema(data, part, headers) is not None:
                    raise ValueError(
                        "the data uses a schema but was not decoded; export the record again with "
                        "--schema-registry"
                    )
                return self._encode_json_or_text(raw)
            return self._reencode(data, decoded[name], decoded.get(f"{part}_fingerprint"), part, headers)
        except RecursionError:
            raise ValueError(f"the {part} is nested too deeply") from None
        except ValueError as error:
            raise ValueError(f"invalid {part}: {error}") from None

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

    def _reencode(
        self, data: bytes, content: object, fingerprint: object, part: RecordPart, headers: Headers
    ) -> bytes:
        """Reuse the original payload if it still decodes to `content`, and otherwise encode `content`."""
        if self.encoder is None or self.encoder.reader is None:
            return self.serialize(content)
        reader = self.encoder.reader
        if fingerprint is None and self.before and data.startswith(self.before):
            fingerprint = reader.fingerprint  # Older exports have none, but the same ID is the same schema.
        if reader.fingerprint not in ("", fingerprint):
            payloads: Iterable[bytes] = ()
        else:
            payloads = _candidate_payloads(data, part, headers, has_path=bool(self.encoder.path))
        # Older exports have the underlying values.
        for payload, read in product(payloads, filter(None, (reader.read, reader.read_underlying))):
            try:
                original = parse_json_last_wins(read(self.encoder.path + payload))
            except Exception:  # noqa: BLE001 - each library has errors of its own for bytes that do not fit
                continue
            is_same = repr(content) == repr(original)  # The common case, and cheap to check.
            content = original if is_same else restore_unchanged(content, original)
            if content is original:
                return self.before + payload if self.names_schema else data
        return self.before + (self.encoder.encode_read or self.encode)(content)


def _candidate_payloads(
    data: bytes, part: RecordPart, headers: Headers, *, has_path: bool
) -> Iterator[bytes]:
    """Yield the possible payloads of the data: first without its schema prefix, then unchanged."""
    reference = detect_writer_schema(data, part, headers)
    if reference is not None:
        payload = data[reference.start :]
        if has_path:
            from ktui.adapters.records.decoding.protobuf import message_path

            try:
                payload = payload if reference.message_path else payload[message_path(payload)[1] :]
            except ValueError:
                return
        yield payload
    yield data


def _decoded_section(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the `decoded` object of an exported record, without the parts that were decoded without a schema."""
    decoded = document.get("decoded")
    if not isinstance(decoded, dict):
        return {}
    return {name: content for name, content in decoded.items() if f"{name}_format" not in decoded}
