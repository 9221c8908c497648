"""Writes the class file of a Kafka policy that rejects everything, so that tests need no Java compiler.

The format is in chapter 4 of the Java Virtual Machine Specification. The version is 52 (Java 8). Code without
branches needs no stack map.
"""

import struct
from pathlib import Path
from typing import Final

CREATE_TOPIC_POLICY: Final = "org/apache/kafka/server/policy/CreateTopicPolicy"
ALTER_CONFIG_POLICY: Final = "org/apache/kafka/server/policy/AlterConfigPolicy"
_VIOLATION: Final = "org/apache/kafka/common/errors/PolicyViolationException"
_OBJECT: Final = "java/lang/Object"
_UTF8 = 1
_CLASS = 7
_STRING = 8
_METHOD = 10
_NAME_AND_TYPE = 12
_PUBLIC = 0x0001
_SUPER = 0x0020
_ALOAD_0 = 0x2A
_RETURN = 0xB1
_NEW = 0xBB
_DUP = 0x59
_LDC = 0x12
_INVOKESPECIAL = 0xB7
_ATHROW = 0xBF


class Pool:
    """A class file's constant pool, without duplicates."""

    def __init__(self) -> None:
        self._indexes: dict[bytes, int] = {}

    def _add(self, entry: bytes) -> int:
        return self._indexes.setdefault(entry, len(self._indexes) + 1)

    def text(self, value: str) -> int:
        data = value.encode()
        return self._add(struct.pack(">BH", _UTF8, len(data)) + data)

    def class_(self, name: str) -> int:
        return self._add(struct.pack(">BH", _CLASS, self.text(name)))

    def string(self, value: str) -> int:
        return self._add(struct.pack(">BH", _STRING, self.text(value)))

    def constructor(self, owner: str, signature: str) -> int:
        what = self._add(struct.pack(">BHH", _NAME_AND_TYPE, self.text("<init>"), self.text(signature)))
        return self._add(struct.pack(">BHH", _METHOD, self.class_(owner), what))

    def data(self) -> bytes:
        return struct.pack(">H", len(self._indexes) + 1) + b"".join(self._indexes)


def write_refusing_policy(folder: Path, name: str, policy: str, why: str) -> None:
    """Write a class in the default package that implements this policy, into a directory for the class path."""
    pool = Pool()
    nothing = bytes([_RETURN])
    made = bytes([_ALOAD_0, _INVOKESPECIAL]) + struct.pack(">H", pool.constructor(_OBJECT, "()V")) + nothing
    refuses = (
        bytes([_NEW])
        + struct.pack(">H", pool.class_(_VIOLATION))
        + bytes([_DUP, _LDC, pool.string(why), _INVOKESPECIAL])
        + struct.pack(">H", pool.constructor(_VIOLATION, "(Ljava/lang/String;)V"))
        + bytes([_ATHROW])
    )
    methods = [
        _method(pool, "<init>", "()V", made),
        _method(pool, "configure", "(Ljava/util/Map;)V", nothing),
        _method(pool, "close", "()V", nothing),
        _method(pool, "validate", f"(L{policy}$RequestMetadata;)V", refuses),
    ]
    head = struct.pack(">HHH", _PUBLIC | _SUPER, pool.class_(name), pool.class_(_OBJECT))
    interfaces = struct.pack(">HH", 1, pool.class_(policy))
    body = head + interfaces + struct.pack(">HH", 0, len(methods)) + b"".join(methods) + struct.pack(">H", 0)
    version = struct.pack(">IHH", 0xCAFEBABE, 0, 52)
    (folder / f"{name}.class").write_bytes(version + pool.data() + body)


def _method(pool: Pool, name: str, signature: str, code: bytes) -> bytes:
    body = struct.pack(">HHI", 3, 2, len(code)) + code + struct.pack(">HH", 0, 0)
    attribute = struct.pack(">HI", pool.text("Code"), len(body)) + body
    return struct.pack(">HHHH", _PUBLIC, pool.text(name), pool.text(signature), 1) + attribute
