"""Manages the process's limit on open files, which every connection counts against."""

import contextlib
import errno
import resource
from typing import Final

TOO_MANY_OPEN_FILES: Final = "too many open files"
"""The reason of a connection failure that this machine's limit caused, and not the server."""
OPEN_FILES_ADVICE: Final = "raise this machine's limit on open files (ulimit -n)"
_MAX_OPEN_FILES: Final = 16_384


def raise_open_file_limit() -> int:
    """Raise the soft limit on open files as far as is allowed and useful, and return how many can be open.

    The default of 256 on macOS is enough for only a dozen clusters, or a dozen tunnelled brokers.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY:
        return _MAX_OPEN_FILES
    limit = _MAX_OPEN_FILES if hard == resource.RLIM_INFINITY else min(_MAX_OPEN_FILES, hard)
    if soft < limit:
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
            return limit
    return soft


def is_out_of_files(error: BaseException) -> bool:
    """Return whether an error means that the process or the system has no file descriptor left."""
    return isinstance(error, OSError) and error.errno in (errno.EMFILE, errno.ENFILE)
