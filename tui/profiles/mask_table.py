"""Parses a profile's `masks` and `key_masks` tables, which say what to hide in the records of which topics."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, steps_of
from ktui.tui.profiles.topic_patterns import patterns_in
from ktui.tui.profiles.values import Table

_PATH: Final = re.compile(r"""(?:"[^"]*"|'[^']*'|\[[^]]*\]|[^\s,;"'[])+""")
"""One path in a list that is separated by commas, semicolons or spaces."""
_BEFORE_NAME: Final = re.compile(r"\s*\.\s+")
_AROUND_DOT: Final = re.compile(r"\s*\.\s*")
_INNER: Final = re.compile(r"->|[/:>]")
"""The separators that some users write instead of a dot, as in the JSON Pointer `/card/number`."""
_WHOLE: Final = frozenset({"", "$"})


def mask_rules(profile: Table) -> tuple[MaskRule, ...]:
    """Parse a profile's mask rules for values and keys. Raises ConfigError if one is invalid.

    Each topic pattern maps to true, which masks everything, or to a list of paths such as `.card.number`.
    """
    return (*_rules(profile, "masks", RecordPart.VALUE), *_rules(profile, "key_masks", RecordPart.KEY))


def _rules(profile: Table, name: str, part: RecordPart) -> Iterator[MaskRule]:
    """Yield a rule for each topic pattern and field path in one mask table."""
    table = profile.table_of(name)
    for topics, what in table.values.items() if table is not None else ():
        assert table is not None
        fields = _fields(table, topics, what, part)
        for topic in patterns_in(table, topics, topics):
            yield from (MaskRule(topic, field, part) for field in fields)


def _fields(table: Table, topics: str, what: object, part: RecordPart) -> tuple[str | None, ...]:
    """Return the field paths of one mask setting, in which None stands for the whole value.

    Every plausible interpretation of a path is included, because masking too much does no harm.
    """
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
        if len(pieces) > 1:  # It may also be one name that contains spaces.
            found |= dict.fromkeys(_usable(_AROUND_DOT.sub(".", path.strip()), part))
    return tuple(found)


def _usable(path: str, part: RecordPart) -> list[str | None]:
    """Return the interpretations of a path that can be parsed. None stands for the whole value."""
    ways = [way for way in _ways(path, part) if steps_of(way) is not None]
    return [None if way.strip(".") in _WHOLE else way for way in ways]


def _ways(path: str, part: RecordPart) -> Iterator[str]:
    """Yield a path as written, with other separators replaced by dots, and without a leading `value.` or `key.`."""
    dotted = (
        path
        if path.startswith("$") or '"' in path or "'" in path
        else _INNER.sub(".", path.removeprefix("#"))
    )
    for way in dict.fromkeys((path, dotted)):
        yield way
        if (within := way.lstrip("$.")).startswith(f"{part}."):
            yield within.removeprefix(f"{part}.")
