"""Replaces the content of a file so that readers see either the old content or the new, never a part."""

import errno
import os
import stat
from pathlib import Path


def write_atomically(path: Path, data: bytes, *, mode: int = 0o666, sync: bool = True) -> None:
    """Write `data` to a temporary file and rename it to `path`.

    A symbolic link is followed, and an existing file keeps its permissions. A new file gets `mode`, less the umask.
    With `sync`, the new content also survives a power loss. Raises OSError, and leaves no temporary file behind.
    """
    target = path.resolve()
    temporary = target.with_name(f".{target.name}.{os.urandom(4).hex()}.tmp")
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    try:
        with os.fdopen(descriptor, "wb") as file:
            # SMB mounts give all files the same mode, and can refuse any chmod.
            if target.exists() and (old_mode := target.stat().st_mode) != os.fstat(descriptor).st_mode:
                os.fchmod(descriptor, stat.S_IMODE(old_mode))
            file.write(data)
            if sync:
                file.flush()
                os.fsync(descriptor)
        temporary.replace(target)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise
    if sync:
        _sync_directory(target.parent)


def rename_to_new(source: Path, target: Path) -> None:
    """Rename a file durably. Raises FileExistsError instead of replacing the target."""
    try:
        os.link(source, target)
    except FileExistsError:
        raise
    except OSError:  # FAT and some network file systems have no hard links.
        target.touch(mode=0o600, exist_ok=False)
        source.replace(target)
    else:
        source.unlink()
    _sync_directory(target.parent)


def _sync_directory(directory: Path) -> None:
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    except OSError as error:
        if error.errno != errno.EINVAL:  # Some network file systems cannot sync a directory.
            raise
    finally:
        os.close(descriptor)
