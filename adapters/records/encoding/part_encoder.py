"""Keys or values of one topic by one schema: of JSON, and of lines that tell of bytes which are there already."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.exact_json import last_of_each, parse_json, restored
from ktui.adapters.records.decoding.written_by import written_by
from ktui.adapters.records.encoding.encoder import Encode, Encoder, bytes_in
from ktui.adapters.records.encoding.misfit import Misfit
from ktui.adapters.records.record import Headers
from ktui.frozen import frozen


@frozen
class PartEncoder:
    """Of keys or values."""

    encode: Encode
    before: bytes = b""
    """What stands before the content."""
    header: bytes | None = None
    """What names the schema in a header in its place."""
    encoder: Encoder | None = None
    """The same with what reads it again, for lines that tell of bytes."""
    by_type: Callable[[str], PartEncoder] | None = None
    """The same for another type of its schema. ValueError where it has none of this name, and says which it has."""

    @property
    def names_schema(self) -> bool:
        return bool(self.before) or self.header is not None

    def of(self, content: object) -> bytes:
        """Misfit."""
        return self.before + self.encode(content)

    def for_line(self, given: Mapping[str, Any], part: RecordPart, headers: Headers = ()) -> PartEncoder:
        """For the type that the line names, if it names one. ValueError."""
        decoded = _decoded(given)
        name = decoded.get(f"{part}_type")
        if self.by_type is None or part not in decoded:
            return self
        if name is None:
            return self._by_path(bytes_in(given.get(part)), part, headers) or self
        try:
            return self.by_type(str(name))
        except ValueError as error:
            advice = (
                f"to encode it that way anyway, pipe the input through `jq -c 'del(.decoded.{part}_type)'`"
            )
            raise ValueError(f"the {part} {error}; {advice}") from None

    def _by_path(self, data: bytes | None, part: RecordPart, headers: Headers) -> PartEncoder | None:
        """Files of older releases name no types, and bytes of Protobuf say which message of their schema they are."""
        written = None if data is None else written_by(data, part, headers)
        if data is None or written is None or self.by_type is None:
            return None
        if self.encoder is None or self.encoder.reader is None or not self.encoder.path:
            return None
        try:
            return self.by_type(self.encoder.reader.type_of(written.message_path + data[written.start :]))
        except Exception:  # noqa: BLE001 - there may be no such message, or none but one is to be written
            return None

    def of_document(self, given: Mapping[str, Any], part: RecordPart, headers: Headers = ()) -> bytes | None:
        """Of a line as `ktui tail --json` writes it, or with any JSON as key or value. ValueError.

        The bytes that a line tells of are taken as they are where they still mean what `decoded` says.
        """
        decoded = _decoded(given)
        problem = decoded.get(f"{part}_not_decoded")
        if problem is not None:
            raise ValueError(f"the {part} was not decoded when it was exported: {problem}")
        told, name = given.get(part), str(part)
        data = bytes_in(told)
        if name in decoded and data is None:
            changed = "null" if told is None else "no longer the original bytes"
            raise ValueError(
                f'"{part}" is {changed}, but "decoded" also has a {part}; remove the one you do not want to send'
            )
        if told is None:
            return None
        try:
            if data is None or name not in decoded:
                if data is not None and written_by(data, part, headers) is not None:
                    raise ValueError(
                        "it uses a schema but was not decoded; export it again with --schema-registry"
                    )
                return self._of_content_or_text(told)
            return self._again(data, decoded[name], decoded.get(f"{part}_fingerprint"), part, headers)
        except RecursionError:
            raise ValueError(f"the {part} is nested too deeply") from None
        except ValueError as error:
            raise ValueError(f"invalid {part}: {error}") from None

    def _of_content_or_text(self, content: object) -> bytes:
        """A text may hold the JSON that fits: so records without a schema are copied to a topic that has one."""
        try:
            return self.of(content)
        except Misfit:
            if not isinstance(content, str) or content[:1] not in ("{", "["):
                raise
        return self.of(parse_json(content))

    def _again(
        self, data: bytes, content: object, fingerprint: object, part: RecordPart, headers: Headers
    ) -> bytes:
        if self.encoder is None or self.encoder.reader is None:
            return self.of(content)
        reader = self.encoder.reader
        if fingerprint is None and self.before and data.startswith(self.before):
            fingerprint = reader.fingerprint  # Older releases wrote none. The same id is the same schema.
        if reader.fingerprint not in ("", fingerprint):
            payloads: Iterable[bytes] = ()
        else:
            payloads = _payloads(data, part, headers, has_path=bool(self.encoder.path))
        for payload in payloads:
            try:
                original = last_of_each(reader(self.encoder.path + payload))
            except Exception:  # noqa: BLE001 - each library has errors of its own for bytes that do not fit
                continue
            is_same = repr(content) == repr(original)  # As a rule, and found at once.
            content = original if is_same else restored(content, original)
            if content is original:
                return self.before + payload if self.names_schema else data
        return self.before + (self.encoder.encode_read or self.encode)(content)


def _payloads(data: bytes, part: RecordPart, headers: Headers, *, has_path: bool) -> Iterator[bytes]:
    """What may be the content: bytes begin with a schema's id, or a header or a file named the schema."""
    written = written_by(data, part, headers)
    if written is not None:
        payload = data[written.start :]
        if has_path:
            from ktui.adapters.records.decoding.protobuf import message_path

            try:
                payload = payload if written.message_path else payload[message_path(payload)[1] :]
            except ValueError:
                return
        yield payload
    yield data


def _decoded(given: Mapping[str, Any]) -> Mapping[str, Any]:
    decoded = given.get("decoded")
    return decoded if isinstance(decoded, dict) else {}
