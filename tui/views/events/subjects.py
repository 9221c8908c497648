"""What an event or a group of events is about."""

from collections import defaultdict
from collections.abc import Iterator

from ktui.adapters.events.changes import ChangeBlock
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import KINDS, EventKind
from ktui.tui.lists.relations import PROBLEM
from ktui.tui.subject import Kind, Ref, Subject, partition_subject, subject_of


def entry_subject(entry: TimelineEntry) -> Subject:
    if entry.topic is not None:
        subject = partition_subject((entry.topic, entry.partition))
    elif entry.connector is not None:
        subject = subject_of(Kind.CONNECTOR, entry.connector)
    else:
        subject = subject_of(Kind.BROKER, entry.broker)
    return subject._replace(states=_states(entry.kind))


def group_subject(group: EventGroup) -> Subject:
    return subject_of(Kind.BROKER, group.broker)._replace(
        related=lambda: (subject for subject, _ in event_subjects(group)),
        states=("ongoing", PROBLEM) if group.is_open else (),
    )


def event_subjects(group: EventGroup) -> Iterator[tuple[Subject, list[int]]]:
    """Yield a subject for the events of each kind on each object, with the positions of these events in the group."""
    start = 0
    for part in group.parts:
        if isinstance(part, ChangeBlock):
            rows: dict[tuple[int, int], list[int]] = defaultdict(list)
            for row, key in enumerate(zip(part.topic, part.kind, strict=True)):
                rows[key].append(row)
            for (topic, kind), found in rows.items():
                indexes = [index for row in found if (index := part.partition[row]) >= 0]
                subject = Subject(Ref(Kind.TOPIC, part.topics[topic], indexes), states=_states(KINDS[kind]))
                yield subject, [start + row for row in found]
        else:
            yield entry_subject(group.entry(start)), [start]
        start += part.size


def _states(kind: EventKind) -> tuple[str, ...]:
    return ("offline", kind.value) if kind is EventKind.LEADER_LOST else (kind.value,)
