"""Generates the type stubs of the modules of 0.6.0, which no type checker could otherwise find.

The build runs this file without importing ktui, and installs the result as the partial stub package `ktui-stubs`.
"""

from __future__ import annotations

import tomllib
from collections import defaultdict
from pathlib import Path
from typing import Final

_DIRECTORY: Final = Path(__file__).parent


def write_stubs(directory: Path) -> None:
    """Write a stub for each public module, which exports what its internal module has and what has moved out of it."""
    rows = (line.split() for line in (_DIRECTORY / "modules.txt").read_text("utf-8").splitlines())
    internal = {old: new[0] if new else f"_{old}" for old, *new in rows if "._" not in old}
    stubs = defaultdict(str, {old: f"from ktui.{new} import *\n" for old, new in internal.items()})
    for old, new in tomllib.loads((_DIRECTORY / "old_names.toml").read_text("utf-8"))["names"].items():
        (module, _, name), (home, _, current) = old.rpartition("."), new.rpartition(".")
        if module in internal and home and current == name:
            stubs[module] += f"from ktui.{home} import {name} as {name}\n"
    packages = {module.rpartition(".")[0] for module in internal}
    for module, text in stubs.items():
        base = directory.joinpath(*module.split("."))
        file = base / "__init__.pyi" if module in packages else base.with_suffix(".pyi")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, "utf-8")
    (directory / "py.typed").write_text("partial\n", "utf-8")
