"""Find what the current code breaks in the Python API of the releases up to 0.6.0.

    python tests/tools/released_api.py check
    python tests/tools/released_api.py find NAME

The API consists of modules, type aliases, functions, classes, their members and their parameters, but not constants.
`tests/support/released_api/` lists it, and that list is closed.
"""

from __future__ import annotations

import dis
import gc
import gzip
import inspect
import json
import sys
import warnings
from functools import cache
from importlib import import_module
from itertools import pairwise
from pathlib import Path

RECORDED = Path(__file__).parents[1] / "support/released_api"
ADDED = RECORDED / "added.jsonl"
Signature = dict[str, list[str]]


def signature_of(target: object) -> Signature | None:
    """Return the names of a callable's positional, keyword and required parameters, or None if they are unknown."""
    if not (inspect.isfunction(target) or inspect.ismethod(target) or inspect.isclass(target)):
        return None
    constructor = target.__init__ if inspect.isclass(target) else target
    if inspect.isclass(target) and issubclass(target, tuple):
        constructor = target.__new__
    # Inherited signatures change with Python and the libraries.
    if not inspect.isroutine(constructor) or not _is_defined_by_ktui(constructor):
        return None
    parameters = inspect.signature(constructor).parameters.values()
    named = [
        p
        for p in parameters
        if p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY)
        and p.name not in ("self", "cls")
        and p.name[0] != "_"
    ]
    return {
        "positional": [p.name for p in named if p.kind is p.POSITIONAL_OR_KEYWORD],
        "keyword": [p.name for p in named if p.kind is p.KEYWORD_ONLY],
        "required": [p.name for p in named if p.default is p.empty],
    }


def _is_defined_by_ktui(function: object) -> bool:
    module = getattr(function, "__module__", "builtins")
    # The constructors that `@frozen` generates have no module.
    return inspect.isfunction(function) if module is None else module.startswith(("ktui", "namedtuple_"))


@cache
def members_of(cls: type) -> set[str]:
    """Return the public names that a class defines, and the attributes that its methods assign."""
    names = set(vars(cls))
    for method in filter(inspect.isfunction, vars(cls).values()):
        if dis.opmap["STORE_ATTR"] not in method.__code__.co_code[::2]:  # Disassembling is slow.
            continue
        for load, store in pairwise(dis.get_instructions(method)):
            loaded = load.argval if isinstance(load.argval, tuple) else (load.argval,)
            if store.opname == "STORE_ATTR" and loaded[-1:] == ("self",):
                names.add(store.argval)
    return {name for name in names if not name.startswith("_")}


def breakage(path: str, released: Signature | None) -> str | None:
    """Return how the current code breaks a released name, or None if it does not."""
    module, _, qualified_name = path.partition(":")
    name, _, member = qualified_name.partition(".")
    try:
        target = getattr(import_module(module), name)
    except (ImportError, AttributeError):
        return "is missing"
    if member:
        if not hasattr(target, member) and not any(member in members_of(cls) for cls in target.__mro__):
            return "is missing"
        target = getattr(target, member, None)
    if released is None or (current := signature_of(target)) is None:
        return None
    aliases = getattr(target, "_field_aliases", {})
    released = {kind: [aliases.get(name, name) for name in names] for kind, names in released.items()}
    if current["positional"][: len(released["positional"])] != released["positional"]:
        return f"takes {current['positional']} instead of {released['positional']}"
    if lost := set(released["keyword"]) - {*current["positional"], *current["keyword"]}:
        return f"no longer accepts {sorted(lost)}"
    if added := set(current["required"]) - set(released["required"]):
        return f"now requires {sorted(added)}"
    return None


def load() -> dict[str, Signature | None]:
    api = {}
    # The later release wins where two disagree, as they do about the order of `PollState`'s fields.
    for file in sorted(RECORDED.glob("*.json.gz")):
        api |= json.loads(gzip.decompress(file.read_bytes()))
    return api | load_added()


def load_added() -> dict[str, Signature | None]:
    return dict(map(json.loads, ADDED.read_text().splitlines()))


def broken(recorded: dict[str, Signature | None]) -> list[str]:
    return [
        f"{path} {problem}" for path, released in recorded.items() if (problem := breakage(path, released))
    ]


def find(name: str) -> list[str]:
    """Return the released paths and parameters with a name, which may be qualified with its class or module."""
    dotted, api = f".{name}.".replace(":", "."), load()
    paths = [path for path in api if dotted in f".{path}.".replace(":", ".")]
    signatures = ((path, each["positional"] + each["keyword"]) for path, each in api.items() if each)
    return paths + [f"{path}({name})" for path, parameters in signatures if name in parameters]


def main(command: str, name: str = "") -> None:
    gc.disable()  # Each import would cause another scan of all the imported modules.
    warnings.simplefilter("ignore", DeprecationWarning)
    if command == "find":
        if not (found := find(name)):
            sys.exit(f"{name} is not a released name")
        sys.stdout.write("".join(f"{path}\n" for path in found))
    elif problems := broken(load()):
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main(*sys.argv[1:])
