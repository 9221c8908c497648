"""Creation of the key and value encoders for a topic, from the latest registry schemas or from schema files.

Avro, Protobuf and JSON schemas are supported.
"""

import importlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any, Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.exact_json import describe_json_error, parse_json
from ktui.adapters.common.extras import requires_extra
from ktui.adapters.common.schema_file import SchemaFile, find_schema_file
from ktui.adapters.common.schema_ids import ID_HEADERS, MAGIC, type_reference
from ktui.adapters.records.decoding.registry_client import (
    JSON,
    PROTOBUF,
    RegistryClient,
    RegistryNotFoundError,
    Schema,
    SubjectSchemaId,
)
from ktui.adapters.records.decoding.schema_files import read_schema
from ktui.adapters.records.decoding.writer_schema import WriterSchema, guid_header
from ktui.adapters.records.encoding.encoder import Encode, Encoder
from ktui.adapters.records.encoding.errors import SchemaMismatchError
from ktui.adapters.records.encoding.part_encoder import PartEncoder
from ktui.adapters.records.record import Headers
from ktui.frozen import frozen

_MODULES: Final = {"AVRO": "avro", PROTOBUF: "protobuf", JSON: "json_schema"}


@frozen
class TopicEncoders:
    """The key and value encoders of a topic. An encoder is None if that part has no schema and is sent as given."""

    value: PartEncoder | None = None
    key: PartEncoder | None = None

    def for_part(self, part: RecordPart) -> PartEncoder | None:
        """Return the key or value encoder, or None if that part has no schema."""
        return self.key if part is RecordPart.KEY else self.value

    def for_line(self, given: Mapping[str, Any], headers: Headers = ()) -> TopicEncoders:
        """Return the encoders for the types that a `ktui tail --json` line names.

        Raises ValueError if a schema cannot encode the named type.
        """
        value = None if self.value is None else self.value.for_line(given, RecordPart.VALUE, headers)
        key = None if self.key is None else self.key.for_line(given, RecordPart.KEY, headers)
        return TopicEncoders(value, key)

    def encode_value(self, text: bytes) -> bytes:
        """Encode a line of JSON as a value, or return it unchanged if values have no schema.

        Raises ValueError if the JSON is invalid or does not match the schema.
        """
        return text if self.value is None else self.value.serialize(_parse_input(text))

    def encode_key(self, text: bytes | None) -> bytes | None:
        """Encode a key given as JSON or as unquoted text such as `c42`.

        Returns it unchanged if keys have no schema. Raises ValueError if it does not match the schema.
        """
        if self.key is None or text is None:
            return text
        try:
            return self.key.serialize(_parse_input(text))
        except ValueError as error:
            json_error = error
        try:
            return self.key.serialize(text.decode())
        except ValueError as error:
            raise ValueError(
                f"invalid key: {json_error if isinstance(json_error, SchemaMismatchError) else error}"
            ) from None

    def with_schema_headers(self, headers: Headers, key: bytes | None, value: bytes | None) -> Headers:
        """Return the headers with the schema ID headers of the source record replaced by those of these encoders."""
        if not (headers or (self.value and self.value.header) or (self.key and self.key.header)):
            return ()
        encoders = {part: self.for_part(part) for part in RecordPart}
        replaced = [
            ID_HEADERS[part]
            for part, part_encoder in encoders.items()
            if part_encoder is not None and part_encoder.names_schema
        ]
        result = [header for header in headers if header[0] not in replaced]
        for part, data in ((RecordPart.KEY, key), (RecordPart.VALUE, value)):
            encoder = encoders[part]
            if data is not None and encoder is not None and encoder.header is not None:
                result.append((ID_HEADERS[part], encoder.header))
        return tuple(result)


def fetch_latest_encoders(
    registry: RegistryClient,
    topic: str,
    message: str | None = None,
    *,
    in_headers: bool = False,
    key_subject: str | None = None,
    value_subject: str | None = None,
) -> TopicEncoders:
    """Fetch the latest schemas of a topic and create its encoders. This blocks on the registry.

    `message` selects the Protobuf message for values, which defaults to the first. `in_headers` puts schema IDs
    in headers. The subjects default to TOPIC-key and TOPIC-value.

    Raises `RegistryError` if a request fails, `RegistryNotFoundError` if values have no schema, and ConfigError
    if a schema cannot be used.
    """
    value = _fetch_latest_encoder(registry, value_subject or f"{topic}-value", message, in_headers=in_headers)
    try:
        return TopicEncoders(
            value, _fetch_latest_encoder(registry, key_subject or f"{topic}-key", in_headers=in_headers)
        )
    except RegistryNotFoundError:
        if key_subject:
            raise
        return TopicEncoders(value)


def load_file_encoders(files: Sequence[SchemaFile], topic: str) -> TopicEncoders | None:
    """Create encoders from the schema files configured for a topic, or return None if there are none.

    This blocks, so call it in a thread. Raises ConfigError if a file cannot be used.
    """
    found = {part: find_schema_file(files, topic, part) for part in RecordPart}
    encoders = {
        str(part): _create_part_encoder(
            read_schema(file), file.path, lambda _: (b"", None), has_one_type=True
        )
        for part, file in found.items()
        if file is not None
    }
    return TopicEncoders(**encoders) if encoders else None


