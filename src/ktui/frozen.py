"""A replacement for `@dataclass(frozen=True, slots=True)` that defines a class in a third of the time.

About two hundred such classes are defined before the first frame is drawn, and the standard library compiles
six functions for each. Here a method is compiled only when it is needed, because a command creates few or no instances
of most classes that it imports. `@mutable` likewise replaces `@dataclass(slots=True)`, which would make the imports at
start-up 3% slower. Neither supports `InitVar`.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import MISSING, Field, FrozenInstanceError, dataclass, field, fields
from functools import partial
from reprlib import recursive_repr
from typing import Any, Final, dataclass_transform, overload

UNCOMPILED_INSTANCES: Final = 12
"""The number of instances that a class creates before it compiles its `__init__`, which costs as much as dozens."""


@overload
def frozen[T](cls: type[T], /) -> type[T]: ...


@overload
def frozen[T](*, eq: bool = True, kw_only: bool = False) -> Callable[[type[T]], type[T]]: ...


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def frozen(cls: Any = None, /, *, eq: bool = True, kw_only: bool = False) -> Any:
    """Turn a class into a frozen dataclass with slots. The arguments have the same meaning as for `dataclass`."""
    if cls is None:
        return lambda cls: _build_class(cls, eq=eq, kw_only=kw_only)
    return _build_class(cls, eq=eq, kw_only=kw_only)


@dataclass_transform(field_specifiers=(field,))
def mutable[T](cls: type[T], /) -> type[T]:
    """Turn a class into a dataclass with slots."""
    new_class = _with_slots_and_init(cls, kw_only=False, is_frozen=False)
    methods = _lazy_comparisons(new_class) | {"__hash__": None, "__repr__": _recursive_repr}
    for name, method in methods.items():
        if name not in cls.__dict__:
            setattr(new_class, name, method)
    return new_class


def _build_class(cls: type[Any], *, eq: bool, kw_only: bool) -> type[Any]:
    """Create the slotted dataclass, and add each generated method that the class does not define itself."""
    new_class = _with_slots_and_init(cls, kw_only=kw_only, is_frozen=True)
    methods: dict[str, Callable[..., Any]] = {
        "__repr__": _repr,
        "__setattr__": _frozen_setattr,
        "__delattr__": _frozen_delattr,
        "__getstate__": _getstate,
        "__setstate__": _setstate,
    }
    if eq:
        methods |= _lazy_comparisons(new_class)
    for name, method in methods.items():
        # Python sets __hash__ to None in a class that defines its own __eq__.
        if cls.__dict__.get(name) is None:
            setattr(new_class, name, method)
    return new_class


def _with_slots_and_init(cls: type[Any], *, kw_only: bool, is_frozen: bool) -> type[Any]:
    if cls.__doc__ is None:
        cls.__doc__ = cls.__name__  # Otherwise `dataclass` inspects the signature, which is slow.
    own_init = cls.__dict__.get("__init__")
    cls.__init__ = (
        own_init or object.__init__
    )  # `dataclass` looks it up, which would compile an inherited one.
    new_class = dataclass(init=False, repr=False, eq=False, slots=True, kw_only=kw_only)(cls)
    new_class.__init__ = own_init or _LazyInit(new_class, is_frozen=is_frozen)
    return new_class


class _LazyInit:
    """A descriptor that stands in for `__init__`, and compiles it once it is inspected or called often."""

    def __init__(self, cls: type[Any], *, is_frozen: bool) -> None:
        self._cls = cls
        self._is_frozen = is_frozen
        self._instances = 0

    def __get__(self, instance: object, owner: type[Any] | None = None) -> Any:
        if type(instance) is self._cls and self._instances < UNCOMPILED_INSTANCES:
            self._instances += 1
            return partial(self._initialise, instance)
        initialiser = self._cls.__init__ = _compile_init(self._cls, is_frozen=self._is_frozen)
        return initialiser.__get__(instance, owner)

    def _initialise(self, instance: Any, /, *args: object, **keywords: object) -> None:
        specs = fields(self._cls)
        given = _match_arguments(specs, args, keywords)
        if given is None:  # The compiled method raises the usual TypeError.
            self.__get__(None, self._cls)(instance, *args, **keywords)
            return
        assign = object.__setattr__ if self._is_frozen else setattr
        for spec in specs:
            if spec.name in given:
                assign(instance, spec.name, given[spec.name])
            elif spec.default_factory is not MISSING:
                assign(instance, spec.name, spec.default_factory())
            elif spec.default is not MISSING:
                assign(instance, spec.name, spec.default)
        if hasattr(self._cls, "__post_init__"):
            instance.__post_init__()


def _match_arguments(
    specs: Sequence[Field[Any]], args: Sequence[object], keywords: dict[str, object]
) -> dict[str, object] | None:
    """Return the arguments by field name, or None if one is missing, repeated or unknown."""
    given = dict(zip([spec.name for spec in specs if spec.init and not spec.kw_only], args, strict=False))
    for spec in specs:
        if not spec.init or spec.name in given:
            continue
        if spec.name in keywords:
            given[spec.name] = keywords[spec.name]
        elif spec.default is MISSING and spec.default_factory is MISSING:
            return None
    return given if len(given) == len(args) + len(keywords) else None


def _compile_init(cls: type[Any], *, is_frozen: bool) -> Callable[..., None]:
    """Generate and compile an `__init__`. That of a frozen class writes its arguments directly to the slots."""
    namespace: dict[str, Any] = {"MISSING": MISSING}
    all_fields = fields(cls)
    arguments = [
        *_parameter_sources([spec for spec in all_fields if spec.init and not spec.kw_only], namespace)
    ]
    if keyword_only := [
        *_parameter_sources([spec for spec in all_fields if spec.init and spec.kw_only], namespace)
    ]:
        arguments += ["*", *keyword_only]
    lines = [line for spec in all_fields for line in _assignment_source(cls, spec, namespace, is_frozen)]
    if hasattr(cls, "__post_init__"):
        lines.append("self.__post_init__()")
    body = "\n ".join(lines or ["pass"])
    exec(f"def __init__({', '.join(['self', *arguments])}):\n {body}", namespace)
    initialiser: Callable[..., None] = namespace["__init__"]
    initialiser.__qualname__ = f"{cls.__qualname__}.__init__"
    return initialiser


def _parameter_sources(specs: Sequence[Field[Any]], namespace: dict[str, Any]) -> Iterator[str]:
    """Yield the source text of each field's `__init__` parameter, and add its default to the namespace."""
    for spec in specs:
        if spec.default_factory is not MISSING:
            yield f"{spec.name}=MISSING"
        elif spec.default is not MISSING:
            namespace[f"default_{spec.name}"] = spec.default
            yield f"{spec.name}=default_{spec.name}"
        else:
            yield spec.name


