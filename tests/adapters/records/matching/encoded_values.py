"""Encodes values in each supported format."""

import gzip
import json
import struct
from base64 import b64encode
from collections.abc import Callable
from random import Random
from typing import Any
from uuid import UUID

import cramjam
import msgpack


def word(chance: Random) -> str:
    return "".join(chance.choices("abcxyz019-é東", k=chance.randint(1, 12)))


def row(chance: Random) -> dict[str, Any]:
    return {"id": chance.getrandbits(63), "name": word(chance), "price": chance.uniform(-9, 9), "ok": True}


def window(chance: Random, count: int) -> bytes:
    start = chance.randrange(15 * 10**11, 2 * 10**12)
    return struct.pack(">qq", start + 5, start)[-8 * count :]


def envelope(total: int, at: int, name: str) -> bytes:
    logical = "org.apache.kafka.connect.data."
    fields = [
        {"field": "total", "type": "bytes", "name": f"{logical}Decimal", "parameters": {"scale": "2"}},
        {"field": "at", "type": "int64", "name": f"{logical}Timestamp"},
        {"field": "name", "type": "string"},
    ]
    payload = {"total": b64encode(total.to_bytes(5, signed=True)).decode(), "at": at, "name": name}
    return json.dumps({"schema": {"type": "struct", "fields": fields}, "payload": payload}).encode()


WRITERS: dict[str, Callable[[Random], bytes]] = {
    "text": lambda c: word(c).encode(),
    "hex": lambda c: b"\xff" + c.randbytes(10),
    "int32": lambda c: struct.pack(">i", c.randint(-1, 1) * c.getrandbits(c.randint(1, 31))),
    "int64": lambda c: struct.pack(">q", c.randint(-1, 1) * c.getrandbits(c.randint(1, 63))),
    "float32": lambda c: struct.pack(">f", c.uniform(-1e4, 1e4)),
    "float64": lambda c: struct.pack(">d", c.uniform(-1e4, 1e4)),
    "uuid": lambda c: UUID(int=c.getrandbits(128), version=4).bytes,
    "uuid text": lambda c: str(UUID(int=c.getrandbits(128))).encode(),
    "json": lambda c: json.dumps(row(c)).encode(),
    "json string": lambda c: json.dumps(word(c)).encode(),
    "json field": lambda c: json.dumps({"id": word(c)}).encode(),
    "json envelope": lambda c: envelope(c.randint(-(10**9), 10**9), c.getrandbits(41), word(c)),
    "windowed": lambda c: word(c).encode() + window(c, 1),
    "windowed session": lambda c: word(c).encode() + window(c, 2),
    "windowed changelog": lambda c: c.getrandbits(20).to_bytes(8) + window(c, 1) + bytes(4),
    "msgpack": lambda c: msgpack.packb(row(c)),
    "gzip": lambda c: gzip.compress(json.dumps(row(c)).encode()),
    "zstd": lambda c: bytes(cramjam.zstd.compress(msgpack.packb(row(c)))),
}
