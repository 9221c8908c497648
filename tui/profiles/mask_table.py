"""Parses a profile's `masks` and `key_masks` tables, which say what to hide in the records of which topics."""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, parse_mask_path
from ktui.tui.profiles.table import ConfigTable
from ktui.tui.profiles.topic_patterns import parse_topic_patterns

_PATH: Final = re.compile(r"""(?:"[^"]*"|'[^']*'|\[[^]]*\]|[^\s,;"'[])+""")
"""One path in a list that is separated by commas, semicolons or spaces."""
_SPACE_AFTER_DOT: Final = re.compile(r"\s*\.\s+")
_SPACE_AROUND_DOT: Final = re.compile(r"\s*\.\s*")
_ALTERNATIVE_SEPARATORS: Final = re.compile(r"->|[/:>]")
"""The separators that some users write instead of a dot, as in the JSON Pointer `/card/number`."""
_ROOT_PATHS: Final = frozenset({"", "$"})


def parse_mask_rules(profile: ConfigTable) -> tuple[MaskRule, ...]:
    """Parse a profile's mask rules for values and keys. Raises ConfigError if one is invalid.

    Each topic pattern maps to true, which masks everything, or to a list of paths such as `.card.number`.
    """
    visible = tuple(profile.get_strings("unmasked_headers"))
    rules = (
        *_parse_table(profile, "masks", RecordPart.VALUE),
        *_parse_table(profile, "key_masks", RecordPart.KEY),
    )
    return tuple(replace(rule, unmasked_headers=visible) for rule in rules)


def _parse_table(profile: ConfigTable, name: str, part: RecordPart) -> Iterator[MaskRule]:
    """Yield a rule for each topic pattern and field path in one mask table."""
    table = profile.get_table(name)
    for topics, setting in table.values.items() if table is not None else ():
        assert table is not None
        fields = _parse_paths(table, topics, setting, part)
        for topic in parse_topic_patterns(table, topics, topics):
            yield from (MaskRule(topic, field, part) for field in fields)


def _parse_paths(
    table: ConfigTable, topics: str, setting: object, part: RecordPart
) -> tuple[str | None, ...]:
    """Return the field paths of one mask setting, in which None stands for the whole value.

    Every plausible interpretation of a path is included, because masking too much does no harm.
    """
    if setting is True:
        return (None,)
    if (
        not isinstance(setting, list)
        or not setting
        or not all(isinstance(path, str) and path.strip() for path in setting)
    ):
        raise table.error(topics, 'must be true, or a list of paths such as [".card.number"]')
    paths: dict[str | None, None] = {}
    for path in setting:
        pieces = _PATH.findall(_SPACE_AFTER_DOT.sub(".", path.strip()))
        for piece in pieces or [path]:
            valid = _valid_variants(piece, part)
            if not valid:
                raise table.error(
                    topics,
                    f"{piece!r} is not a valid field path. Use a path such as .card.number, "
                    ".items[].name or ..number",
                )
            paths |= dict.fromkeys(valid)
        if len(pieces) > 1:  # It may also be one name that contains spaces.
            paths |= dict.fromkeys(_valid_variants(_SPACE_AROUND_DOT.sub(".", path.strip()), part))
    return tuple(paths)


def _valid_variants(path: str, part: RecordPart) -> list[str | None]:
    """Return the interpretations of a path that can be parsed. None stands for the whole value."""
    variants = [variant for variant in _path_variants(path, part) if parse_mask_path(variant) is not None]
    return [None if variant.strip(".") in _ROOT_PATHS else variant for variant in variants]


def _path_variants(path: str, part: RecordPart) -> Iterator[str]:
    """Yield a path as written, with other separators replaced by dots, and without a leading `value.` or `key.`."""
    dotted = (
        path
        if path.startswith("$") or '"' in path or "'" in path
        else _ALTERNATIVE_SEPARATORS.sub(".", path.removeprefix("#"))
    )
    for variant in dict.fromkeys((path, dotted)):
        yield variant
        if (relative := variant.lstrip("$.")).startswith(f"{part}."):
            yield relative.removeprefix(f"{part}.")
