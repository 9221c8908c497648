"""What a connector's row stands for."""

from collections.abc import Iterator

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.connectors.model import FAILED, Connector
from ktui.tui.lists.relations import PROBLEM
from ktui.tui.subject import NO_SUBJECT, Kind, Subject, subject_of


def connector_subject(connector: Connector | None, topics: TopicMap) -> Subject:
    """Return the connector with its topics and its group. If it has only one topic, that takes a topic's keys."""
    if connector is None:
        return NO_SUBJECT

    def related() -> Iterator[Subject]:
        yield from (subject_of(Kind.TOPIC, each.name) for each in topics if connector.uses_topic(each.name))
        yield subject_of(Kind.GROUP, connector.group)

    subject = subject_of(Kind.CONNECTOR, connector.key).within(Kind.TOPIC, connector.only_topic)
    states = {connector.state, *(task.state for task in connector.tasks)}
    problem = (PROBLEM,) if FAILED in states else ()
    return subject._replace(related=related, states=(*states, *problem), text=(connector.name,))
