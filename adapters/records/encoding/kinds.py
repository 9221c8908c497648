"""Creation of an encoder for a schema of any supported type."""

from __future__ import annotations

import importlib
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.decoding.registry_client import JSON, PROTOBUF, Schema
from ktui.adapters.records.encoding.encoder import Encode, Encoder
from ktui.adapters.records.encoding.misfit import SchemaMismatchError

_MODULES: Final = {"AVRO": "avro", PROTOBUF: "protobuf", JSON: "json_schema"}


def create_encoder(schema: Schema, what: str) -> Encoder:
    """Create the encoder for an Avro, Protobuf or JSON schema.

    `what` names the schema in error messages. Raises ConfigError if the schema cannot be used.
    """
    if schema.kind not in _MODULES:
        raise ConfigError(f"{what}: unsupported schema type {schema.kind}")
    try:
        module = importlib.import_module(f"ktui.adapters.records.encoding.{_MODULES[schema.kind]}")
    except ImportError:
        raise ConfigError(f"{what}: encoding {schema.kind} requires kafka-ktui[registry]") from None
    try:
        encoder: Encoder = module.encoder_of(schema)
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
