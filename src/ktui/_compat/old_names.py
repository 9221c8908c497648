"""Looks up the released names of modules, classes and functions in `old_names.toml`."""

from __future__ import annotations

import tomllib
import warnings
from functools import cache
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import TypeAlias

from ktui._compat.modules import INTERNAL_NAMES, RELEASED_NAMES, read_table

Names: TypeAlias = dict[str, str]


@cache
def tables() -> dict[str, Names]:
    """Return the sections of `old_names.toml`, each of which maps old names to current ones."""
    return tomllib.loads(read_table("old_names.toml"))


def renamed(module: str, name: str) -> object:
    """Return the object that a released version had as `name` in `module`.

    Warns if the object was replaced by one with another signature. Raises AttributeError if the name is unknown.
    """
    if name == "__all__":
        return exported_names(module)
    old_module_name = module.removeprefix("ktui.")
    old_path = f"{old_module_name}.{name}"
    path = tables()["names"].get(old_path, name)
    if successor := tables()["gone"].get(old_path):
        path = successor
        home, _, current = f"ktui.{successor}".rpartition(".")
        replacement = f"{RELEASED_NAMES.get(home, home)}.{current}"
        message = f"ktui.{old_path} was replaced by {replacement}, which has a different signature"
        warnings.warn(message, DeprecationWarning, stacklevel=3)
    new_module, _, new_name = path.rpartition(".")
    if not new_module and (
        name.startswith("__") or (path == name and old_module_name not in tables()["modules"])
    ):
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    return getattr(import_module(f"ktui.{new_module or _current_module(old_module_name)}"), new_name)


def exported_names(module: str) -> list[str]:
    """Return the names for `from module import *`: its current public names and its old ones."""
    old_module_name = module.removeprefix("ktui.")
    names = set(vars(import_module(f"ktui.{_current_module(old_module_name)}")))
    for old_path in (*tables()["names"], *tables()["gone"]):
        owner, _, name = old_path.rpartition(".")
        if owner == old_module_name:
            names.add(name)
    return sorted(name for name in names if not name.startswith("_"))


def _current_module(name: str) -> str:
    """Return the internal name of a released module, without "ktui.", or else the name unchanged."""
    return tables()["modules"].get(name) or INTERNAL_NAMES.get(f"ktui.{name}", name).removeprefix("ktui.")


class OldModule(ModuleType):
    """A stand-in for a module that was moved, which looks up each attribute at its current location."""

    def __getattr__(self, name: str) -> object:
        return renamed(self.__name__, name)


class OldModuleLoader(Loader):
    """A loader that creates an `OldModule`."""

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return OldModule(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        """Do nothing, because attributes are resolved on first use."""


@cache
def _old_packages() -> frozenset[str]:
    parts = (old.split(".") for old in tables()["modules"])
    return frozenset(".".join(each[:length]) for each in parts for length in range(1, len(each)))


def old_module(name: str) -> ModuleSpec | None:
    """Return the spec of a stand-in for a released module or package, or None if there was none of that name."""
    module = name.removeprefix("ktui.")
    is_package = module in _old_packages()
    if not is_package and module not in tables()["modules"]:
        return None
    return ModuleSpec(name, OldModuleLoader(), is_package=is_package)
