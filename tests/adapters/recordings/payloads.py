"""Decompress a recording without decoding it, to see everything that it holds."""

import zlib
from collections.abc import Iterator
from pathlib import Path

from ktui.adapters.recordings import frames


def payloads(path: Path) -> Iterator[tuple[frames.FrameHeader, bytes]]:
    """Yield each frame's header and decompressed payload."""
    data = path.read_bytes()
    offset = frames.FILE_HEADER_BYTES
    stream = zlib.decompressobj()
    while (header := frames.parse_frame_header(data, offset)) is not None:
        payload = frames.read_payload(data, offset, header)
        assert payload is not None
        if header.kind is frames.FrameKind.STATE:
            stream = zlib.decompressobj()
            yield header, zlib.decompress(payload)
        else:
            yield header, stream.decompress(payload)
        offset += frames.FRAME_HEADER_BYTES + header.size
