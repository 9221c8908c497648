"""A replacement for `@dataclass(frozen=True, slots=True)` that defines a class in a third of the time.

About two hundred such classes are defined before the first frame is drawn, and the standard library compiles
six functions for each. Here a method is compiled on first use, because a command never instantiates most of the
classes that it imports.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import MISSING, Field, FrozenInstanceError, dataclass, field, fields
from typing import Any, TypeVar, dataclass_transform, overload

T = TypeVar("T")


@overload
def frozen(cls: type[T], /) -> type[T]: ...


@overload
def frozen(*, eq: bool = True, kw_only: bool = False) -> Callable[[type[T]], type[T]]: ...


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def frozen(cls: Any = None, /, *, eq: bool = True, kw_only: bool = False) -> Any:
    """Turn a class into a frozen dataclass with slots. The arguments have the same meaning as for `dataclass`."""
    if cls is None:
        return lambda cls: _made(cls, eq=eq, kw_only=kw_only)
    return _made(cls, eq=eq, kw_only=kw_only)


def _made(cls: type[Any], *, eq: bool, kw_only: bool) -> type[Any]:
    """Create the slotted dataclass, and add each generated method that the class does not define itself."""
    own = dict(cls.__dict__)
    if cls.__doc__ is None:
        cls.__doc__ = cls.__name__  # Otherwise `dataclass` inspects the signature, which is slow.
    made: Any = dataclass(init=False, repr=False, eq=False, slots=True, kw_only=kw_only)(cls)
    made.__init__ = own.get("__init__") or _PendingInitialiser(made)
    methods: dict[str, Callable[..., Any]] = {
        "__repr__": _repr,
        "__setattr__": _refuse_to_set,
        "__delattr__": _refuse_to_delete,
        "__getstate__": _state,
        "__setstate__": _take_state,
    }
    if eq:
        methods |= _comparisons(made, [one.name for one in fields(made) if one.compare])
    for name, method in methods.items():
        # Python sets __hash__ to None in a class that defines its own __eq__.
        if own.get(name) is None:
            setattr(made, name, method)
    return made  # type: ignore[no-any-return]


class _PendingInitialiser:
    """A descriptor that stands in for `__init__`, and compiles it when it is first called or inspected."""

    def __init__(self, cls: type[Any]) -> None:
        self._cls = cls

    def __get__(self, instance: object, owner: type[Any] | None = None) -> Any:
        initialiser = self._cls.__init__ = _initialiser(self._cls)
        return initialiser.__get__(instance, owner)


def _initialiser(cls: type[Any]) -> Callable[..., None]:
    """Generate and compile an `__init__` that writes its arguments directly to the slots."""
    known: dict[str, Any] = {"MISSING": MISSING}
    all_fields = fields(cls)
    arguments = [*_arguments([one for one in all_fields if one.init and not one.kw_only], known)]
    if named := [*_arguments([one for one in all_fields if one.init and one.kw_only], known)]:
        arguments += ["*", *named]
    lines = [line for one in all_fields for line in _assignment(cls, one, known)]
    if hasattr(cls, "__post_init__"):
        lines.append("self.__post_init__()")
    body = "\n ".join(lines or ["pass"])
    exec(f"def __init__({', '.join(['self', *arguments])}):\n {body}", known)
    initialiser: Callable[..., None] = known["__init__"]
    initialiser.__qualname__ = f"{cls.__qualname__}.__init__"
    return initialiser


def _arguments(some: Sequence[Field[Any]], known: dict[str, Any]) -> Iterator[str]:
    """Yield the source text of each field's `__init__` parameter, and add its default to the namespace."""
    for one in some:
        if one.default_factory is not MISSING:
            yield f"{one.name}=MISSING"
        elif one.default is not MISSING:
            known[f"default_{one.name}"] = one.default
            yield f"{one.name}=default_{one.name}"
        else:
            yield one.name


def _assignment(cls: type[Any], one: Field[Any], known: dict[str, Any]) -> Iterator[str]:
    """Yield the line of `__init__` that sets a field, if one is needed, and add its helpers to the namespace."""
    known[f"set_{one.name}"] = getattr(cls, one.name).__set__
    value = one.name
    if one.default_factory is not MISSING:
        known[f"new_{one.name}"] = one.default_factory
        value = f"new_{one.name}()" + (f" if {one.name} is MISSING else {one.name}" if one.init else "")
    elif not one.init:
        if one.default is MISSING:
            return
        known[f"default_{one.name}"] = one.default
        value = f"default_{one.name}"
    yield f"set_{one.name}(self, {value})"


def _comparisons(cls: type[Any], names: Sequence[str]) -> dict[str, Callable[..., Any]]:
    """Return `__eq__` and `__hash__` methods based on the named fields. Only instances of the same class are equal.

    They are compiled on first use, because most classes are never compared.
    """

    def compiled() -> dict[str, Callable[..., Any]]:
        mine, others = (f"({''.join(f'{whose}.{name}, ' for name in names)})" for whose in ("self", "other"))
        made: dict[str, Any] = {}
        exec(
            f"def __eq__(self, other):\n"
            f" return {mine} == {others} if other.__class__ is self.__class__ else NotImplemented\n"
            f"def __hash__(self):\n return hash({mine})",
            made,
        )
        for name, first in (("__eq__", __eq__), ("__hash__", __hash__)):
            if cls.__dict__.get(name) is first:
                setattr(cls, name, made[name])
        return made

    def __eq__(self: Any, other: object) -> Any:
        return compiled()["__eq__"](self, other)

    def __hash__(self: Any) -> int:
        return int(compiled()["__hash__"](self))

    return {"__eq__": __eq__, "__hash__": __hash__}


def _repr(self: Any) -> str:
    shown = (f"{one.name}={getattr(self, one.name)!r}" for one in fields(self) if one.repr)
    return f"{type(self).__qualname__}({', '.join(shown)})"


def _refuse_to_set(self: object, name: str, value: object) -> None:
    """Raise FrozenInstanceError. This is the `__setattr__` of frozen classes."""
    raise FrozenInstanceError(f"cannot assign to field {name!r}")


def _refuse_to_delete(self: object, name: str) -> None:
    """Raise FrozenInstanceError. This is the `__delattr__` of frozen classes."""
    raise FrozenInstanceError(f"cannot delete field {name!r}")


def _state(self: Any) -> list[Any]:
    """Return the field values for pickling and copying."""
    return [getattr(self, one.name) for one in fields(self)]


def _take_state(self: Any, state: Sequence[Any]) -> None:
    """Restore the field values when unpickling or copying, bypassing the frozen `__setattr__`."""
    for one, value in zip(fields(self), state, strict=True):
        object.__setattr__(self, one.name, value)
