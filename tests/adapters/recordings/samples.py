"""Generates sample values from the type hints of events: one with all fields set, and one with defaults."""

import dataclasses
from collections.abc import Collection, Mapping, Sequence
from enum import Enum
from itertools import count
from typing import Any, TypeAliasType, Union, get_args, get_origin, get_type_hints

from tests.adapters.cluster.clusters import table

_numbers = count(1)


def unaliased(hint: Any) -> Any:
    return hint.__value__ if isinstance(hint, TypeAliasType) else hint


def sample(hint: Any, *, field: str = "") -> Any:
    """Return a value without defaults, in which all numbers differ. Raises TypeError for an unsupported type."""
    hint = unaliased(hint)
    origin = get_origin(hint)
    if hint is bytes:
        return table(3, isr=(1, 2)) if field == "table" else next(_numbers).to_bytes(16, "big")
    if hint in (str, int, float):
        return hint(next(_numbers))
    if hint is bool:
        return True
    if origin is Union:
        return sample(next(each for each in get_args(hint) if each is not type(None)), field=field)
    if origin is tuple:
        members = get_args(hint)
        return tuple(sample(m) for m in (members[:1] * 2 if members[1:] == (...,) else members))
    if isinstance(origin, type) and issubclass(origin, Mapping):
        key, value = get_args(hint)
        return {sample(key): sample(value), sample(key): sample(value)}
    if isinstance(origin, type) and issubclass(origin, Sequence | Collection):
        return tuple(sample(get_args(hint)[0]) for _ in range(2))
    if isinstance(hint, type) and issubclass(hint, Enum):
        return list(hint)[-1]
    if dataclasses.is_dataclass(hint) and isinstance(hint, type):
        return filled(hint)
    if isinstance(hint, type) and hasattr(hint, "_fields"):
        return hint(*(sample(each, field=name) for name, each in get_type_hints(hint).items()))
    raise TypeError(f"no sample of {hint}")


def filled(kind: Any) -> Any:
    """Return an instance with every field set."""
    hints = get_type_hints(kind)
    given = {f.name: sample(hints[f.name], field=f.name) for f in dataclasses.fields(kind) if f.init}
    return kind(**given)


def bare(kind: Any) -> Any:
    """Return an instance with only the required fields, which are None or empty where possible."""
    hints = get_type_hints(kind)
    needed = [
        field
        for field in dataclasses.fields(kind)
        if field.default is dataclasses.MISSING and field.default_factory is dataclasses.MISSING
    ]
    return kind(**{field.name: _minimal_value(hints[field.name], field.name) for field in needed})


def _minimal_value(hint: Any, name: str) -> Any:
    hint = unaliased(hint)
    if get_origin(hint) is Union and type(None) in get_args(hint):
        return None
    origin = get_origin(hint)
    if isinstance(origin, type) and issubclass(origin, Mapping):
        return {}
    if isinstance(origin, type) and issubclass(origin, Collection):
        return ()
    if dataclasses.is_dataclass(hint):
        return bare(hint)
    return sample(hint, field=name)
