"""Removes fixed costs from the tests that run a Textual app: the lookup of handlers, and frames that nobody reads."""

from collections.abc import Callable, Iterator
from functools import cache
from types import CodeType
from typing import Any, Final

import pytest
from textual import _callback
from textual.message import Message
from textual.message_pump import MessagePump
from textual.screen import Screen

_PAINTED_ON_DEMAND: Final = ("tests/tui/views/", "tests/tui/dialogs/")
_FIND_HANDLERS: Final = MessagePump._get_dispatch_methods
_COUNT_PARAMETERS: Final = _callback._count_parameters
_parameter_counts: Final[dict[tuple[CodeType, bool], int]] = {}


@cache
def _classes_with_handler(owner: type, name: str) -> list[type] | None:
    """Return the classes that handle a message by its name, or None if a handler could be chosen by `@on`."""
    if any(vars(cls).get("_decorated_handlers") for cls in owner.__mro__):
        return None
    return [cls for cls in owner.__mro__ if _handler(cls, name)]


def _handler(cls: type, name: str) -> Any:
    return vars(cls).get(f"_{name}") or vars(cls).get(name)


def _find_handlers(pump: MessagePump, name: str, message: Message) -> Iterator[tuple[type, Any]]:
    if (classes := _classes_with_handler(type(pump), name)) is None:
        yield from _FIND_HANDLERS(pump, name, message)
        return
    for cls in classes:
        if not message._no_default_action:
            yield cls, _handler(cls, name).__get__(pump, cls)


def _count_parameters(function: Callable[..., Any]) -> int:
    """Inspect each function's code once. Textual would do that again for every closure and partial."""
    code = getattr(function, "__code__", None)
    if code is None or hasattr(function, "__wrapped__"):
        return _COUNT_PARAMETERS(function)
    if (key := (code, hasattr(function, "__self__"))) not in _parameter_counts:
        _parameter_counts[key] = _COUNT_PARAMETERS(function)
    return _parameter_counts[key]


def _skip_frame(screen: Screen[Any]) -> None:
    screen._dirty_widgets.clear()
    screen._compositor._dirty_regions.clear()
    screen.app._update_mouse_over(screen)


def cache_lookups(patch: pytest.MonkeyPatch) -> None:
    _classes_with_handler.cache_clear()  # A test may add a handler to a class.
    patch.setattr(MessagePump, "_get_dispatch_methods", _find_handlers)
    patch.setattr(_callback, "_count_parameters", _count_parameters)


def paint_on_demand(patch: pytest.MonkeyPatch, test: pytest.Item) -> None:
    """Paint a view or dialog only when its test reads the screen.

    That would hide a crash in any other frame, so the `test_every_*` files, the snapshots and the tests of the
    application and the widgets still paint them all.
    """
    if not test.nodeid.startswith(_PAINTED_ON_DEMAND):
        return
    if not test.path.match("test_every_*") and not test.get_closest_marker("every_frame"):
        patch.setattr(Screen, "_compositor_refresh", _skip_frame)
