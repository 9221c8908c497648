"""Groups topics by the prefixes of their names. A group has every topic with its prefix, so groups never overlap."""

import re
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

_WORD: Final = re.compile(r"[._-]*[^._-]+[._-]")
_DOTTED_REST: Final = re.compile(r"[^.]*\.(?!v?[0-9]+$|dl[qt]$)", re.IGNORECASE)
"""The rest of a name whose parts are separated by dots. A version or a dead-letter suffix does not show that."""
_ENVIRONMENT: Final = re.compile(
    r"(?:^|[._-])(?:prod|production|prd|preprod|stage|staging|stg|dev|development|test|qa|uat)[._-]$",
    re.IGNORECASE,
)
_DOMINANT_SHARE: Final = 0.75
_MAX_WORDS: Final = 8
_LAST_CHARACTER: Final = "\U0010ffff"


class PrefixRange(NamedTuple):
    """A prefix, and the positions of its names. A topic without a prefix stands for itself."""

    label: str
    start: int
    end: int
    is_prefix: bool = True


def group_by_prefix(names: Sequence[str], within: str = "") -> Iterator[PrefixRange]:
    """Yield the groups of sorted names, all of which start with `within`.

    A prefix is the first word of a name. It takes more words while it would not tell the owners of topics apart.
    """
    for group in _next_words(names, PrefixRange(within, 0, len(names))):
        yield from _divide(names, group, 1)


def _divide(names: Sequence[str], group: PrefixRange, words: int) -> Iterator[PrefixRange]:
    if group.is_prefix and words < _MAX_WORDS and _needs_another_word(names, group, words):
        for part in _next_words(names, group):
            yield from _divide(names, part, words + 1)
    else:
        yield group


def _next_words(names: Sequence[str], group: PrefixRange) -> Iterator[PrefixRange]:
    at = group.start
    while at < group.end:
        if word := _WORD.match(names[at], len(group.label)):
            prefix = names[at][: word.end()]
            part = PrefixRange(prefix, at, bisect_left(names, prefix + _LAST_CHARACTER, at, group.end))
        else:
            part = PrefixRange(names[at], at, at + 1, is_prefix=False)
        yield part
        at = part.end


def _needs_another_word(names: Sequence[str], group: PrefixRange, words: int) -> bool:
    label, start, end, _ = group
    count = end - start
    members = names[start:end]
    if not label.endswith("."):
        # `team-` is only a part of `team-x.`, and `web_` of `web_clickstream_`.
        if 2 * sum(_DOTTED_REST.match(name, len(label)) is not None for name in members) > count:
            return True
        if count > 1 and next(_next_words(names, group)).end == end:
            return True
    if words <= 2 and _ENVIRONMENT.search(label):
        return 2 * sum(_WORD.match(name, len(label)) is not None for name in members) > count
    # A company's name, which nearly all topics share, gives way to groups but not to single topics.
    return (
        count > _DOMINANT_SHARE * len(names) and 1 <= 2 * sum(1 for _ in _next_words(names, group)) <= count
    )
