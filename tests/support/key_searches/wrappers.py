"""The ways in which producers store an identifier in a key."""

import hashlib
import json
from base64 import b64encode
from collections.abc import Callable
from enum import Enum
from typing import NamedTuple

from google.protobuf import descriptor_pb2
from google.protobuf.wrappers_pb2 import Int64Value, StringValue

from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry


class Kind(Enum):
    UNDERSTOOD = "the identifier finds the key"
    STRUCTURED = "the identifier is one of several fields"
    FOREIGN = "the identifier is in text of an unknown syntax"
    BINARY = "the identifier is in an unknown binary format"
    FRAMED = "the key names a schema, but there is no registry"
    RANDOM = "the identifier is hashed"


class Wrapper(NamedTuple):
    kind: Kind
    write: Callable[[str], bytes]
    is_numeric: bool = False
    """Whether the wrapper stores only integers."""
    needs_registry: bool = False


def _json(content: object) -> bytes:
    return json.dumps(content, separators=(",", ":"), ensure_ascii=False).encode()


def _protobuf(text: str) -> bytes:
    return StringValue(value=text).SerializeToString()


def _framed_avro(text: str) -> bytes:
    return framed(1, avro("string", text))


def _framed_protobuf(text: str) -> bytes:
    return framed(3, b"\0" + _protobuf(text))


WRAPPERS = {
    "plain": Wrapper(Kind.UNDERSTOOD, str.encode),
    "json-string": Wrapper(Kind.UNDERSTOOD, _json),
    "json": Wrapper(Kind.UNDERSTOOD, lambda text: _json({"id": text})),
    "json-number": Wrapper(Kind.UNDERSTOOD, lambda text: _json({"id": int(text)}), is_numeric=True),
    "json-nested": Wrapper(Kind.UNDERSTOOD, lambda text: _json({"pk": {"id": text}})),
    "envelope": Wrapper(Kind.UNDERSTOOD, lambda text: _json({"schema": None, "payload": {"id": text}})),
    "string-in-string": Wrapper(Kind.UNDERSTOOD, lambda text: _json({"id": _json(text).decode()})),
    "json-in-string": Wrapper(Kind.UNDERSTOOD, lambda text: _json({"id": json.dumps({"$oid": text})})),
    "struct": Wrapper(Kind.UNDERSTOOD, lambda text: f"Struct{{id={text}}}".encode()),
    "long": Wrapper(Kind.UNDERSTOOD, lambda text: int(text).to_bytes(8), is_numeric=True),
    "avro": Wrapper(Kind.UNDERSTOOD, _framed_avro, needs_registry=True),
    "avro-long": Wrapper(
        Kind.UNDERSTOOD, lambda text: framed(2, avro("long", int(text))), is_numeric=True, needs_registry=True
    ),
    "protobuf": Wrapper(Kind.UNDERSTOOD, _framed_protobuf, needs_registry=True),
    "composite": Wrapper(Kind.STRUCTURED, lambda text: _json({"shop": "x", "id": text})),
    "composite-in-string": Wrapper(
        Kind.STRUCTURED, lambda text: _json({"id": _json({"shop": "x", "no": text}).decode()})
    ),
    "to-string": Wrapper(Kind.FOREIGN, lambda text: f"Key(id={text})".encode()),
    "call-in-string": Wrapper(Kind.FOREIGN, lambda text: _json({"id": f'ObjectId("{text}")'})),
    "bare-protobuf": Wrapper(Kind.BINARY, _protobuf),
    "bare-protobuf-pair": Wrapper(Kind.BINARY, lambda text: _protobuf(text) + b"\x10\xac\x02"),
    "bare-protobuf-long": Wrapper(
        Kind.BINARY, lambda text: Int64Value(value=int(text)).SerializeToString() + b"\x12\x06xxxxxx", True
    ),
    "bare-avro-pair": Wrapper(Kind.BINARY, lambda text: avro("string", text) + avro("int", 1)),
    "c-string": Wrapper(Kind.BINARY, lambda text: text.encode() + b"\0"),
    "avro-without-registry": Wrapper(Kind.FRAMED, _framed_avro),
    "protobuf-without-registry": Wrapper(Kind.FRAMED, _framed_protobuf),
    "md5": Wrapper(Kind.RANDOM, lambda text: hashlib.md5(text.encode()).digest()),
    "sha1": Wrapper(Kind.RANDOM, lambda text: hashlib.sha1(text.encode()).digest()),
    "sha256": Wrapper(Kind.RANDOM, lambda text: hashlib.sha256(text.encode()).digest()),
}


def register_schemas(registry: StubRegistry) -> None:
    """Add the schemas of the wrappers that need a registry."""
    for number, kind in (1, "string"), (2, "long"):
        registry.add(number, {"type": "record", "name": "Key", "fields": [{"name": "id", "type": kind}]})
    file = descriptor_pb2.FileDescriptorProto(name="key.proto", syntax="proto3")
    file.message_type.add(name="Key").field.add(name="id", number=1, type="TYPE_STRING")
    registry.add(3, b64encode(file.SerializeToString()).decode(), "PROTOBUF")
