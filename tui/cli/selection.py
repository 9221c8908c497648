"""Applies the names and patterns of a read command, and reports those that select nothing."""

from collections.abc import Awaitable, Callable, Collection, Sequence

from ktui.adapters.common.name_selection import (
    SelectedNames,
    select_topic_names,
    split_topic_lists,
)
from ktui.adapters.common.topic_patterns import is_pattern
from ktui.tui.cli.exits import ExitCode, print_error
lazy from ktui.adapters.cluster.model import ClusterSnapshot
lazy from ktui.adapters.cluster.topics import Topic
lazy from ktui.tui.cli.missing_names import missing_messages


def select_topics(snapshot: ClusterSnapshot, words: Sequence[str]) -> tuple[list[Topic], list[str]]:
    """Return the selected topics by name, or all if there are no words, and an error for each unmatched word."""
    if not words:
        return list(snapshot.topics), []
    known = [topic.name for topic in snapshot.topics]
    selected = select_topic_names(words, known)
    names = set(selected.names)
    topics = [topic for topic in snapshot.topics if topic.name in names]
    return topics, unmatched_errors("Topic", selected.unmatched, known)


async def expand_patterns(
    words: Sequence[str], list_names: Callable[[], Awaitable[Collection[str]]]
) -> SelectedNames:
    """Replace each pattern with its topics. Names pass unchecked, and the topics are listed only for a pattern."""
    entries = split_topic_lists(words)
    known = await list_names() if any(map(is_pattern, entries)) else ()
    return select_topic_names(entries, {*known, *(entry for entry in entries if not is_pattern(entry))})


def unmatched_errors(noun: str, unmatched: Collection[str], known: Collection[str] = ()) -> list[str]:
    """Return an error for each word that selects no `Topic` or `Group`, with suggestions from the known names."""
    if not unmatched:
        return []

    return list(missing_messages(noun, unmatched, known))


def report_unmatched(errors: Sequence[str], code: int = ExitCode.DONE) -> int:
    """Print the errors of a selection, and return the exit code. `code` is that of the printed result."""
    for message in errors:
        print_error(message)
    return code or (ExitCode.REFUSED if errors else ExitCode.DONE)
