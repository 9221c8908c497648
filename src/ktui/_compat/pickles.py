"""Loads the pickles of 0.6.0's `@frozen` classes, which list values by position, after fields have been added."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import MISSING, Field, fields
from functools import cache
from importlib import import_module
from pkgutil import get_data
from typing import Any


@cache
def released_fields() -> dict[str, list[str]]:
    """Return the current names of the fields that each class had in 0.6.0, in order, by its released path."""
    lines = (get_data("ktui._compat", "fields.txt") or b"").decode().splitlines()
    return {path: names for path, *names in map(str.split, lines)}


def pickled_names(cls: type[Any]) -> list[str] | None:
    """Return the fields that 0.6.0 pickled for a class, or None if it had no such class."""
    for path, names in released_fields().items():
        module, _, name = path.rpartition(".")
        if name == cls.__name__ and getattr(import_module(f"ktui.{module}"), name, None) is cls:
            return names
    return None


def set_state(self: Any, state: Sequence[Any]) -> None:
    """Restore an instance from today's values or from those of 0.6.0. A field added since then gets its default."""
    specs = fields(self)
    names = [spec.name for spec in specs]
    if len(state) != len(names):
        names = pickled_names(type(self)) or names
    values = dict(zip(names, state, strict=True))
    for spec in specs:
        object.__setattr__(self, spec.name, values[spec.name] if spec.name in values else _default(spec))


def _default(spec: Field[Any]) -> object:
    if spec.default_factory is not MISSING:
        return spec.default_factory()
    if spec.default is MISSING:
        raise ValueError(f"the pickle lacks the field {spec.name}")
    return spec.default
