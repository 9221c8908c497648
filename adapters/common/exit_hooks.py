"""Hooks that run before the console exits. The console exits with `os._exit`, which skips `atexit`."""

from collections.abc import Callable
from typing import Final

_HOOKS: Final[list[Callable[[], None]]] = []


def before_exit(hook: Callable[[], None]) -> None:
    """Register a hook. It may be called more than once and on any thread, and must return within seconds."""
    _HOOKS.append(hook)


def run_exit_hooks() -> None:
    """Call all registered hooks."""
    for hook in _HOOKS:
        hook()
