"""Handles backup files that an editor or an archiver has saved again. The topic may be gone, so they matter."""

import codecs
import shlex
from itertools import chain, count
from pathlib import Path
from typing import Final

from ktui.adapters.topics.backups.file_format import TRAILER_END, TRAILER_START

_REPAIRS: Final = (
    (0, b"\x1f\x8b", "was compressed with gzip twice", "gzip -dc < {file} > {result}.jsonl.gz"),
    (0, b"\x28\xb5\x2f\xfd", "is compressed with zstd", "zstd -dc < {file} > {result}.jsonl"),
    (0, b"\xfd7zXZ\0", "is compressed with xz", "xz -dc < {file} > {result}.jsonl"),
    (0, b"BZh", "is compressed with bzip2", "bzip2 -dc < {file} > {result}.jsonl"),
    (0, b"\x04\x22\x4d\x18", "is compressed with lz4", "lz4 -dc < {file} > {result}.jsonl"),
    (0, b"PK\x03\x04", "is a zip archive", "unzip {file}"),
    (257, b"ustar", "is a tar archive", "tar -xf {file}"),
    (0, codecs.BOM_UTF16_LE, "is encoded as UTF-16", "gzip -dcf < {file} | iconv -f UTF-16 -t UTF-8 > {result}.jsonl"),
    (0, codecs.BOM_UTF16_BE, "is encoded as UTF-16", "gzip -dcf < {file} | iconv -f UTF-16 -t UTF-8 > {result}.jsonl"),
    (0, b"{\n", "is indented JSON", "gzip -dcf < {file} | jq -c . > {result}.jsonl"),
)  # fmt: skip
"""The position and bytes that identify a kind of file, its description, and the command that converts it."""


def with_original_line_ends(lines: bytes) -> bytes:
    """Undo an editor's CRLF line ends, trailing blank lines and removal of the last newline.

    JSON escapes these characters within values, so no record changes. The checksum covers the result.
    """
    if b"\r" in lines:
        lines = lines.replace(b"\r\n", b"\n")
    if lines == b"\n" or lines.endswith(b"\n\n"):
        lines = lines.rstrip(b"\n")
        return lines and lines + b"\n"
    if lines.endswith(TRAILER_END.rstrip()) and lines.startswith(TRAILER_START, lines.rfind(b"\n") + 1):
        return lines + b"\n"
    return lines


def repair_advice(path: Path, first_line: bytes) -> str | None:
    """Return an error message with the command that converts a recognized kind of file, or None."""
    if _is_saved_definition(path):
        return (
            f"{path} is the definition of a deleted topic, and has no records. To create the empty topic, "
            "use `:recreate` in the console."
        )
    for position, magic, kind, command in _REPAIRS:
        if first_line.startswith(magic, position):
            repair = command.format(file=shlex.quote(str(path)), result=_unused_stem())
            return (
                f"Cannot read {path} as a backup, because it {kind}. Run `{repair}`, and restore the result."
            )
    return None


def _is_saved_definition(path: Path) -> bool:
    """Return whether the file is one that a deletion saves. It is indented JSON, but no repair makes it a backup."""
    try:
        with path.open("rb") as file:
            return b'\n  "saved_at":' in file.read(64)
    except OSError:
        return False


def _unused_stem() -> str:
    """Return a name for the result. A file that needs two repairs would otherwise be overwritten by the second."""
    stems = chain(("repaired",), (f"repaired-{number}" for number in count(2)))
    return next(stem for stem in stems if not any(Path().glob(f"{stem}.jsonl*")))
