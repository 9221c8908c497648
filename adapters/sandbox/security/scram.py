"""Creation of a sandbox's SCRAM users through any broker, with version 0 of AlterUserScramCredentials."""

import hashlib
import secrets
import struct
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes.processes import wait_for_condition
from ktui.adapters.sandbox.nodes.readiness import send_frame

_ITERATIONS: Final = 4_096
_RETRY_TIMEOUT_S: Final = 30.0
_MECHANISMS: Final = {1: "sha256", 2: "sha512"}
"""The hash function for each of Kafka's SCRAM mechanism IDs."""
_HEADER: Final = struct.pack(">hhih4sx", 51, 0, 1, 4, b"ktui")
"""A version 2 request header without tagged fields."""
_NO_DELETIONS: Final = b"\x01"
_RESULTS_POSITION: Final = 9
"""The position of the results in a response, after the correlation ID, the empty tags and the throttle time."""


def create_scram_users(ports: Sequence[int], passwords: Mapping[str, str]) -> None:
    """Set these users' passwords for both SCRAM mechanisms. Raises SandboxError if no broker accepts them in time.

    With ZooKeeper, only the controller handles the request, so every broker is tried.
    """
    for mechanism_id, hash_name in _MECHANISMS.items():
        # KRaft allows each user only once per request, even with different mechanisms.
        body = _encode_request(passwords, mechanism_id, hash_name)
        # A broker that has just started may respond too slowly on a busy machine. Repeating an upsert is harmless.
        if not wait_for_condition(partial(_try_each_broker, ports, body), _RETRY_TIMEOUT_S):
            raise SandboxError(
                f"no broker accepted the passwords of the sandbox's users within {_RETRY_TIMEOUT_S:g} s"
            )


def _try_each_broker(ports: Sequence[int], body: bytes) -> bool:
    """Send the request to each broker until one accepts it, and return whether any did."""
    return any(_try_broker(port, body) for port in ports)


def _try_broker(port: int, body: bytes) -> bool:
    """Send the request to one broker, and return whether it succeeded for all users."""
    try:
        return _is_success(send_frame(port, struct.pack(">i", len(body)) + body))
    except OSError, EOFError, IndexError, struct.error:
        return False


def _encode_request(passwords: Mapping[str, str], mechanism_id: int, hash_name: str) -> bytes:
    """Encode a request that upserts every user's credentials for one mechanism."""
    entries = [
        _encode_upsertion(name, password, mechanism_id, hash_name) for name, password in passwords.items()
    ]
    return _HEADER + _NO_DELETIONS + bytes((len(entries) + 1,)) + b"".join(entries) + b"\x00"


def _encode_upsertion(name: str, password: str, mechanism_id: int, hash_name: str) -> bytes:
    """Encode the upsertion of one user, with a random salt and the salted password."""
    salt = secrets.token_bytes(16)
    salted = hashlib.pbkdf2_hmac(hash_name, password.encode(), salt, _ITERATIONS)
    mechanism_and_iterations = struct.pack(">bi", mechanism_id, _ITERATIONS)
    return b"".join(
        (
            _encode_compact_bytes(name.encode()),
            mechanism_and_iterations,
            _encode_compact_bytes(salt),
            _encode_compact_bytes(salted),
            b"\x00",
        )
    )


def _encode_compact_bytes(data: bytes) -> bytes:
    """Encode data in Kafka's compact format. The data must be short enough for a single-byte length."""
    return bytes((len(data) + 1,)) + data


def _is_success(response: bytes) -> bool:
    """Return whether the response has results and none of them is an error."""
    count = response[_RESULTS_POSITION] - 1
    position = _RESULTS_POSITION + 1
    for _ in range(count):
        position += response[position]
        (error,) = struct.unpack_from(">h", response, position)
        if error:
            return False
        position += 2
        position += max(response[position], 1) + 1
    return count > 0