def _assignment_source(
    cls: type[Any], spec: Field[Any], namespace: dict[str, Any], is_frozen: bool
) -> Iterator[str]:
    """Yield the line of `__init__` that sets a field, if one is needed, and add its helpers to the namespace."""
    namespace[f"set_{spec.name}"] = getattr(cls, spec.name).__set__
    value = spec.name
    if spec.default_factory is not MISSING:
        namespace[f"new_{spec.name}"] = spec.default_factory
        value = f"new_{spec.name}()" + (f" if {spec.name} is MISSING else {spec.name}" if spec.init else "")
    elif not spec.init:
        if spec.default is MISSING:
            return
        namespace[f"default_{spec.name}"] = spec.default
        value = f"default_{spec.name}"
    yield f"set_{spec.name}(self, {value})" if is_frozen else f"self.{spec.name} = {value}"


def _lazy_comparisons(cls: type[Any]) -> dict[str, Callable[..., Any]]:
    """Return `__eq__` and `__hash__` methods based on the fields. Only instances of the same class are equal.

    They are compiled on first use, because most classes are never compared.
    """

    def compiled() -> dict[str, Callable[..., Any]]:
        names = [spec.name for spec in fields(cls) if spec.compare]
        self_fields, other_fields = (
            f"({''.join(f'{owner}.{name}, ' for name in names)})" for owner in ("self", "other")
        )
        methods: dict[str, Any] = {}
        exec(
            f"def __eq__(self, other):\n"
            f" return {self_fields} == {other_fields} if other.__class__ is self.__class__ else NotImplemented\n"
            f"def __hash__(self):\n return hash({self_fields})",
            methods,
        )
        for name, stub in (("__eq__", __eq__), ("__hash__", __hash__)):
            if cls.__dict__.get(name) is stub:
                setattr(cls, name, methods[name])
        return methods

    def __eq__(self: Any, other: object) -> Any:
        return compiled()["__eq__"](self, other)

    def __hash__(self: Any) -> int:
        return int(compiled()["__hash__"](self))

    return {"__eq__": __eq__, "__hash__": __hash__}


def _repr(self: Any) -> str:
    shown = (f"{spec.name}={getattr(self, spec.name)!r}" for spec in fields(self) if spec.repr)
    return f"{type(self).__qualname__}({', '.join(shown)})"


_recursive_repr = recursive_repr()(_repr)


def _frozen_setattr(self: object, name: str, value: object) -> None:
    """Raise FrozenInstanceError. This is the `__setattr__` of frozen classes."""
    raise FrozenInstanceError(f"cannot assign to field {name!r}")


def _frozen_delattr(self: object, name: str) -> None:
    """Raise FrozenInstanceError. This is the `__delattr__` of frozen classes."""
    raise FrozenInstanceError(f"cannot delete field {name!r}")


def _getstate(self: Any) -> list[Any]:
    """Return the field values for pickling and copying."""
    return [getattr(self, spec.name) for spec in fields(self)]


def _setstate(self: Any, state: Sequence[Any]) -> None:
    """Restore the field values when unpickling or copying, bypassing the frozen `__setattr__`."""
    for spec, value in zip(fields(self), state, strict=True):
        object.__setattr__(self, spec.name, value)
