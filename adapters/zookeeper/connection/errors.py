"""Translates ZooKeeper's error codes into ktui's exceptions.

Source: ZooKeeper's `KeeperException.Code`.
"""

from typing import Final

from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    NoResponseError,
    NotSupportedError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.zookeeper.connection.wire import NO_AUTH, UNIMPLEMENTED

CONNECTION_CODES: Final = frozenset({-4, -7, -112, -115, -116, -118, -119})
"""The codes for connection loss, timeout, expired session, failed authentication, closing, moved session and
not read-only.
"""


def translate_zookeeper_error(error: Exception, path: str, *, is_zookeepers: bool) -> AdapterError:
    """Return the `AdapterError` for an error from a ZooKeeper request on `path`.

    An error has a `code` if a server sent it. Without a code, it comes from the client library
    (`is_zookeepers`) or from decoding a malformed response.
    """
    code: int | None = getattr(error, "code", None)
    if code == NO_AUTH:
        return AuthorizationError(NO_AUTH, "NO_AUTH", f"{path} is hidden by a ZooKeeper ACL")
    if code == UNIMPLEMENTED:
        return NotSupportedError("this ZooKeeper version does not support the request")
    if code is None and not is_zookeepers:
        return ProtocolError(f"malformed response from ZooKeeper: {error!r}")
    if code is None or code in CONNECTION_CODES:
        return NoResponseError("the connection to ZooKeeper was lost")
    return RequestError(code, type(error).__name__, f"ZooKeeper returned {type(error).__name__} for {path}")
