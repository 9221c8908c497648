"""The batch size, options and warning format for changes that apply to several topics at once."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ktui.adapters.common.formats import plural

TOPICS_PER_BATCH: Final = 50
"""The most topics that are checked or changed at a time, so that no request times out behind the others."""
TOPICS_PLANNED_AT_ONCE: Final = 10
"""Each topic's plan takes about ten requests."""


def match_args(patterns: Iterable[str]) -> tuple[str, ...]:
    """Return the options that select topics by these patterns."""
    return tuple(word for pattern in patterns for word in ("--match", pattern))


def counting_phrase(verb: str, count: int, patterns: Iterable[str]) -> str:
    """Return the phrase that confirms a change, such as `delete 60 topics`.

    An unset variable turns `"$PREFIX*"` into `*`, which the phrase for a narrower pattern must not confirm.
    """
    extent = "" if all(pattern.strip("*") for pattern in patterns) else "all "
    return f"{verb} {extent}{count} {plural(count, 'topic')}"


def merged_warnings(topics: Sequence[str], warnings: Iterable[Sequence[str]]) -> Iterator[str]:
    """Yield each distinct per-topic warning once, prefixed with its topics unless it applies to all of them."""
    topics_by_warning: dict[str, list[str]] = {}
    for topic, topic_warnings in zip(topics, warnings, strict=True):
        for warning in topic_warnings:
            topics_by_warning.setdefault(warning, []).append(topic)
    for warning, names in topics_by_warning.items():
        yield warning if len(names) == len(topics) else f"{', '.join(names)}: {warning}"
