"""Formats connector and task events for the timeline."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.common.formats import counted, plural
from ktui.adapters.connectors.model import FAILED, RUNNING
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.tui.text.formats import ids
from ktui.tui.text.sanitise import safe

NO_CAUSE: Final = "the worker reported no cause"
_MAX_LISTED_TASKS: Final = 5
"""The number of tasks above which a count is shown instead of their IDs."""
_MAX_SCANNED_ENTRIES: Final = 1_000


def format_tasks(numbers: Sequence[int]) -> str:
    """Format task IDs as `task 2`, `tasks 1, 3` or `40 tasks`."""
    if len(numbers) > _MAX_LISTED_TASKS:
        return counted(len(numbers), "task")
    return f"{plural(len(numbers), 'task')} {ids(numbers)}"


def connector_subject(entry: TimelineEntry, tasks: Sequence[int] = ()) -> str:
    """Name the connector or tasks in a timeline entry, as in `task 2 of orders-to-s3`. `tasks` adds more task IDs."""
    name = safe(entry.connector or "")
    tasks = sorted({*entry.tasks, *tasks})
    return f"{format_tasks(tasks)} of {name}" if entry.tasks else f"connector {name}"


def describe_connector_state(entry: TimelineEntry) -> str:
    """Describe the new state of the entry's connector or tasks, such as `running again` or `failed: <cause>`."""
    if entry.after == FAILED:
        return f"failed: {_failure_cause(entry)}"
    if entry.after is None:
        return "removed"
    return "running again" if entry.after == RUNNING else safe(str(entry.after).lower())


def connector_failure_title(group: EventGroup, head: TimelineEntry) -> str:
    """Return the title for a group of connector failures, such as `task 2 of orders-to-s3 failed` or `12
    connectors failed`.
    """
    names = _connector_names(group)
    if len(names) > 1:
        return f"{counted(len(names), 'connector')} failed"
    tasks = [task for part in _leading_entries(group) if part.after == FAILED for task in part.tasks]
    return f"{connector_subject(head, tasks)} failed"


def connector_failure_detail(group: EventGroup, head: TimelineEntry) -> str:
    """Return the cause if one connector failed, or the connectors' names if several did."""
    names = _connector_names(group)
    return _failure_cause(head) if len(names) < 2 else ", ".join(map(safe, names))


def _failure_cause(entry: TimelineEntry) -> str:
    """Return the entry's failure cause, or a placeholder if the worker reported none."""
    return safe(entry.detail or NO_CAUSE)


def _connector_names(group: EventGroup) -> Sequence[str]:
    """Return the distinct connector names in an event group."""
    return list(
        dict.fromkeys(part.connector for part in _leading_entries(group) if part.connector is not None)
    )


def _leading_entries(group: EventGroup) -> Iterator[TimelineEntry]:
    """Yield the individual entries among the first parts of an event group, up to a limit."""
    return (part for part in group.parts[:_MAX_SCANNED_ENTRIES] if isinstance(part, TimelineEntry))
