"""The payload of a frame: one JSON document, followed by its bulk data as binary blobs.

    JSON size u32 | blob count u32 | size of each blob u32 | JSON | blobs

The document refers to blobs by index. JSON keeps the data readable with any tool, even for unforeseen uses. Blobs hold
the data that has hundreds of thousands of values: partition columns, sizes and rates.
"""

import json
import struct
from collections.abc import Callable, Sequence
from typing import Any

from ktui.adapters.common.errors import ProtocolError

Blobs = list[bytes]


def pack_payload(document: Any, blobs: Sequence[bytes]) -> bytes:
    """Serialize a JSON document and its blobs into a frame payload."""
    text = json.dumps(document, separators=(",", ":")).encode()
    sizes = struct.pack(f"<{2 + len(blobs)}I", len(text), len(blobs), *map(len, blobs))
    return b"".join((sizes, text, *blobs))


def unpack_payload(payload: bytes) -> tuple[Any, list[bytes]]:
    """Split a frame payload into its JSON document and blobs. Raises ProtocolError if it is malformed."""
    try:
        text_size, blob_count = struct.unpack_from("<II", payload)
        sizes = struct.unpack_from(f"<{blob_count}I", payload, 8) if blob_count <= len(payload) // 4 else None
        if sizes is None or 8 + 4 * blob_count + text_size + sum(sizes) != len(payload):
            raise ProtocolError("the sizes in a frame do not add up")
        start = 8 + 4 * blob_count
        document = json.loads(payload[start : start + text_size])
    except (struct.error, ValueError) as error:
        raise ProtocolError(f"a frame cannot be read: {error}") from error
    blobs = []
    start = start + text_size
    for size in sizes:
        blobs.append(payload[start : start + size])
        start += size
    return document, blobs


def blob_appender(blobs: Blobs) -> Callable[[bytes], int]:
    """Return a function that appends a blob to `blobs` and returns its index."""

    def put(blob: bytes) -> int:
        """Append the blob and return its index."""
        blobs.append(blob)
        return len(blobs) - 1

    return put