def load_matching_encoder(
    registry: RegistryClient | None, written: WriterSchema, data: bytes, type_name: str
) -> PartEncoder:
    """Create an encoder with the same schema, type and prefix that `data` was written with.

    This blocks, so call it in a thread. Raises `RegistryError`, ConfigError or ValueError.
    """
    schema_key = written.schema
    what = f"schema {written.schema}"
    if isinstance(schema_key, SchemaFile):
        schema = read_schema(schema_key)
    elif registry is not None:
        schema = registry.schema(schema_key, is_whole=True)
    else:
        raise ConfigError("no Schema Registry is configured")
    if schema.writing_rules:
        rules = ", ".join(schema.writing_rules)
        raise ConfigError(f"{what} has data contract rules for producers that ktui cannot apply: {rules}")
    prefix = data[: written.start]
    reference = type_reference(data[written.start :]) if schema.kind == PROTOBUF else b""
    default_encoder = _create_part_encoder(
        schema, what, lambda path: (prefix + (reference or path) if prefix else b"", None)
    )
    return (
        default_encoder.by_type(type_name)
        if type_name and default_encoder.by_type is not None
        else default_encoder
    )


def _fetch_latest_encoder(
    registry: RegistryClient, subject: str, message: str | None = None, *, in_headers: bool
) -> PartEncoder:
    """Fetch the latest schema of a subject and create an encoder that writes its ID in a prefix or header."""
    latest = registry.newest(subject)
    if latest.writing_rules:
        raise ConfigError(
            f"the latest schema of {subject} has data contract rules for producers that ktui cannot apply: "
            f"{', '.join(latest.writing_rules)}. Records would be written without the encryption or validation "
            "that the rules require"
        )
    schema = registry.schema(SubjectSchemaId(latest.number, subject), is_whole=True)
    if message is not None and schema.kind != PROTOBUF:
        raise ConfigError(
            f"cannot use message {message}: the latest schema of {subject} is not a Protobuf schema"
        )
    if in_headers and latest.guid is None:
        raise ConfigError(
            "schema IDs in headers require schema GUIDs, which this registry does not provide (Confluent 8 "
            "and later do)"
        )

    def schema_framing(path: bytes) -> tuple[bytes, bytes | None]:
        if in_headers and latest.guid is not None:
            return b"", guid_header(latest.guid, path)
        return bytes([MAGIC]) + latest.number.to_bytes(4, "big") + path, None

    return _create_part_encoder(
        replace(schema, message=message), f"the latest schema of {subject}", schema_framing
    )


def _create_part_encoder(
    schema: Schema,
    what: str,
    framing: Callable[[bytes], tuple[bytes, bytes | None]],
    *,
    has_one_type: bool = False,
) -> PartEncoder:
    """Create a key or value encoder for a schema, which can also switch to the schema's other types.

    `framing` maps Protobuf message indexes to the prefix and the header value. `has_one_type` means that
    records cannot indicate which Protobuf message they contain.
    """

    def build_encoder(schema: Schema, by_type: Callable[[str], PartEncoder] | None = None) -> PartEncoder:
        encoder = create_encoder(schema, what)
        return PartEncoder(encoder.encode, *framing(encoder.path), encoder, by_type)

    @cache
    def by_type(name: str) -> PartEncoder:
        if not types:
            return default_encoder
        if name not in types:
            raise ValueError(f"has type {name}, but {what} encodes {' or '.join(types)}")
        return build_encoder(replace(schema, message=name))

    default_encoder = build_encoder(schema, by_type)
    assert default_encoder.encoder is not None
    types = default_encoder.encoder.types[: 1 if has_one_type and schema.kind == PROTOBUF else None]
    return default_encoder


def create_encoder(schema: Schema, what: str) -> Encoder:
    """Create the encoder for an Avro, Protobuf or JSON schema.

    `what` names the schema in error messages. Raises ConfigError if the schema cannot be used.
    """
    if schema.kind not in _MODULES:
        raise ConfigError(f"{what}: unsupported schema type {schema.kind}")
    try:
        module = importlib.import_module(f"ktui.adapters.records.encoding.{_MODULES[schema.kind]}")
    except ImportError:
        raise ConfigError(f"{what}: encoding {schema.kind} {requires_extra('registry')}") from None
    try:
        encoder: Encoder = module.create_encoder(schema)
    except Exception as error:  # noqa: BLE001 - each library has errors of its own for what is not a schema
        reason = str(error).partition("\n")[0] or type(error).__name__
        raise ConfigError(f"{what} cannot be used: {reason}") from None
    encode_read = None if encoder.encode_read is None else _with_mismatch_errors(encoder.encode_read)
    return encoder._replace(encode=_with_mismatch_errors(encoder.encode), encode_read=encode_read)


def _with_mismatch_errors(encode: Encode) -> Encode:
    """Wrap an encode function so that unpaired surrogates and excessive nesting raise `SchemaMismatchError`."""

    def checked(content: object) -> bytes:
        try:
            return encode(content)
        except UnicodeEncodeError:
            raise SchemaMismatchError("", "the text contains an unpaired surrogate") from None
        except RecursionError:
            raise SchemaMismatchError("", "the data is nested too deeply") from None

    return checked


def _parse_input(text: bytes) -> object:
    """Parse user input as JSON. Raises ValueError if it is invalid."""
    try:
        return parse_json(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"invalid JSON: {describe_json_error(error)}") from None
