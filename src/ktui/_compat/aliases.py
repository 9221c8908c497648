"""The hooks that keep released modules, classes, functions and methods working after a rename.

This module loads with the package, so it imports almost nothing. The table of old names is read by `ktui.old_names`,
and only when a program uses one of them.
"""

from __future__ import annotations

import _imp
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType

# Importing `typing` would slow down `ktui --version`.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from typing import Any, TypeVar

    _Class = TypeVar("_Class", bound=type)


class OldNames:
    """An import finder that resolves ktui's old module names, and the old names inside its current modules."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        if not name.startswith("ktui."):
            return None
        spec = PathFinder.find_spec(name, path)
        # A directory that holds only `__pycache__` after a package was renamed has no origin.
        if spec is None or spec.origin is None:
            return _old_module_spec(name)
        # Packages are left out: `from package import module` would load the table before each module.
        if isinstance(spec.loader, SourceFileLoader) and spec.submodule_search_locations is None:
            spec.loader = _Loader(name, spec.origin)
        return spec


def _old_module_spec(name: str) -> ModuleSpec | None:
    """Look up a module in the table of old names, without holding the global import lock.

    Python holds that lock while it runs a finder. Loading the table imports modules, so it would deadlock with any
    thread that is importing one of them.
    """
    try:
        _imp.release_lock()
        was_locked = True
    except RuntimeError:  # The finder was called directly.
        was_locked = False
    try:
        from ktui.old_names import old_module

        return old_module(name)
    finally:
        if was_locked:
            _imp.acquire_lock()


class _Loader(SourceFileLoader):
    """The standard loader, except that each module looks up missing attributes in the table of old names."""

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = ModuleType(spec.name)
        vars(module)["__getattr__"] = old_names_of(spec.name)
        return module


def old_names_of(module: str) -> Callable[[str], object]:
    """Return a module-level `__getattr__` that resolves the old names of `module`."""

    def look_up(name: str) -> object:
        # Every `from module import name` looks up `__path__`, which must not load the table.
        if name.startswith("_") and name != "__all__":
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        from ktui.old_names import renamed

        return renamed(module, name)

    return look_up


def method_aliases(**new_names: str) -> Callable[[_Class], _Class]:
    """Return a class decorator that keeps renamed methods and properties available under their released names.

    Each keyword is an old name. A subclass outside ktui may override either name. Type checkers do not see the
    aliases, so ktui's own code cannot use them.
    """

    def add_aliases(cls: _Class) -> _Class:
        aliases = [_Alias(old_name, new_name) for old_name, new_name in new_names.items()]
        own_hook = vars(cls).get("__init_subclass__")

        def init_subclass(subclass: Any, /, **options: object) -> None:
            if not _is_ktui_class(subclass):
                for alias in aliases:
                    alias.adopt_override(subclass)
            if own_hook is None:
                super(cls, subclass).__init_subclass__(**options)  # type: ignore[arg-type]
            else:
                own_hook.__get__(None, subclass)(**options)

        for alias in aliases:
            setattr(cls, alias.old_name, alias)
        cls.__init_subclass__ = classmethod(init_subclass)  # type: ignore[assignment]
        return cls

    return add_aliases


def field_aliases(**new_names: str) -> Callable[[_Class], _Class]:
    """Return a decorator that keeps the released field names of a `@frozen` class, as attributes and as keywords."""

    def add_aliases(cls: _Class) -> _Class:
        cls._field_aliases = new_names  # type: ignore[attr-defined]
        return method_aliases(**new_names)(cls)

    return add_aliases


def _is_ktui_class(cls: type) -> bool:
    return cls.__module__.startswith("ktui.")


class _Alias:
    """A descriptor that forwards to another attribute by name, and therefore also finds overrides in subclasses."""

    def __init__(self, old_name: str, new_name: str) -> None:
        self.old_name = old_name
        self._new_name = new_name

    def __get__(self, instance: object, owner: type) -> object:
        target = owner if instance is None else instance
        if overriders := self._overriders(owner):
            # This is `super().old_name` in an override, which the new name would lead back to.
            return getattr(super(overriders[-1], target), self._new_name)
        return getattr(target, self._new_name)

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self._new_name, value)

    def adopt_override(self, subclass: type) -> None:
        """Make an override of the old name override the new name too, because that is the one ktui calls."""
        overriders = self._overriders(subclass)
        for cls in subclass.__mro__ if overriders else ():
            if self._new_name in vars(cls):
                return
            if cls is overriders[0]:
                setattr(subclass, self._new_name, vars(cls)[self.old_name])
                return

    def _overriders(self, subclass: type) -> list[type]:
        """Return the classes outside ktui that override this alias, in method resolution order."""
        overriders: list[type] = []
        for cls in subclass.__mro__:
            if self.old_name not in vars(cls):
                continue
            if vars(cls)[self.old_name] is self:
                return overriders
            if _is_ktui_class(cls):  # This class has its own use for the name.
                break
            overriders.append(cls)
        return []
