"""Generates random schemas in every format, with payloads that match them."""

import base64
import io
import json
import random
import struct
from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

import fastavro
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from ktui.adapters.records.decoding.protobuf_builtins import BUILTIN_DESCRIPTORS


class GeneratedSchema(NamedTuple):
    """A generated schema and its `payload`, which is the bytes after the schema ID."""

    kind: str
    schema: str
    """The schema's text, or a descriptor in Base64."""
    payload: Callable[[random.Random], bytes]


def schemas(chance: random.Random) -> Iterator[GeneratedSchema]:
    while True:
        yield _avro(chance)
        yield _protobuf(chance)
        yield GeneratedSchema("JSON", "{}", lambda chance: _json(chance, 3).encode())


TEXTS: Final = ("", "c42", "Zürich \U0001f680", '{"a": 1}', "2026-01-02", "\0\x1b[2J\x7f", "NaN", "5")
_LOGICAL: Final[tuple[dict[str, Any], ...]] = (
    {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 4},
    {"type": "int", "logicalType": "date"},
    {"type": "int", "logicalType": "time-millis"},
    {"type": "long", "logicalType": "time-micros"},
    {"type": "long", "logicalType": "timestamp-millis"},
    {"type": "long", "logicalType": "timestamp-micros"},
    {"type": "long", "logicalType": "timestamp-nanos"},
    {"type": "long", "logicalType": "local-timestamp-millis"},
    {"type": "string", "logicalType": "uuid"},
)
_PLAIN: Final = ("null", "boolean", "int", "long", "float", "double", "string", "bytes")


def text(chance: random.Random) -> str:
    return chance.choice(TEXTS)


def number(chance: random.Random, bits: int) -> int:
    return chance.choice(
        (0, -1, 1, 5, (1 << bits) - 1, -(1 << bits), chance.randrange(-(1 << bits), 1 << bits))
    )


def _avro(chance: random.Random) -> GeneratedSchema:
    names: list[str] = []
    schema = _type(chance, 3, names) if chance.random() < 0.3 else _record(chance, 3, names)
    known: dict[str, Any] = {}
    plain = fastavro.parse_schema(without_logical(schema), named_schemas=known)

    def payload(chance: random.Random) -> bytes:
        target = io.BytesIO()
        fastavro.schemaless_writer(target, plain, _value(chance, plain, known))  # type: ignore[arg-type]
        return target.getvalue()

    return GeneratedSchema("AVRO", json.dumps(schema), payload)


def _record(chance: random.Random, depth: int, names: list[str]) -> Any:
    names.append(f"T{len(names)}")
    name = names[-1]
    fields = [
        {"name": f"f{at}", "type": _type(chance, depth - 1, names)} for at in range(chance.randrange(1, 5))
    ]
    fields[0]["type"] = _filled(fields[0]["type"])
    return {"type": "record", "name": name, "namespace": "shop", "fields": fields}


def _filled(schema: Any) -> Any:
    """Return a schema whose values take at least one byte. Arrays of zero-byte items are not decoded."""
    return "int" if schema == "null" else schema


def _type(chance: random.Random, depth: int, names: list[str]) -> Any:
    kind = chance.choice(
        (
            "plain",
            "plain",
            "logical",
            *(("record", "array", "map", "union", "union", "named") if depth else ()),
        )
    )
    match kind:
        case "logical":
            return chance.choice(_LOGICAL)
        case "record":
            return _record(chance, depth, names)
        case "array":
            return {"type": "array", "items": _filled(_type(chance, depth - 1, names))}
        case "map":
            return {"type": "map", "values": _type(chance, depth - 1, names)}
        case "named":
            return _named(chance, names)
        case "union":
            records = [_record(chance, depth, names) for _ in range(chance.randrange(3))]
            others = chance.sample(
                (*_PLAIN, chance.choice(_LOGICAL), _named(chance, names)), chance.randrange(1, 5)
            )
            branches = {_branch(one): one for one in (*records, *others)}
            return chance.sample([*branches.values()], len(branches))
    return chance.choice(_PLAIN)


def _named(chance: random.Random, names: list[str]) -> Any:
    names.append(f"T{len(names)}")
    if chance.random() < 0.5:
        return {"type": "enum", "name": names[-1], "symbols": ["c42", "NEW"]}
    logical = chance.choice(
        ({"logicalType": "decimal", "precision": 28, "scale": 2}, {"logicalType": "duration"}, {})
    )
    return {"type": "fixed", "name": names[-1], "size": 12, **logical}


def _branch(schema: Any) -> str:
    return str(schema if isinstance(schema, str) else schema.get("name", schema["type"]))


def without_logical(schema: Any) -> Any:
    if isinstance(schema, list):
        return [without_logical(one) for one in schema]
    if isinstance(schema, dict):
        return {name: without_logical(one) for name, one in schema.items() if name != "logicalType"}
    return schema


def _value(chance: random.Random, schema: Any, known: dict[str, Any]) -> Any:
    if isinstance(schema, list):
        branch = chance.choice(schema)
        return _branch(branch), _value(chance, branch, known)
    node = schema if isinstance(schema, dict) else known.get(schema, {"type": schema})
    match node["type"]:
        case "boolean":
            return chance.random() < 0.5
        case "int" | "long" as kind:
            return number(chance, 31 if kind == "int" else 63)
        case "float":
            return struct.unpack("<f", chance.choice((chance.randbytes(4), struct.pack("<f", 20.49))))[0]
        case "double":
            return chance.choice(
                (0.1, 5.0, -0.0, float("nan"), float("-inf"), struct.unpack("<d", chance.randbytes(8))[0])
            )
        case "string":
            return text(chance)
        case "bytes":
            return chance.choice((b"", text(chance).encode(), chance.randbytes(chance.randrange(9))))
        case "fixed":
            return bytes(1) + chance.randbytes(node["size"] - 1)
        case "enum":
            return chance.choice(node["symbols"])
        case "array":
            return [_value(chance, node["items"], known) for _ in range(chance.randrange(3))]
        case "map":
            return {text(chance): _value(chance, node["values"], known) for _ in range(chance.randrange(3))}
        case "record":
            return {field["name"]: _value(chance, field["type"], known) for field in node["fields"]}
    return None


