"""Decodes requests and encodes responses with kio. Both are cached, because most messages recur in many tests."""

import struct
from functools import lru_cache
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.client.connections.scripted_link import Sent, response
from tests.support.clusters.simulated.calls import Values
from tests.support.kio_schemas import load_request_schema

_MAX_CACHED_BYTES: Final = 4096
_MAX_CACHED_RESPONSES: Final = 4096
_responses: Final[dict[tuple[int, int, str], bytes]] = {}
_read_cached = lru_cache(maxsize=4096)(Sent.read)


def decode_request(sent: Sent) -> Any:
    """Return a request as one of kio's immutable entities."""
    return (
        sent.read()
        if len(sent.body) > _MAX_CACHED_BYTES
        else _read_cached(sent._replace(body=bytes(sent.body)))
    )


def decode_frame(frame: bytes) -> tuple[Sent, Any]:
    """Return the request in a frame, as it was sent and as kio decodes it."""
    key, version, _, client_id_bytes = struct.unpack_from(">hhih", frame)
    is_flexible = load_request_schema(key, version).__flexible__
    sent = Sent(key, version, frame[10 + client_id_bytes + is_flexible :], is_flexible)
    return sent, decode_request(sent)


def encode_frame(request_frame: bytes, sent: Sent, values: Values) -> bytes:
    """Return the response to a frame, with its header but without its length."""
    tags = b"\0" * (sent.is_flexible and sent.api_key != ApiKey.API_VERSIONS)
    return request_frame[4:8] + tags + encode_response(sent.api_key, sent.version, values)


def encode_response(api: int, version: int, values: Values) -> bytes:
    if api == ApiKey.FETCH:  # The text of its records would be larger than the response.
        return response(api, version, values)
    key = (api, version, repr(values))
    if key not in _responses:
        if len(_responses) >= _MAX_CACHED_RESPONSES:
            _responses.clear()
        _responses[key] = response(api, version, values)
    return _responses[key]
