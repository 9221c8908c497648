"""Keeps renamed methods, properties and fields available under their released names, also in subclasses."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from ktui import OldNames, old_names_of

__all__ = ["OldNames", "field_aliases", "method_aliases", "old_names_of"]

_Class = TypeVar("_Class", bound=type)


def method_aliases(**new_names: str) -> Callable[[_Class], _Class]:
    """Return a class decorator that keeps renamed methods and properties available under their released names.

    Each keyword is an old name. A subclass outside ktui may override either name.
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

    def __delete__(self, instance: object) -> None:
        delattr(instance, self._new_name)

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
