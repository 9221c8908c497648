"""Groups formatted records for writing. Their stored size is no guide, because a small value can decompress to MiB."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

_CHUNK_CHARACTERS: Final = 1 << 20


def line_chunks(lines: Iterable[str]) -> Iterator[list[str]]:
    """Yield the lines in lists, each of which ends as soon as it reaches the size limit."""
    chunk, size = [], 0
    for line in lines:
        chunk.append(line)
        if (size := size + len(line)) >= _CHUNK_CHARACTERS:
            yield chunk
            chunk, size = [], 0
    if chunk:
        yield chunk
