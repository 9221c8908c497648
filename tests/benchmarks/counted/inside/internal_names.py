"""Gives 0.6.0 the internal module names, because the workloads share their builders with today's tests."""

import sys
import tomllib
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType

TABLES = Path(__file__).parents[4] / "src/ktui/_compat"


class InternalNames:
    """An import finder and loader whose modules look up each attribute under its released name."""

    def __init__(self):
        rows = map(str.split, (TABLES / "modules.txt").read_text().splitlines())
        self._modules = {new[0] if new else f"_{old}": old for old, *new in rows}
        self._moved = {}
        for old, new in tomllib.loads((TABLES / "old_names.toml").read_text())["names"].items():
            if new.startswith("_compat.retired.") and old.rpartition(".")[2] == new.rpartition(".")[2]:
                self._moved[new] = old.rpartition(".")[0]

    def find_spec(self, name, path=None, target=None):
        return ModuleSpec(name, self, is_package=True) if name.startswith("ktui._") else None

    def create_module(self, spec):
        return ModuleType(spec.name)

    def exec_module(self, module):
        internal = module.__name__.removeprefix("ktui.")

        def look_up(name):
            home = self._moved.get(f"{internal}.{name}") or self._modules.get(internal)
            if home is None or name.startswith("__"):
                raise AttributeError(name)
            return getattr(import_module(f"ktui.{home}"), name)

        module.__getattr__ = look_up


def provide():
    if find_spec("ktui._adapters") is None:
        sys.meta_path.insert(0, InternalNames())
