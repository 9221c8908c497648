"""Reads chosen fields of many JSON objects as columns, without building the rest of each object."""

import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import lru_cache
from operator import attrgetter, itemgetter
from typing import Any, Final

lazy import msgspec

from ktui.adapters.common.parsing.json_fields import ABSENT, FieldPath, PathStep

UNREAD: Final = sentinel("UNREAD")
"""The cell of a document that only a parser of whole documents can decide about, such as an array or damaged JSON."""
_SIMPLE_NAME: Final = re.compile(r"[-\w@$. ]+")
_PARSE_ERRORS: Final = (ValueError, TypeError, RecursionError)


class JsonMembers:
    """The top-level fields of a column of JSON documents with which some paths start."""

    def __init__(
        self,
        documents: Sequence[Any],
        paths: Iterable[FieldPath],
        parse_float: Callable[[str], object] | None = None,
    ) -> None:
        """Parse documents that are either all strings, or all bytes and None."""
        self._count = len(documents)
        self._names = tuple(dict.fromkeys(name for path in paths if (name := _first_name(path))))
        self._objects = _parse(documents, self._names, parse_float) if self._names else []

    def first(self, path: FieldPath) -> list[Any]:
        """Return the value of each document for the first step of a path, or ABSENT or UNREAD."""
        if (name := _first_name(path)) is None:
            return [UNREAD] * self._count
        return list(map(attrgetter(f"f{self._names.index(name)}"), self._objects))

    def at(self, path: FieldPath) -> list[Any]:
        """Return the value of each document at a path of names, or ABSENT or UNREAD."""
        values = self.first(path)
        for step in path.steps[1:]:
            values = _descend(values, step)
        return values


def _first_name(path: FieldPath) -> str | None:
    name = path.steps[0] if path.steps else None
    return name if isinstance(name, str) and _SIMPLE_NAME.fullmatch(name) else None


def _descend(values: list[Any], step: PathStep) -> list[Any]:
    if not isinstance(step, str):
        return [UNREAD] * len(values)
    with suppress(KeyError, TypeError):
        return list(map(itemgetter(step), values))
    return [
        each.get(step, ABSENT)
        if type(each) is dict
        else UNREAD
        if each is UNREAD or type(each) is list
        else ABSENT
        for each in values
    ]


def _parse(
    documents: Sequence[Any], names: tuple[str, ...], parse_float: Callable[[str], object] | None
) -> list[Any]:
    decode, unread = _create_parser(names, parse_float)
    objects: list[Any] = []
    # msgspec does not validate the text that it skips.
    is_valid = isinstance(documents[0], str) or b"".join(filter(None, documents)).isascii()
    rest = map(decode, documents if is_valid else map(bytes.decode, documents))
    while len(objects) < len(documents):
        try:
            objects.extend(rest)  # After an error, the list keeps its items and the iterator continues.
        except _PARSE_ERRORS:
            objects.append(unread)
    return objects


@lru_cache(maxsize=16)
def _create_parser(
    names: tuple[str, ...], parse_float: Callable[[str], object] | None
) -> tuple[Callable[[Any], object], object]:
    """Return a strict parser for objects with these fields, and the object that stands for any other document."""
    attributes = {f"f{index}": name for index, name in enumerate(names)}
    kind = msgspec.defstruct(
        "Members", [(each, Any, ABSENT) for each in attributes], rename=attributes, gc=False
    )
    return msgspec.json.Decoder(kind, float_hook=parse_float).decode, kind(*[UNREAD] * len(names))
