"""Members are asked for only of groups that are in sight, and a recorder has no screen: it chooses some."""

from __future__ import annotations

from typing import Final

from ktui.adapters.groups.model import EMPTY_STATES, GroupDetail, GroupListed, TopicReaders
from ktui.adapters.groups.view import GroupsView, Wanted
from ktui.adapters.problems.book import ProblemsView

MOST_GROUPS: Final = 50
MOST_PARTITIONS: Final = 500
"""Of these groups together: about what a full screen of groups costs the brokers. The others are read in turn."""


def chosen(groups: GroupsView, problems: ProblemsView) -> Wanted:
    """Groups in trouble first, then groups that have members."""
    unwell = {problem.about.group for problem in problems.problems if problem.colours}

    def place(group: GroupListed) -> tuple[bool, bool]:
        return group.name not in unwell, group.state in EMPTY_STATES

    names: list[str] = []
    left = MOST_PARTITIONS
    for group in sorted(groups.listed, key=place):
        detail = groups.details.get(group.name)
        size = len((detail and detail.parts) or ())
        if size <= left:
            names.append(group.name)
            left -= size
        if len(names) == MOST_GROUPS:
            break
    return Wanted(has_list=True, groups=frozenset(names))


def readers_of(topic: str, groups: GroupsView) -> TopicReaders:
    """By what was recorded of each group; live the coordinators are asked."""
    read = [detail for detail in groups.details.values() if detail.parts is not None]
    names = frozenset(detail.name for detail in read if _reads(detail, topic))
    total = len(groups.listed)
    return TopicReaders(topic, names, min(len(read), total), total, groups.is_listed and len(read) >= total)


def _reads(detail: GroupDetail, topic: str) -> bool:
    return any(part.topic == topic for part in detail.parts or ())
