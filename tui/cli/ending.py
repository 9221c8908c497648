"""Lets a command print last, however it ends. `run_command` exits the process without unwinding the stack."""

from collections.abc import Callable
from contextvars import ContextVar

ON_END: ContextVar[Callable[[Exception | None], None] | None] = ContextVar("on_end", default=None)
"""The function that gets the error that ended the command, or None."""
