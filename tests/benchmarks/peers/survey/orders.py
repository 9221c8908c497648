"""The records of the survey: orders in several shapes, and the check that an output has exactly the right ones."""

import io
import json
import random
import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from typing import Any, Final, NamedTuple
from zlib import crc32

import fastavro

from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from tests.benchmarks.peers.survey.row import Check

STATUSES: Final = ("new", "paid", "shipped", "failed")
_TYPES: Final = {"id": "long", "customer": "string", "status": "string", "amount": "long", "note": "string"}
PROTO: Final = (
    'syntax = "proto3"; '
    "message Order { int32 id = 1; string customer = 2; string status = 3; int32 amount = 4; string note = 5; }"
)
SCHEMA_VERSIONS: Final = (1, 2, 3)
_IDENTITY: Final = re.compile(rb"\bid\W+(\d+)\W+customer\W+(c\d+)")
_HEADERS: Final = (
    ("traceparent", b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
    ("app", b"shop"),
)

Order = dict[str, Any]


def avro_schema(version: int = 1) -> dict[str, Any]:
    """Return the schema of an order. Each later version adds an optional field."""
    fields: list[object] = [{"name": name, "type": kind} for name, kind in _TYPES.items()]
    fields += [{"name": f"extra{n}", "type": ["null", "string"], "default": None} for n in range(1, version)]
    return {"type": "record", "name": "Order", "fields": fields}


def orders(count: int) -> Iterator[Order]:
    """Yield orders of about 190 bytes, ten for each customer. No number is 0, which Protobuf would omit."""
    chance = random.Random(1)
    for index in range(count):
        yield {
            "id": index + 1,
            "customer": f"c{index % (count // 10)}",
            "status": STATUSES[index % 4],
            "amount": index % 1000 + 1,
            "note": chance.randbytes(20).hex() * 3,
        }


def as_json(order: Order) -> bytes:
    return json.dumps(order, separators=(",", ":")).encode()


def _nested(order: Order) -> bytes:
    lines = [{"sku": order["note"][:12], "price": 19.99, "tags": ["a", "é"]}] * 2
    return as_json(order | {"note": {"lines": lines, "address": {"city": "Zürich", "zip": None}}})


@cache
def _parsed_schema(version: int) -> Any:
    return fastavro.parse_schema(avro_schema(version))


def _as_avro(order: Order, version: int = 1) -> bytes:
    fastavro.schemaless_writer(out := io.BytesIO(), _parsed_schema(version), order)
    return out.getvalue()


def _with_schema_id(order: Order) -> bytes:
    version = SCHEMA_VERSIONS[order["id"] % len(SCHEMA_VERSIONS)]
    return version.to_bytes(5) + _as_avro(order, version)


def _as_protobuf(order: Order) -> bytes:
    return b"".join(
        bytes([number << 3]) + uvarint_bytes(value)
        if isinstance(value, int)
        else bytes([number << 3 | 2]) + uvarint_bytes(len(value)) + value.encode()
        for number, value in enumerate(order.values(), 1)
    )


class Shape(NamedTuple):
    """How a topic stores its orders."""

    value: Callable[[Order], bytes] = as_json
    divisor: int = 1
    """The topic has this many times fewer records than the size says."""
    headers: tuple[tuple[str, bytes], ...] = ()
    producer: tuple[tuple[str, object], ...] = ()
    """The producer's extra configs."""
    is_wide: bool = False
    has_keys: bool = True


SHAPES: Final = {
    "json": Shape(),
    "keyless": Shape(has_keys=False),
    "avro": Shape(_as_avro, has_keys=False),
    "proto": Shape(_as_protobuf, has_keys=False),
    "masked": Shape(),
    "masked-headers": Shape(headers=_HEADERS),
    "lines": Shape(lambda order: as_json(order) + b"\n"),
    "binary": Shape(lambda order: b"\0\0\0\0\x07" + bytes.fromhex(order["note"]) * 3),
    "nested": Shape(_nested),
    "headers": Shape(headers=_HEADERS),
    "large": Shape(lambda order: as_json(order | {"note": order["note"] * 1_000}), divisor=500),
    "tiny": Shape(lambda order: as_json({"id": order["id"], "customer": order["customer"]})),
    "unbatched": Shape(divisor=10, producer=(("batch.num.messages", 1),)),
    "registry": Shape(_with_schema_id),
    "wide": Shape(is_wide=True),
    **{codec: Shape(producer=(("compression.type", codec),)) for codec in ("gzip", "lz4", "snappy", "zstd")},
}


def _checksum(pairs: Iterable[tuple[bytes, bytes]]) -> int:
    return sum(crc32(b" ".join(pair)) for pair in pairs)


def has_orders(wanted: Iterable[Order]) -> Check:
    """Return a check that the output has exactly these orders, in any order and with any quoting."""
    expected = _checksum((b"%d" % order["id"], order["customer"].encode()) for order in wanted)
    return lambda output: _checksum(_IDENTITY.findall(output)) == expected
