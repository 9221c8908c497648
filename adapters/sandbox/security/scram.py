"""Creation of a sandbox's SCRAM users through any broker, with version 0 of AlterUserScramCredentials."""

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
"""The hash function for each of Kafka's SCRAM mechanism IDs."""
_HEADER: Final = struct.pack(">hhih4sx", 51, 0, 1, 4, b"ktui")
"""A version 2 request header without tagged fields."""
_NO_DELETIONS: Final = b"\x01"
_RESULTS_AT: Final = 9
"""The position of the results in a response, after the correlation ID, the empty tags and the throttle time."""


def make_users(ports: Sequence[int], passwords: Mapping[str, str]) -> None:
    """Set these users' passwords for both SCRAM mechanisms. Raises SandboxError if no broker accepts them in time.

    With ZooKeeper, only the controller handles the request, so every broker is tried.
    """
    for number, hash_name in _MECHANISMS.items():
        # KRaft allows each user only once per request, even with different mechanisms.
        body = _request(passwords, number, hash_name)
        # A broker that has just started may respond too slowly on a busy machine. Repeating an upsert is harmless.
        if not wait(partial(_any_takes, ports, body), _RETRY_S):
            raise SandboxError(
                f"no broker accepted the passwords of the sandbox's users within {_RETRY_S:g} s"
            )


def _any_takes(ports: Sequence[int], body: bytes) -> bool:
    """Send the request to each broker until one accepts it, and return whether any did."""
    return any(_takes(port, body) for port in ports)


def _takes(port: int, body: bytes) -> bool:
    """Send the request to one broker, and return whether it succeeded for all users."""
    try:
        return _are_made(ask(port, struct.pack(">i", len(body)) + body))
    except (OSError, EOFError, IndexError, struct.error):
        return False


def _request(passwords: Mapping[str, str], number: int, hash_name: str) -> bytes:
    """Encode a request that upserts every user's credentials for one mechanism."""
    entries = [_entry(name, password, number, hash_name) for name, password in passwords.items()]
    return _HEADER + _NO_DELETIONS + bytes((len(entries) + 1,)) + b"".join(entries) + b"\x00"


def _entry(name: str, password: str, number: int, hash_name: str) -> bytes:
    """Encode the upsertion of one user, with a random salt and the salted password."""
    salt = secrets.token_bytes(16)
    salted = hashlib.pbkdf2_hmac(hash_name, password.encode(), salt, _ITERATIONS)
    number_and_count = struct.pack(">bi", number, _ITERATIONS)
    return b"".join((_compact(name.encode()), number_and_count, _compact(salt), _compact(salted), b"\x00"))


def _compact(data: bytes) -> bytes:
    """Encode data in Kafka's compact format. The data must be short enough for a single-byte length."""
    return bytes((len(data) + 1,)) + data


def _are_made(answer: bytes) -> bool:
    """Return whether the response has results and none of them is an error."""
    count, at = answer[_RESULTS_AT] - 1, _RESULTS_AT + 1
    for _ in range(count):
        at += answer[at]
        (error,) = struct.unpack_from(">h", answer, at)
        if error:
            return False
        at += 2
        at += max(answer[at], 1) + 1
    return count > 0
