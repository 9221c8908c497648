"""Writes a backup file, which gets its name only once it is finished and on disk."""

import errno
import hashlib
import os
import shutil
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec import json, structs

from ktui.adapters.client.batches.compiled_reader import RawRecord
from ktui.adapters.common.atomic_file import rename_to_new
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.common.formats import format_limit
from ktui.adapters.common.partial_files import PartialFile
from ktui.adapters.topics.backups.file_end import FileEnd
from ktui.adapters.topics.backups.file_format import (
    MAX_LINE_BYTES,
    NO_TIMESTAMP,
    Binary,
    Header,
    StoredRecord,
    Trailer,
    to_stored,
)
from ktui.adapters.topics.backups.gzip_writer import GzipWriter

RESERVED_BYTES: Final = 64 << 20
"""The space that a backup leaves free, because a broker may share the disk."""
_FLUSH_BYTES: Final = 1 << 20


class BackupWriter:
    """A writer of one backup file, readable only by its owner. Its methods block, and raise OSError."""

    def __init__(self, path: Path, header: Header, *, reserved_bytes: int = RESERVED_BYTES) -> None:
        """Start a temporary file beside `path`. Call `close` in any case."""
        self._encoder = json.Encoder()
        self._buffer = bytearray(
            _within_limit(self._encoder.encode(header), "the list of group offsets") + b"\n"
        )
        self._checksum = hashlib.sha256()
        self._gzip = GzipWriter(self._write_compressed)
        self._reserved_bytes = reserved_bytes
        self.file_end: FileEnd | None = None
        """The means to replace the trailer, once the file is finished."""
        descriptor, self._partial = PartialFile.beside(path)
        self._file = os.fdopen(descriptor, "wb")

    def write(self, partition: int, records: Sequence[RawRecord]) -> None:
        """Append records of one partition. Raises NotSupportedError if one is too large for a line."""
        buffer = self._buffer
        encode = self._encoder.encode
        for record in records:
            key = record.key
            value = record.value
            timestamp = record.timestamp
            headers = record.headers
            stored = StoredRecord(
                partition,
                record.offset,
                None if timestamp == NO_TIMESTAMP else timestamp,
                None if key is None else to_stored(key),
                None if value is None else to_stored(value),
                [_stored_header(*header) for header in headers] if headers else [],
            )
            line = encode(stored)
            if len(line) >= MAX_LINE_BYTES:
                # JSON escapes a control character with six bytes, so base64 can be shorter than text.
                line = encode(structs.replace(stored, value=None if value is None else Binary(value)))
                _within_limit(line, f"the record at offset {record.offset:,} of partition {partition}")
            buffer += line
            buffer += b"\n"
            if len(buffer) >= _FLUSH_BYTES:
                self._flush()

    def finish(self, trailer: Trailer, path: Path) -> int:
        """Write the last line, give the file its name and return its size. An existing file is never replaced."""
        self._flush()
        # The compressor must hold back no records, so that replacing the trailer never rewrites any.
        gzip_state = self._gzip.flush()
        self.file_end = FileEnd(self._file.tell(), gzip_state, self._checksum)
        self._file.write(self.file_end.encode(trailer))
        self._file.flush()
        os.fsync(self._file.fileno())
        size = self._file.tell()
        self._file.close()
        rename_to_new(self._partial.path, path)
        return size

    def close(self) -> None:
        """Delete the file unless it was finished."""
        self._partial.remove()
        self._gzip.close()
        with suppress(OSError):
            self._file.close()

    def _flush(self) -> None:
        self._checksum.update(self._buffer)
        self._gzip.write(self._buffer)
        self._buffer.clear()

    def _write_compressed(self, data: bytes) -> None:
        if shutil.disk_usage(self._partial.path).free < self._reserved_bytes:
            raise OSError(
                errno.ENOSPC, f"less than {format_limit(self._reserved_bytes)} of disk space is left"
            )
        self._file.write(data)


def _stored_header(name: str, value: bytes | None) -> tuple[str | Binary, str | Binary | None]:
    return to_stored(name.encode("utf-8", "surrogateescape")), None if value is None else to_stored(value)


def _within_limit(line: bytes, content: str) -> bytes:
    """Return the line, or raise NotSupportedError if a restore would refuse it."""
    if len(line) >= MAX_LINE_BYTES:
        raise NotSupportedError(f"{content} exceeds the limit of {format_limit(MAX_LINE_BYTES)} per line")
    return line
