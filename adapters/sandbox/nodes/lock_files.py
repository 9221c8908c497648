"""Blocking cross-process file locks, which are released however the holder exits."""

import contextlib
import fcntl
import os
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from ktui.adapters.common.file_lock import try_lock


@contextlib.contextmanager
def locked(path: Path, *, on_wait: Callable[[], None] | None = None) -> Iterator[None]:
    """Hold an exclusive lock on `path`. If another process holds it, call `on_wait` once and wait."""
    with open(path, "ab", opener=partial(os.open, mode=0o600)) as file:
        if not try_lock(file.fileno()):
            if on_wait:
                on_wait()
            fcntl.flock(file, fcntl.LOCK_EX)
        yield
