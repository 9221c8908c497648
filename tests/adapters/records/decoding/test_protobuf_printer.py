"""The planned printer agrees with the library's public function, so a change in its private one is noticed."""

import json
import random
from typing import Any

import pytest
from google.protobuf import descriptor_pool, json_format, message_factory

from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.protobuf_builtins import BUILTIN_DESCRIPTORS
from ktui.adapters.records.decoding.protobuf_printer import PlannedPrinter

_INTEGERS = (0, 1, 2**31 - 1)
_FLOATS = [0, 0.1, -1e30, "NaN", "-Infinity"]
VALUES: dict[str, Any] = {
    **dict.fromkeys(("int32", "sint32", "sfixed32", "uint32", "fixed32"), _INTEGERS),
    **dict.fromkeys(("int64", "sint64", "sfixed64", "uint64", "fixed64"), (*_INTEGERS, 2**60)),
    "float": _FLOATS,
    "double": _FLOATS,
    "bool": [False, True],
    "string": ["", "é"],
    "bytes": ["", "/wA="],
    "State": ["NEW", "PAID"],
    "Part": [{}, {"id": 3}, {"parts": [{"id": 1}, {}]}],
    "google.protobuf.Timestamp": ["2027-01-01T00:00:00.5Z"],
    "google.protobuf.Int64Value": ["0", "7"],
    "google.protobuf.Struct": [{}, {"a": [None, 1.5]}],
    "google.protobuf.Any": [{"@type": "type.googleapis.com/Part", "id": 2}],
}


def message_class(syntax: str) -> tuple[Any, Any]:
    """Return a message with each type as a plain, optional, repeated and map field, and its pool."""
    plain = "optional" if syntax == "proto2" else ""
    fields = "".join(
        f"{plain} {kind} plain_{n} = {4 * n + 1}; optional {kind} optional_{n} = {4 * n + 2};"
        f"repeated {kind} list_{n} = {4 * n + 3}; map<{'bool' if n % 2 else 'int32'}, {kind}> map_{n} = {4 * n + 4};"
        for n, kind in enumerate(VALUES)
    )
    imports = "".join(
        f'import "google/protobuf/{name}.proto";' for name in ("any", "struct", "timestamp", "wrappers")
    )
    file = parse_proto(
        f'syntax = "{syntax}"; {imports} message All {{ {fields} oneof one {{ int32 a = 900; string b = 901; }} }}'
        f"enum State {{ NEW = 0; PAID = 1; }} message Part {{ {plain} int32 id = 1; repeated Part parts = 2; }}"
    )
    file.name = "all.proto"
    if syntax == "proto2":
        file.message_type[0].extension_range.add(start=1_000, end=2_000)
        file.extension.add(
            name="extra", extendee=".All", number=1_000, type="TYPE_INT64", label="LABEL_OPTIONAL"
        )
    pool = descriptor_pool.DescriptorPool()
    for serialized in (*BUILTIN_DESCRIPTORS.values(), file.SerializeToString()):
        pool.AddSerializedFile(serialized)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("All")), pool


def some_fields(chance: random.Random, syntax: str) -> dict[str, Any]:
    fields: dict[str, Any] = chance.choice(
        [{"a": 0}, {"b": "x"}, {"[extra]": 5} if syntax == "proto2" else {}]
    )
    for n, values in enumerate(VALUES.values()):
        choices = {
            f"plain_{n}": chance.choice(values),
            f"optional_{n}": chance.choice(values),
            f"list_{n}": chance.choices(values, k=2),
            f"map_{n}": {"true" if n % 2 else "-1": chance.choice(values)},
        }
        fields |= {name: value for name, value in choices.items() if chance.random() < 0.5}
    return fields


@pytest.mark.slow
@pytest.mark.parametrize("syntax", ["proto2", "proto3"])
def test_planned_printer_writes_the_same_json_as_the_library(syntax: str) -> None:
    kind, pool = message_class(syntax)
    printer = PlannedPrinter(pool)
    chance = random.Random(1)
    for _ in range(40):
        content = json_format.ParseDict(some_fields(chance, syntax), kind(), descriptor_pool=pool)
        if syntax == "proto3":
            getattr(content, f"list_{list(VALUES).index('State')}").append(
                9
            )  # An unknown value of an open enum.
        expected = json_format.MessageToDict(
            content,
            always_print_fields_with_no_presence=True,
            preserving_proto_field_name=True,
            descriptor_pool=pool,
        )
        assert json.dumps(printer.converter(kind)(content)) == json.dumps(expected)
