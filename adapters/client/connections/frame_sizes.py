"""The bytes that framing adds to the bodies of requests and responses."""

from typing import Final

REQUEST_FRAME_BYTES: Final = 18
"""The size of a request's length, API key, version, correlation ID and length-prefixed client ID `ktui`."""
RESPONSE_FRAME_BYTES: Final = 8
"""The size of a response's length and correlation ID."""
