"""Reads a backup file in blocks of whole lines, with bounded memory."""

import codecs
import io
import stat
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from msgspec import json

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import format_limit
from ktui.adapters.topics.backups.file_format import MAX_LINE_BYTES, TRAILER_START, StoredRecord
from ktui.adapters.topics.backups.gzip_reader import open_gzip
from ktui.adapters.topics.backups.resaved_files import with_original_line_ends

_BLOCK_BYTES: Final = 2 << 20
_GZIP_MAGIC: Final = b"\x1f\x8b"
_RECORDS: Final = json.Decoder(StoredRecord)


class DamagedBackupError(ConfigError):
    """Raised when a backup file is truncated, was modified, or contradicts itself."""

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(f"{path} is damaged: {reason}. Use another copy, or back up the topic again.")


class Block(NamedTuple):
    """Consecutive lines of a backup file."""

    lines: bytes
    position: int
    """The number of the file's compressed bytes that have been read."""

    def split(self) -> tuple[list[StoredRecord], bytes]:
        """Return the records, and the trailer if the block ends with it. Raises ValueError for any other line."""
        last = self.lines.rfind(b"\n", 0, -1) + 1
        end = last if self.lines.startswith(TRAILER_START, last) else len(self.lines)
        return _RECORDS.decode_lines(memoryview(self.lines)[:end]), self.lines[end:]


class FileStamp(NamedTuple):
    """The attributes that change when a file is written to."""

    size: int
    modified_ns: int


def file_stamp(path: Path) -> FileStamp:
    """Return the stamp of a backup file. Raises ConfigError unless it is a regular file."""
    try:
        status = path.stat()
    except OSError as error:
        raise _unreadable(path, error) from None
    if stat.S_ISDIR(status.st_mode):
        raise ConfigError(f"{path} is a directory. Specify one of the backup files in it.")
    if not stat.S_ISREG(status.st_mode):
        raise ConfigError(f"{path} is not a regular file. A backup is read twice, so it cannot be a pipe.")
    return FileStamp(status.st_size, status.st_mtime_ns)


def read_blocks(path: Path) -> Iterator[Block]:
    """Yield the first line as its own block, and then the rest. Raises ConfigError.

    The same content always gives the same blocks. A file that was decompressed, or saved by an editor, is accepted too.
    """
    try:
        with (
            path.open("rb") as file,
            open_gzip(file) if file.peek(2).startswith(_GZIP_MAGIC) else file as stream,
        ):
            first_line = _complete_line(path, stream, b"").removeprefix(codecs.BOM_UTF8)
            yield Block(with_original_line_ends(first_line), file.tell())
            while data := stream.read(_BLOCK_BYTES):
                if lines := with_original_line_ends(_complete_line(path, stream, data)):
                    yield Block(lines, file.tell())
    except EOFError:
        raise DamagedBackupError(path, "it is truncated") from None
    except zlib.error as error:
        raise DamagedBackupError(path, f"it cannot be decompressed ({error})") from None
    except OSError as error:
        raise _unreadable(path, error) from None


def _complete_line(path: Path, stream: io.BufferedIOBase, data: bytes) -> bytes:
    """Return `data` with the rest of its last line. Reading stops as soon as that line exceeds the limit."""
    parts = [data]
    length = len(data) - data.rfind(b"\n") - 1
    while not parts[-1].endswith(b"\n") and (part := stream.readline(_BLOCK_BYTES)):
        length += len(part)
        if length > MAX_LINE_BYTES:
            raise DamagedBackupError(
                path, f"a line is longer than the limit of {format_limit(MAX_LINE_BYTES)}"
            )
        parts.append(part)
    return b"".join(parts)


def _unreadable(path: Path, error: OSError) -> ConfigError:
    return ConfigError(f"Cannot read {path}: {error.strerror or error}.")
