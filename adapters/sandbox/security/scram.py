"""SCRAM users of a sandbox, made through any broker (AlterUserScramCredentials, version 0)."""

from __future__ import annotations

import hashlib
import secrets
import struct
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes.processes import wait
from ktui.adapters.sandbox.nodes.serving import ask

_ITERATIONS: Final = 4_096
_RETRY_S: Final = 30.0
_MECHANISMS: Final = {1: "sha256", 2: "sha512"}
"""Kafka's number of the mechanism, and its hash."""
_HEADER: Final = struct.pack(">hhih4sx", 51, 0, 1, 4, b"ktui")
"""Request header, version 2, without tags."""
_NO_DELETIONS: Final = b"\x01"
_RESULTS_AT: Final = 9
"""Correlation id, no tags, throttle time."""


def make_users(ports: Sequence[int], passwords: Mapping[str, str]) -> None:
    """Give these users their passwords. With ZooKeeper only the controller does it, so each broker is asked."""
    for number, hash_name in _MECHANISMS.items():
        # KRaft takes a user once in a request, whatever the mechanism.
        body = _request(passwords, number, hash_name)
        # A broker that has just started may respond too slowly on a busy machine. Repeating an upsert is harmless.
        if not wait(partial(_any_takes, ports, body), _RETRY_S):
            raise SandboxError(
                f"no broker accepted the passwords of the sandbox's users within {_RETRY_S:g} s"
            )


def _any_takes(ports: Sequence[int], body: bytes) -> bool:
    return any(_takes(port, body) for port in ports)


def _takes(port: int, body: bytes) -> bool:
    try:
        return _are_made(ask(port, struct.pack(">i", len(body)) + body))
    except (OSError, EOFError, IndexError, struct.error):
        return False


def _request(passwords: Mapping[str, str], number: int, hash_name: str) -> bytes:
    entries = [_entry(name, password, number, hash_name) for name, password in passwords.items()]
    return _HEADER + _NO_DELETIONS + bytes((len(entries) + 1,)) + b"".join(entries) + b"\x00"


def _entry(name: str, password: str, number: int, hash_name: str) -> bytes:
    salt = secrets.token_bytes(16)
    salted = hashlib.pbkdf2_hmac(hash_name, password.encode(), salt, _ITERATIONS)
    number_and_count = struct.pack(">bi", number, _ITERATIONS)
    return b"".join((_compact(name.encode()), number_and_count, _compact(salt), _compact(salted), b"\x00"))


def _compact(data: bytes) -> bytes:
    """Short data: the varint of its length and one is a single byte."""
    return bytes((len(data) + 1,)) + data


def _are_made(answer: bytes) -> bool:
    """Whether no user has an error."""
    count, at = answer[_RESULTS_AT] - 1, _RESULTS_AT + 1
    for _ in range(count):
        at += answer[at]
        (error,) = struct.unpack_from(">h", answer, at)
        if error:
            return False
        at += 2
        at += max(answer[at], 1) + 1
    return count > 0
