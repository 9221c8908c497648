"""A terminal console for Apache Kafka clusters of both kinds: ZooKeeper and KRaft."""

import sys
from collections.abc import Callable
from importlib.machinery import ModuleSpec

__version__ = "0.1.0"


class OldNames:
    """The last finder that Python asks, so names that are found never pay for those of old versions."""

    @staticmethod
    def find_spec(name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not name.startswith("ktui."):
            return None
        from ktui.old_names import old_module

        return old_module(name)


sys.meta_path.append(OldNames)


def old_names_of(module: str) -> Callable[[str], object]:
    """The `__getattr__` of a module in which names were others in released versions."""

    def find(name: str) -> object:
        # Every `from module import name` looks up `__path__`, which must not load the table.
        if name.startswith("__") and name != "__all__":
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        from ktui.old_names import renamed

        return renamed(module, name)

    return find
