"""The last line of a backup file, which can be replaced without reading or writing the records again."""

import hashlib
import os
from pathlib import Path

from msgspec import json

from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.common.formats import format_limit
from ktui.adapters.topics.backups.file_format import MAX_LINE_BYTES, TRAILER_END, LastLine, Trailer
from ktui.adapters.topics.backups.gzip_writer import GzipState
from ktui.frozen import frozen


@frozen(eq=False)
class FileEnd:
    """A backup file's size and checksums just after its last record."""

    position: int
    gzip: GzipState
    checksum: hashlib._Hash

    def encode(self, trailer: Trailer) -> bytes:
        """Return the bytes that finish the file. Raises NotSupportedError if a restore would refuse them."""
        checksum = self.checksum.copy()
        checked = (json.encode(LastLine(trailer, "")) + b"\n").removesuffix(TRAILER_END)
        checksum.update(checked)
        line = checked + checksum.hexdigest().encode() + TRAILER_END
        if len(line) > MAX_LINE_BYTES:
            limit = format_limit(MAX_LINE_BYTES)
            raise NotSupportedError(
                f"the list of gaps and group offsets exceeds the limit of {limit} per line"
            )
        return self.gzip.end_with(line)

    def rewrite(self, path: Path, trailer: Trailer) -> None:
        """Replace the trailer of the finished file. This blocks, and raises OSError."""
        data = self.encode(trailer)
        with path.open("r+b") as file:
            file.seek(self.position)
            file.write(data)
            file.truncate()
            file.flush()
            os.fsync(file.fileno())
