"""The targets of a topic's key on a row that leads to several topics, such as a broker, a group or a problem."""

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from ktui.adapters.cluster.partition_states import State, lasting_stalls, summarize_topic
from ktui.adapters.common.steps import Steps, sorted_in_steps, step_chunks
from ktui.adapters.groups.model import GroupPartition
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.lists.relations import topics_on_broker
from ktui.tui.subject import Kind, Ref, Subject
from ktui.tui.text.formats import number
from ktui.tui.text.partition_states import summary_text
from ktui.tui.views.object_keys import destination
from ktui.widgets.text.cells import TextRun

PICKABLE: Final = frozenset({"show-records", "history", "describe"})
_RANKS: Final = {state: rank for rank, state in enumerate(State)}


class Choice(NamedTuple):
    name: str
    state: TextRun
    location: Location


def commands_with_choice(subject: Subject, targets: Mapping[str, Ref]) -> frozenset[str]:
    """Return the commands that no object of the row takes, but one of its topics can. None of them is a change."""
    if subject.related is not None:
        return PICKABLE.difference(targets)
    has_topics = subject.nearest(Kind.BROKER) or subject.nearest(Kind.GROUP)
    return frozenset({"show-records"}.difference(targets) if has_topics else ())


def find_choices(command: str, subject: Subject, state: ClusterState) -> Steps[list[Choice]]:
    """Incrementally list where the command can lead from this row, worst first."""
    if (group := subject.nearest(Kind.GROUP)) is not None:
        detail = state.groups.details.get(group.name)
        parts = sorted((detail and detail.partitions) or (), key=lambda part: -(part.lag or 0))
        return [
            Choice(f"{part.topic}-{part.index}", TextRun(f"lag {number(part.lag)}"), unread_records(part))
            for part in parts
        ]
    names: dict[str, None] = {}
    for related in subject.related() if subject.related else ():
        if (topic := related.nearest(Kind.TOPIC)) is not None:
            names[topic.name] = None
        yield
    if not names and (broker := subject.nearest(Kind.BROKER)) is not None:
        names = {each.name: None for each in topics_on_broker(state.snapshot.topics, int(broker.name))}
    return (yield from _topic_choices(command, names, state))


def _topic_choices(command: str, names: Iterable[str], state: ClusterState) -> Steps[list[Choice]]:
    stalls = lasting_stalls(state.snapshot)
    ranked: list[tuple[tuple[bool, int], Choice]] = []
    for chunk in step_chunks(filter(None, map(state.snapshot.topics.get, names))):
        for topic in chunk:
            summary = summarize_topic(topic, stalls)
            if location := destination(command, Ref(Kind.TOPIC, topic.name)):
                rank = topic.belongs_to_kafka, _RANKS[summary.state]
                ranked.append((rank, Choice(topic.name, summary_text(summary), location)))
        yield
    ordered = yield from sorted_in_steps(ranked, lambda entry: entry[0], is_reversed=False)
    return [choice for _, choice in ordered]


def unread_records(part: GroupPartition) -> Location:
    """Return the location of a partition's records, from the group's committed offset."""
    start = "" if part.committed is None else f"+{part.committed}"
    return Location(ScreenName.TAIL, part.topic, f"partition={part.index}", start)
