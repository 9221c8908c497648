"""`@frozen` and `@mutable` classes behave like the standard library's dataclasses."""

import copy
import inspect
import pickle
from collections.abc import Callable
from dataclasses import KW_ONLY, FrozenInstanceError, dataclass, field, fields, replace
from functools import partial
from itertools import combinations, product
from typing import Any, ClassVar

import pytest

from ktui.frozen import UNCOMPILED_INSTANCES, frozen, mutable

MAKERS = [frozen, partial(dataclass, frozen=True, slots=True)]


def shapes(make: Callable[..., Any]) -> list[type[Any]]:
    """Define the same classes with the given decorator."""

    @make
    class Plain:
        x: int
        y: str = "y"
        z: list[int] = field(default_factory=list, compare=False)
        KIND: ClassVar[int] = 3

    @make
    class Derived(Plain):
        _: KW_ONLY
        w: int = field(default=4, repr=False)
        seen: list[str] = field(default_factory=list, init=False, compare=False)

        def __post_init__(self) -> None:
            self.seen.append(self.y)

    @make
    class Single:
        x: float

    @make
    class Named:
        x: int

        def __eq__(self, other: object) -> bool:
            return isinstance(other, int) and other == self.x

        def __repr__(self) -> str:
            return "named"

    @make
    class Nothing: ...

    return [Plain, Derived, Single, Named, Nothing]


def observe(cls: type[Any], *given: Any, **named: Any) -> list[object]:
    """Return the observable behaviour of an instance."""
    try:
        value = cls(*given, **named)
        other = cls(*given, **named)
    except TypeError as error:
        return [type(error)]
    seen: list[object] = [repr(value), value == other, hash(value) == hash(other), value == 1, value != other]
    seen += [
        value.__match_args__,
        [(one.name, one.kw_only) for one in fields(value)],
        hasattr(value, "__dict__"),
    ]
    if hasattr(value, "x"):
        seen += [replace(value, x=7).x, repr(copy.copy(value)), repr(copy.deepcopy(value))]
        with pytest.raises(FrozenInstanceError, match="cannot assign to field 'x'"):
            value.x = 3
        with pytest.raises(FrozenInstanceError, match="cannot delete field 'x'"):
            del value.x
    return seen


@pytest.mark.parametrize("shape", range(5))
@pytest.mark.parametrize(
    ("given", "named"),
    [
        ((), {}),
        ((1,), {}),
        ((1, "a"), {}),
        ((1, "a", [2]), {}),
        ((1,), {"w": 5}),
        ((1, "a", [2], 5), {}),
        ((), {"x": 1}),
    ],
)
def test_frozen_decorator_behaves_like_the_standard_librarys_frozen_dataclass(
    shape: int, given: tuple[Any, ...], named: dict[str, Any]
) -> None:
    ours, theirs = (observe(shapes(make)[shape], *given, **named) for make in MAKERS)
    assert ours == theirs


@pytest.mark.parametrize("shape", range(4))
def test_mutable_decorator_behaves_like_the_standard_librarys_dataclass(shape: int) -> None:
    def observe_changes(cls: type[Any]) -> list[object]:
        value = cls(1)
        other = cls(1)
        seen = [cls.__hash__, repr(value), value == other, value == 1, hasattr(value, "__dict__")]
        if hasattr(value, "z"):
            value.z = [3]
        seen += [value == other, repr(copy.deepcopy(value)), repr(replace(value, x=7))]
        value.x = [value]
        return [*seen, value == other, repr(value), cls.__hash__]

    ours, theirs = (observe_changes(shapes(make)[shape]) for make in (mutable, dataclass(slots=True)))
    assert ours == theirs


@pytest.mark.slow
@pytest.mark.parametrize("make", [frozen, mutable])
def test_init_treats_every_call_alike_before_and_after_it_is_compiled(make: Callable[..., Any]) -> None:
    def outcome(cls: type[Any], count: int, names: tuple[str, ...]) -> object:
        try:
            value = cls(*range(count), **{name: name.upper() for name in names})
        except TypeError as error:
            return str(error)
        return [getattr(value, spec.name) for spec in fields(value)]

    standard = shapes(dataclass(slots=True))
    keywords = [
        names for size in range(3) for names in combinations(("x", "y", "z", "w", "seen", "instance"), size)
    ]
    for count, names in product(range(5), keywords):
        for ours, theirs in zip(shapes(make), standard, strict=True):
            outcomes = [outcome(ours, count, names) for _ in range(UNCOMPILED_INSTANCES + 2)]
            assert outcomes == [outcome(theirs, count, names)] * len(outcomes)


@pytest.mark.parametrize("make", [frozen, mutable])
def test_init_is_compiled_only_for_a_class_with_many_instances(make: Callable[..., Any]) -> None:
    plain = shapes(make)[0]
    first = [plain(number) for number in range(UNCOMPILED_INSTANCES)]
    assert first[0].z is not first[1].z
    assert not inspect.isfunction(vars(plain)["__init__"])
    assert plain(0) == first[0]
    assert inspect.isfunction(vars(plain)["__init__"])


def test_frozen_class_with_eq_false_compares_by_identity() -> None:
    @frozen(eq=False)
    class Alone:
        x: int

    one = Alone(1)
    assert one != Alone(1)
    assert len({one, Alone(1), one}) == 2


def test_frozen_class_with_kw_only_rejects_positional_arguments() -> None:
    @frozen(kw_only=True)
    class Wide:
        x: int
        y: int = 2

    assert Wide(x=1).y == 2
    with pytest.raises(TypeError):
        Wide(1)  # type: ignore[misc]


@frozen
class Kept:
    """Defined at module level, as pickling requires."""

    x: int
    y: tuple[int, ...] = ()


def test_a_frozen_instance_survives_pickling() -> None:
    assert pickle.loads(pickle.dumps(Kept(1, (2,)))) == Kept(1, (2,))
