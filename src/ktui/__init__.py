"""A terminal UI and CLI for operating Apache Kafka clusters, with KRaft or ZooKeeper.

The intended interfaces are the command line, its JSON output and the stored files. The Python names of releases up
to 0.6.0 keep working too, through `ktui._compat`. Everything else is internal.
"""

import _imp
import sys

# Importing `typing` or `__future__` would delay the finder below.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from importlib.machinery import ModuleSpec

__all__ = ["OldNames", "old_names_of"]
__version__ = "0.7.0"


class OldNames:
    """An import finder that resolves ktui's released module names. ktui itself never uses one.

    It is defined here because other threads can use this package before this file has run, and must find it soon.
    """

    @staticmethod
    def find_spec(
        name: str, path: "Sequence[str] | None" = None, target: object = None
    ) -> "ModuleSpec | None":
        if not name.startswith("ktui.") or name.startswith("ktui._"):
            return None
        # Python holds the global import lock while it runs a finder. The lookup imports modules, so it would deadlock
        # with any thread that is importing one of them.
        try:
            _imp.release_lock()
            was_locked = True
        except RuntimeError:  # The finder was called directly.
            was_locked = False
        try:
            from ktui._compat.modules import released_spec

            return released_spec(name)
        finally:
            if was_locked:
                _imp.acquire_lock()


sys.meta_path.insert(0, OldNames)


def old_names_of(module: str) -> "Callable[[str], object]":
    """Return a module-level `__getattr__` that resolves the old names of the released module `module`."""

    def look_up(name: str) -> object:
        # Every `from module import name` looks up `__path__`, which must not load the table.
        if name.startswith("_") and name != "__all__":
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        from ktui._compat.old_names import renamed

        return renamed(module, name)

    return look_up


if not TYPE_CHECKING:  # Type checkers would accept any attribute.

    def __getattr__(name: str) -> object:
        """Return an attribute such as `ktui.adapters`, which importing any part of ktui used to set."""
        if name not in (
            "adapters",
            "aliases",
            "frozen",
            "lower_bound",
            "old_names",
            "past_rate",
            "tui",
            "widgets",
        ):
            raise AttributeError(f"module 'ktui' has no attribute {name!r}")
        __import__(f"ktui.{name}")
        return sys.modules[f"ktui.{name}"]
