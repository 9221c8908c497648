"""The tables `masks` and `key_masks` of a profile: what of which topics must not be seen."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, steps_of
from ktui.tui.profiles.topic_patterns import patterns_in
from ktui.tui.profiles.values import Table

_PATH: Final = re.compile(r"""(?:"[^"]*"|'[^']*'|\[[^]]*\]|[^\s,;"'[])+""")
"""Of several in one text, by comma, semicolon or blank."""
_BEFORE_NAME: Final = re.compile(r"\s*\.\s+")
_AROUND_DOT: Final = re.compile(r"\s*\.\s*")
_INNER: Final = re.compile(r"->|[/:>]")
"""What some write for a dot, as in the JSON Pointer `/card/number`."""
_WHOLE: Final = frozenset({"", "$"})


def mask_rules(profile: Table) -> tuple[MaskRule, ...]:
    """By pattern of a topic: true for the whole, or a list of paths such as `.card.number`. ConfigError."""
    return (*_rules(profile, "masks", RecordPart.VALUE), *_rules(profile, "key_masks", RecordPart.KEY))


def _rules(profile: Table, name: str, part: RecordPart) -> Iterator[MaskRule]:
    table = profile.table_of(name)
    for topics, what in table.values.items() if table is not None else ():
        assert table is not None
        fields = _fields(table, topics, what, part)
        for topic in patterns_in(table, topics, topics):
            yield from (MaskRule(topic, field, part) for field in fields)


def _fields(table: Table, topics: str, what: object, part: RecordPart) -> tuple[str | None, ...]:
    """The paths, each as it is written and as it may be meant: what is masked too much does no harm."""
    if what is True:
        return (None,)
    if (
        not isinstance(what, list)
        or not what
        or not all(isinstance(path, str) and path.strip() for path in what)
    ):
        raise table.bad(topics, 'must be true, or a list of paths such as [".card.number"]')
    found: dict[str | None, None] = {}
    for path in what:
        pieces = _PATH.findall(_BEFORE_NAME.sub(".", path.strip()))
        for one in pieces or [path]:
            usable = _usable(one, part)
            if not usable:
                raise table.bad(
                    topics,
                    f"{one!r} is not a valid field path. Use a path such as .card.number, "
                    ".items[].name or ..number",
                )
            found |= dict.fromkeys(usable)
        if len(pieces) > 1:  # It may be one name with blanks.
            found |= dict.fromkeys(_usable(_AROUND_DOT.sub(".", path.strip()), part))
    return tuple(found)


def _usable(path: str, part: RecordPart) -> list[str | None]:
    """None: the whole."""
    ways = [way for way in _ways(path, part) if steps_of(way) is not None]
    return [None if way.strip(".") in _WHOLE else way for way in ways]


def _ways(path: str, part: RecordPart) -> Iterator[str]:
    """As it is written, and as a path from within the value."""
    dotted = (
        path
        if path.startswith("$") or '"' in path or "'" in path
        else _INNER.sub(".", path.removeprefix("#"))
    )
    for way in dict.fromkeys((path, dotted)):
        yield way
        if (within := way.lstrip("$.")).startswith(f"{part}."):
            yield within.removeprefix(f"{part}.")
