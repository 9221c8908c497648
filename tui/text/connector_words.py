"""Connectors and what happened to them, in words."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.connectors.model import FAILED, RUNNING
from ktui.adapters.timeline.entries import Entry
from ktui.adapters.timeline.story import Story
from ktui.tui.text.formats import counted, ids
from ktui.tui.text.sanitise import safe

NO_CAUSE: Final = "the worker reported no cause"
_NAMED: Final = 5
"""More tasks than these are counted."""
_LOOKED_AT: Final = 1_000


def tasks_text(numbers: Sequence[int]) -> str:
    """`task 2`, `tasks 1, 3`, `40 tasks`."""
    if len(numbers) > _NAMED:
        return counted(len(numbers), "task")
    return f"task{'s' if len(numbers) > 1 else ''} {ids(numbers)}"


def about(entry: Entry, tasks: Sequence[int] = ()) -> str:
    """`task 2 of orders-to-s3`, or the connector itself. `tasks`: others that are meant too."""
    name = safe(entry.connector or "")
    tasks = sorted({*entry.tasks, *tasks})
    return f"{tasks_text(tasks)} of {name}" if entry.tasks else f"connector {name}"


def what_became(entry: Entry) -> str:
    """Of what `about` names."""
    if entry.after == FAILED:
        return f"failed: {_cause(entry)}"
    if entry.after is None:
        return "removed"
    return "running again" if entry.after == RUNNING else safe(str(entry.after).lower())


def story_title(story: Story, head: Entry) -> str:
    """`task 2 of orders-to-s3 failed`, `12 connectors failed`."""
    names = _names(story)
    if len(names) > 1:
        return f"{counted(len(names), 'connector')} failed"
    return f"{about(head, [task for part in _parts(story) if part.after == FAILED for task in part.tasks])} failed"


def story_rest(story: Story, head: Entry) -> str:
    """Why; of several connectors which."""
    names = _names(story)
    return _cause(head) if len(names) < 2 else ", ".join(map(safe, names))


def _cause(entry: Entry) -> str:
    return safe(entry.detail or NO_CAUSE)


def _names(story: Story) -> Sequence[str]:
    return list(dict.fromkeys(part.connector for part in _parts(story) if part.connector is not None))


def _parts(story: Story) -> Iterator[Entry]:
    return (part for part in story.parts[:_LOOKED_AT] if isinstance(part, Entry))
