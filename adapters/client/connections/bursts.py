"""Lets a caller pipeline its own concurrent reads on a lane that otherwise sends one request at a time."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

_IS_IN_BURST: Final = ContextVar("is_in_burst", default=False)


@contextmanager
def burst() -> Iterator[None]:
    """Pipeline the reads that start in the block. A broker serves them in order, so none may wait for records."""
    token = _IS_IN_BURST.set(True)
    try:
        yield
    finally:
        _IS_IN_BURST.reset(token)


def is_in_burst() -> bool:
    return _IS_IN_BURST.get()
