"""Provides each module of 0.6.0 as the very object that ktui uses, so that patching it or reading its files works."""

from __future__ import annotations

import sys
import tomllib
from collections.abc import Callable, Sequence
from functools import cache, partial
from importlib import import_module
from importlib.abc import InspectLoader, Loader
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec
from pkgutil import get_data
from threading import RLock
from types import CodeType, ModuleType
from typing import Any, Final, cast

from ktui import old_names_of
from ktui._compat.aliases import method_aliases
from ktui._compat.keywords import with_old_keywords
from ktui._compat.pickles import set_state


def read_table(file_name: str) -> str:
    """Return the text of a file in this package, which may have been imported from a zip archive."""
    data = get_data("ktui._compat", file_name)
    assert data is not None
    return data.decode()


_ROWS: Final = [line.split() for line in read_table("modules.txt").splitlines()]
INTERNAL_NAMES: Final = {f"ktui.{old}": f"ktui.{new[0] if new else f'_{old}'}" for old, *new in _ROWS}
"""The internal name of each module of 0.6.0. Its private ones are there too, because pickles name them."""
RELEASED_NAMES: Final = {new: old for old, new in INTERNAL_NAMES.items()}
_LIVE: Final = ("ktui._adapters", "ktui._tui", "ktui._widgets")
_restored: set[str] = set()
_restoring: Final = RLock()


def released_spec(name: str) -> ModuleSpec | None:
    """Return the spec of a module that is imported under a released package's name, or None if there is none."""
    _restore_from_now_on()
    if name in INTERNAL_NAMES:
        return _same_module_spec(name, INTERNAL_NAMES[name])
    return _stand_in_spec(name) or _unreleased_spec(name)


def _stand_in_spec(name: str) -> ModuleSpec | None:
    from ktui._compat.old_names import old_module

    return old_module(name)


def _unreleased_spec(name: str) -> ModuleSpec | None:
    """Return the spec of an internal module that is named as part of a released package, as `pkgutil` does.

    Python would otherwise find the file, run it again, and put that copy into the live package.
    """
    parent, _, child = name.rpartition(".")
    package = getattr(sys.modules.get(parent), "__name__", "")
    return _same_module_spec(name, f"{package}.{child}") if package.startswith("ktui._") else None


def _same_module_spec(name: str, internal: str) -> ModuleSpec | None:
    if (current := find_spec(internal)) is None:
        return None
    spec = ModuleSpec(name, _SameModuleLoader(current), origin=current.origin)
    spec.submodule_search_locations = current.submodule_search_locations
    return spec


def replace_placeholder(name: str) -> None:
    """Put the internal module in the place of a file such as `ktui/adapters/__init__.py`, which is being imported.

    While one thread imports `ktui`, Python lets others look for its submodules before the finder is installed.
    """
    _restore_from_now_on()
    module = import_module(INTERNAL_NAMES[name])
    _restore(module)
    # A waiting thread already has the placeholder.
    vars(sys.modules[name])["__getattr__"] = partial(getattr, module)
    sys.modules[name] = module


class _SameModuleLoader(InspectLoader):
    """A loader that returns an internal module, and its code for `python -m`."""

    def __init__(self, current: ModuleSpec) -> None:
        self._current = current

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = import_module(self._current.name)
        self._current = module.__spec__ or self._current
        _restore(module)
        return module

    def exec_module(self, module: ModuleType) -> None:
        module.__spec__ = self._current  # Python has just replaced it with that of the released name.

    def get_source(self, fullname: str) -> str | None:
        return self._source_loader.get_source(self._current.name)

    def get_code(self, fullname: str) -> CodeType | None:
        return self._source_loader.get_code(self._current.name)

    def get_data(self, path: str) -> bytes:
        return self._source_loader.get_data(path)

    @property
    def _source_loader(self) -> SourceFileLoader:
        return cast(SourceFileLoader, self._current.loader)  # A zip importer has the same methods.


class _RestoringFinder:
    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name.startswith("ktui._") else None
        if spec is not None and spec.loader is not None:
            spec.loader = _RestoringLoader(spec.loader)
        return spec


class _RestoringLoader(Loader):
    """A wrapper around any loader, which adds the old names to a module once it has run."""

    def __init__(self, loader: Loader) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        # `pkg_resources` goes by the loader's type.
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        _restored.discard(module.__name__)  # A reload has made new classes.
        _restore(module)


@cache
def _restore_from_now_on() -> None:
    """Give ktui's modules their old names, both those that are loaded and those that follow.

    A program can reach a class without importing its module, for example as the type of a result. Two threads may
    run this at once, which does no harm.
    """
    sys.meta_path.insert(0, _RestoringFinder)
    for name in sys.modules.copy():
        if name.startswith(_LIVE):
            _restore(import_module(name))  # This waits for a thread that is still importing the module.


@cache
def table(file_name: str) -> dict[str, dict[str, dict[str, str]]]:
    """Return a table of `old = "current"` names, by internal module and by class or function."""
    return tomllib.loads(read_table(file_name))


def _restore(module: ModuleType) -> None:
    """Add the old names to a module and its classes. This imports nothing, so the lock cannot cause a deadlock."""
    name, namespace = module.__name__, vars(module)
    with _restoring:
        if name in _restored:
            return
        _restored.add(name)
        if (released := RELEASED_NAMES.get(name)) is not None:
            look_up = _submodules_of(released) if "__path__" in namespace else old_names_of(released)
            namespace.setdefault("__getattr__", look_up)
        for class_name, members in table("members.toml").get(name.removeprefix("ktui."), {}).items():
            method_aliases(**members)(namespace[class_name])
        for function, parameters in table("parameters.toml").get(name.removeprefix("ktui."), {}).items():
            namespace[function] = with_old_keywords(namespace[function], parameters)
        for cls in list(namespace.values()):
            if isinstance(cls, type) and cls.__module__ == name:
                _restore_fields(cls)


def _restore_fields(cls: type[Any]) -> None:
    if "_field_aliases" in vars(cls):
        method_aliases(**vars(cls)["_field_aliases"])(cls)
    if getattr(vars(cls).get("__setstate__"), "__module__", None) == "ktui._frozen":
        cls.__setstate__ = set_state


def _submodules_of(package: str) -> Callable[[str], object]:
    """Return the `__getattr__` of a package. `from package import module` would look only for the internal name."""
    old_attribute = old_names_of(package)

    def look_up(name: str) -> object:
        released = f"{package}.{name}"
        if released in INTERNAL_NAMES:
            if INTERNAL_NAMES[released] == f"{INTERNAL_NAMES[package]}.{name}":
                raise AttributeError(f"module {package!r} has no attribute {name!r}")
            return import_module(released)
        if not name.startswith("_") and _stand_in_spec(released) is not None:
            return import_module(released)
        return old_attribute(name)

    return look_up
