"""Hides Textual's private APIs from ktui but not from Textual, as if a new release had moved them.

As a program, it runs the console in a terminal with `MODULE:NAME` hidden.
"""

import builtins
import sys
from typing import Any


def _caller_is_ktui() -> bool:
    return str(sys._getframe(2).f_globals.get("__name__")).startswith("ktui.")


class Hidden:
    """A descriptor that hides an attribute of a class or of its instances."""

    def __init__(self, of: type, name: str) -> None:
        self._name = name
        self._before = getattr(of, name, None)

    def __get__(self, instance: Any, owner: type) -> Any:
        if _caller_is_ktui():
            raise AttributeError(self._name)
        if instance is not None and self._name in vars(instance):
            return vars(instance)[self._name]
        return self._before.__get__(instance, owner) if callable(self._before) else self._before

    def __set__(self, instance: Any, value: object) -> None:
        vars(instance)[self._name] = value


def hide_from_imports(module: str, name: str) -> None:
    load = builtins.__import__

    def loaded(wanted: str, *arguments: Any, **options: Any) -> Any:
        names = arguments[2] if len(arguments) > 2 else options.get("fromlist")
        if wanted == module and name in (names or ()) and _caller_is_ktui():
            raise ImportError(f"cannot import name {name!r} from {module!r}")
        return load(wanted, *arguments, **options)

    builtins.__import__ = loaded


if __name__ == "__main__":
    import runpy

    hide_from_imports(*sys.argv[1].split(":"))
    runpy.run_module("tests.tui.scripted_console", run_name="__main__")