_KINDS: Final = (1, 2, 3, 4, 5, 6, 7, 8, 9, 12, 13, 15, 16, 17, 18)
"""The scalar field types."""
_OTHERS: Final = (
    "google.protobuf.Timestamp", "google.protobuf.Duration", "google.protobuf.Value", "google.protobuf.StringValue",
    "google.type.Date", "confluent.type.Decimal",
)  # fmt: skip
_STRING: Final = 9
_REPEATED: Final = 3


def _protobuf(chance: random.Random) -> GeneratedSchema:
    """Generate a file with several messages, some of which have the same fields."""
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
    file.dependency.extend(BUILTIN_DESCRIPTORS)
    for index in range(chance.randrange(1, 4)):
        made = file.message_type.add()
        if index and chance.random() < 0.3:
            made.CopyFrom(file.message_type[0])
        else:
            _fields(chance, made, [f".shop.M{earlier}" for earlier in range(index)])
        made.name = f"M{index}"
    pool = descriptor_pool.DescriptorPool()
    for serialized in BUILTIN_DESCRIPTORS.values():
        pool.AddSerializedFile(serialized)
    pool.AddSerializedFile(file.SerializeToString())
    messages = [
        message_factory.GetMessageClass(pool.FindMessageTypeByName(f"shop.M{index}"))
        for index in range(len(file.message_type))
    ]

    def payload(chance: random.Random) -> bytes:
        index = chance.randrange(len(messages))
        content = messages[index]()
        _fill(chance, content, 3)
        unknown = b"\xfa\x01\x01x" if chance.random() < 0.1 else b""
        return (bytes((2, 2 * index)) if index else b"\0") + content.SerializeToString() + unknown

    return GeneratedSchema("PROTOBUF", base64.b64encode(file.SerializeToString()).decode(), payload)


def _fields(chance: random.Random, made: Any, messages: list[str]) -> None:
    for at in range(chance.randrange(1, 6)):
        field = made.field.add(name=f"f_{at}", number=at + 1, label=chance.choice((1, 1, _REPEATED)))
        if chance.random() < 0.6:
            field.type = chance.choice(_KINDS)
        else:
            field.type_name = chance.choice((*messages, *(f".{name}" for name in _OTHERS)))
            field.type = 11
    entry = made.nested_type.add(name="ByNameEntry")
    entry.options.map_entry = True
    entry.field.add(name="key", number=1, type=_STRING, label=1)
    entry.field.add(name="value", number=2, type=chance.choice(_KINDS), label=1)
    made.field.add(name="by_name", number=20, type=11, type_name="ByNameEntry", label=_REPEATED)


def _fill(chance: random.Random, content: Any, depth: int) -> None:
    for field in content.DESCRIPTOR.fields:
        if chance.random() < 0.3:
            continue
        if field.message_type is not None and field.message_type.GetOptions().map_entry:
            entries = getattr(content, field.name)
            value = field.message_type.fields[1]
            for _ in range(chance.randrange(3) if depth else 0):
                if value.message_type is None:
                    entries[text(chance)] = _scalar(chance, value)
                else:
                    _fill(chance, entries[text(chance)], depth - 1)
        elif field.message_type is not None:
            if depth:
                several = field.is_repeated
                inner = getattr(content, field.name)
                inner = inner.add() if several else inner
                inner.SetInParent()
                _fill(chance, inner, depth - 1)
        elif field.is_repeated:
            getattr(content, field.name).extend(_scalar(chance, field) for _ in range(chance.randrange(3)))
        else:
            setattr(content, field.name, _scalar(chance, field))


def _scalar(chance: random.Random, field: Any) -> object:
    match field.type:
        case 1 | 2:
            return chance.choice((0.0, 0.1, -0.0, float("nan"), float("inf"), 1e30))
        case 8:
            return chance.random() < 0.5
        case 9:
            return text(chance)
        case 12:
            return chance.randbytes(chance.randrange(5))
        case 4 | 6 | 13 | 7:
            return abs(number(chance, 31))
        case 14:
            return 0
        case 5 | 15 | 17:
            return number(chance, 31)
    return number(chance, 63)


def _json(chance: random.Random, depth: int) -> str:
    """Generate JSON with number formats and whitespace that re-serializing would not preserve."""
    match chance.randrange(8 if depth else 5):
        case 0:
            return chance.choice(
                ("12345678901234567.89", "1.10", "1e400", "-0.0", "12345678901234567890", "5.0", "1E5")
            )
        case 1:
            return chance.choice(("null", "true", '"\\ud800"', '"\\u0041\\/"'))
        case 2:
            return str(number(chance, 63))
        case 3 | 4:
            return json.dumps(text(chance), ensure_ascii=chance.random() < 0.5)
        case 5:
            return f"[{', '.join(_json(chance, depth - 1) for _ in range(chance.randrange(4)))} ]"
    names = [chance.choice(("a", "b", "c")) for _ in range(chance.randrange(4))]
    fields = [f'"{name}": {_json(chance, depth - 1)}' for name in names]
    return f"{{ {','.join(fields)}}}"
