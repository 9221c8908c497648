"""Modules, classes and functions by the names that released versions gave them; `old_names.toml` lists them."""

from __future__ import annotations

import tomllib
import warnings
from functools import cache
from importlib import import_module, resources
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import TypeAlias

Names: TypeAlias = dict[str, str]


@cache
def tables() -> dict[str, Names]:
    return tomllib.loads(resources.files("ktui").joinpath("old_names.toml").read_text(encoding="utf-8"))


def renamed(module: str, name: str) -> object:
    """What a released version called by this name, also for a module that is still there without it."""
    if name == "__all__":
        return exported(module)
    old = f"{module.removeprefix('ktui.')}.{name}"
    now = tables()["names"].get(old, name)
    if successor := tables()["gone"].get(old):
        now = successor
        text = f"ktui.{old} now stands for ktui.{successor}, which does its work but is called in another way"
        warnings.warn(text, DeprecationWarning, stacklevel=3)
    place = now.rpartition(".")[0] or tables()["modules"].get(module.removeprefix("ktui."))
    if place is None or name.startswith("__"):
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    return getattr(import_module(f"ktui.{place}"), now.rpartition(".")[2])


def exported(module: str) -> list[str]:
    """Return the names for `from module import *`: the public ones of its current place, and its old ones."""
    old = module.removeprefix("ktui.")
    names = set(vars(import_module(f"ktui.{tables()['modules'].get(old, old)}")))
    for key in (*tables()["names"], *tables()["gone"]):
        place, _, name = key.rpartition(".")
        if place == old:
            names.add(name)
    return sorted(name for name in names if not name.startswith("_"))


class OldModule(ModuleType):
    """Stands where a module was, and finds each of its names where it is now."""

    def __getattr__(self, name: str) -> object:
        return renamed(self.__name__, name)


class MakeOldModule(Loader):
    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return OldModule(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        """Nothing runs here: names are looked up when they are asked for."""


def old_module(name: str) -> ModuleSpec | None:
    module = name.removeprefix("ktui.")
    is_folder = any(old.startswith(f"{module}.") for old in tables()["modules"])
    if not is_folder and module not in tables()["modules"]:
        return None
    return ModuleSpec(name, MakeOldModule(), is_package=is_folder)
