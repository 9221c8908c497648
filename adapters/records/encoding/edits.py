"""Finds what an edit changed in a JSON value, apart from the side effects of the tool that made it."""

import re
import sys
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from decimal import Decimal, InvalidOperation
from math import copysign
from operator import is_
from typing import Final

_LONG_NUMBER: Final = re.compile(r"-?(?=[0-9.]{16}|.*[eE])[0-9]+(?:\.[0-9]+)?(?:[eE][+-]?[0-9]{1,3})?")
"""Leaves out short numbers such as 1, which an edit can share with a rounded number by chance."""
_NUMBER_IN_TEXT: Final = re.compile(r"[0-9]+(?:\.[0-9]+)?(?:[eE][+-][0-9]{1,3})?")
_ROUNDED: Final = "the pipeline rounded a large number that the edit moves or copies. Use jq 1.7 or later"


def restore_unchanged(given: object, original: object) -> object:
    """Return the edited value `given`, with each unchanged part replaced by its exact form in `original`.

    If the two are equivalent, `original` itself is returned. This undoes the side effects of external tools: jq
    before 1.7 rounds every number to a float, which corrupts many IDs, and other tools sort fields.
    Raises ValueError if that rounding hides which items of a list were removed.
    """
    match original, given:
        case dict(), dict():
            fields = {
                name: restore_unchanged(value, original[name]) if name in original else value
                for name, value in given.items()
            }
            is_same = fields.keys() == original.keys() and all(
                fields[name] is value for name, value in original.items()
            )
            return original if is_same else fields
        case list(), list():
            items = [
                item if source is None else restore_unchanged(item, original[source])
                for item, source in zip(given, align_items(given, original), strict=True)
            ]
            is_same = len(items) == len(original) and all(map(is_, items, original, strict=False))
            return original if is_same else items
        case (bool(), _) | (_, bool()):
            return original if original is given else given
        case int() | float(), int() | float():
            return original if _is_same_number(given, original) else given
    return original if type(given) is type(original) and given == original else given


def check_moved_numbers(given: object, edited: object, original: object) -> None:
    """Raise ValueError if an edit moved, copied or quoted a number that its tool had rounded.

    `edited` comes from `restore_unchanged`, which restores only the numbers that kept their place.
    """
    if edited is original:
        return
    rounded = set(_rounded_numbers(original))
    if not rounded or any(_rounded_numbers(given)):  # A tool that keeps one such number keeps them all.
        return
    added = Counter(_long_numbers(edited, with_text=True)) - Counter(_long_numbers(original, with_text=True))
    if rounded & added.keys():
        raise ValueError(_ROUNDED)


def check_copied_numbers(texts: list[str], given: object, originals: Iterable[object]) -> None:
    """Raise ValueError if a text outside a value has one of the value's numbers as its tool has rounded it.

    `originals` yields the exact value, and is consumed only if the texts have a long number.
    """
    if not texts or any(_rounded_numbers(given)):
        return
    numbers = set(_long_numbers(texts, with_text=True))
    for original in originals if numbers else ():
        if (numbers - set(_long_numbers(original, with_text=True))) & set(_rounded_numbers(original)):
            raise ValueError(f"invalid key or header: {_ROUNDED}")


def _rounded_numbers(content: object) -> Iterator[Decimal]:
    """Yield the result of rounding for each number that it changes."""
    for number in _long_numbers(content, with_text=False):
        if (rounded := Decimal(repr(round_number(str(number))))) != number:
            yield rounded


def _long_numbers(content: object, *, with_text: bool) -> Iterator[Decimal]:
    """Yield the long numbers without their signs, which text does not tell from hyphens."""
    if isinstance(content, dict | list):
        for inner in content.values() if isinstance(content, dict) else content:
            yield from _long_numbers(inner, with_text=with_text)
    elif isinstance(content, int | float) or (with_text and isinstance(content, str)):
        texts = _NUMBER_IN_TEXT.findall(content) if isinstance(content, str) else [repr(content)]
        yield from (Decimal(text).copy_abs() for text in texts if _LONG_NUMBER.fullmatch(text))


