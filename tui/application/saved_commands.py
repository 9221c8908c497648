"""Decides which commands the console may remember after it exits."""

import re
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.application.command_line import ParsedCommand
from ktui.tui.lists.partition_name import named_partition
from ktui.tui.resources.topics import complete_last_topic_name, complete_topic_name

_TOPIC_PATTERN: Final = re.compile(r"[\w.-]*[*?][\w.*?-]*")


def navigation_text(entered: ParsedCommand, topics: TopicMap) -> str | None:
    """Return a command that opens the same screen without any search term, or None if there is no such command."""
    screen = SCREENS.get(entered.command.name)
    if screen is None:
        return None
    word = entered.command.name
    if screen.takes_no_subject and named_partition(entered.argument, topics):
        return f"{word} {entered.argument}"
    if not entered.argument or screen.takes_no_subject:
        return word
    subject = screen.location_for(entered.argument).subject
    takes_topics = screen.argument.names in (complete_topic_name, complete_last_topic_name)
    if takes_topics and not _names_only_topics(str(subject), topics):
        return None  # As in `:tail c42`, the word may be a record's key.
    return word if subject is None else f"{word} {subject}"


def _names_only_topics(text: str, topics: TopicMap) -> bool:
    """Return whether each word is an existing topic or partition, or a pattern of topic names."""
    return all(
        topics.get(word) is not None or named_partition(word, topics) or _TOPIC_PATTERN.fullmatch(word)
        for word in text.replace(",", " ").split()
    )