def round_number(text: str) -> float:
    """Round a number as jq does, and drop the sign of zero, which its `-0` loses when it is parsed."""
    return max(-sys.float_info.max, min(float(text) + 0.0, sys.float_info.max))


def _is_same_number(given: float, original: float) -> bool:
    """Return whether `given` equals `original`, either exactly or after `original` is rounded to a float."""
    if type(given) is type(original) is int and given == original:
        return True
    if given == 0 == original and isinstance(given, float) and copysign(1, given) != copysign(1, original):
        return False
    try:
        exact = Decimal(repr(given))
        return exact == Decimal(repr(original)) or exact == Decimal(repr(round_number(repr(original))))
    except InvalidOperation:
        return False


def align_items(given: Sequence[object], original: Sequence[object]) -> list[int | None]:
    """Return the index in `original` from which each item of an edited list comes, or None for a new item.

    Raises ValueError if rounding hides which items were removed.
    """
    sources: dict[int, int] = {}
    has_same_length = len(given) == len(original)
    if has_same_length:
        sources = {
            index: index
            for index, (item, before) in enumerate(zip(given, original, strict=True))
            if item is before or _identity(item, is_rounded=True) == _identity(before, is_rounded=True)
        }
    if len(sources) < len(given):
        _match_equal(given, original, sources, is_rounded=False)
        _match_equal(given, original, sources, is_rounded=True)
        _match_similar(given, original, sources)
    if has_same_length:
        sources |= {index: index for index in _unmatched(original, sources) if index not in sources}
    return [sources.get(index) for index in range(len(given))]


def _unmatched(original: Sequence[object], sources: dict[int, int]) -> list[int]:
    taken = set(sources.values())
    return [index for index in range(len(original)) if index not in taken]


def _match_equal(
    given: Sequence[object], original: Sequence[object], sources: dict[int, int], *, is_rounded: bool
) -> None:
    """Add the items that only moved to `sources`."""
    candidates: defaultdict[Hashable, list[int]] = defaultdict(list)
    for index in _unmatched(original, sources):
        candidates[_identity(original[index], is_rounded=is_rounded)].append(index)
    claims: defaultdict[Hashable, list[int]] = defaultdict(list)
    for index, item in enumerate(given):
        if index not in sources:
            claims[_identity(item, is_rounded=is_rounded)].append(index)
    for identity, indexes in claims.items():
        found = candidates[identity]
        if len(indexes) < len(found) and len({_identity(original[at], is_rounded=False) for at in found}) > 1:
            raise ValueError(
                "the pipeline rounded large numbers, so ktui cannot tell which list items were removed. Use "
                "jq 1.7 or later"
            )
        sources.update(zip(indexes, found, strict=False))


def _match_similar(given: Sequence[object], original: Sequence[object], sources: dict[int, int]) -> None:
    """Add the edited objects to `sources`, by the fields that distinguish each one from the others."""
    owners: defaultdict[Hashable, list[int]] = defaultdict(list)
    for index in _unmatched(original, sources):
        for field in _fields(original[index]):
            owners[field].append(index)
    taken: set[int] = set()
    for index, item in enumerate(given):
        if index in sources:
            continue
        votes = Counter(owners[field][0] for field in _fields(item) if len(owners[field]) == 1)
        most = max(votes.values(), default=0)
        best = [source for source, count in votes.items() if count == most]
        if len(given) == len(original) and index in best:
            best = [index]
        if len(best) == 1 and best[0] not in taken:
            sources[index] = best[0]
            taken.add(best[0])


def _fields(item: object) -> list[Hashable]:
    fields = item.items() if isinstance(item, dict) else ()
    return [(name, _identity(value, is_rounded=True)) for name, value in fields]


def _identity(value: object, *, is_rounded: bool) -> Hashable:
    """Return a key that is equal for equal JSON values, whatever the order of their fields."""
    match value:
        case dict():
            return frozenset((name, _identity(inner, is_rounded=is_rounded)) for name, inner in value.items())
        case list():
            return tuple(_identity(inner, is_rounded=is_rounded) for inner in value)
        case bool():
            return bool, value
        case int() | float():
            text = repr(value)
            try:
                return round_number(text) if is_rounded else Decimal(text)
            except InvalidOperation:  # The exponent is too large.
                return float, text
    return value
