"""Runs `ktui events --json` on a real cluster, and matches its lines."""

import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from confluent_kafka import KafkaError
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import becomes_true, retry_on_controller, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.line_reader import Document, LineReader
from tests.support.programs.terminal import ktui


@contextmanager
def watching(cluster: Sandbox, client: AdminClient, *more: str) -> Iterator[LineReader]:
    """Run the command, and yield once it reports live events."""
    extra = ("-z", cluster.zookeeper, *more) if cluster.zookeeper else more
    with LineReader(ktui("events", "--json", "-b", cluster.bootstrap_servers, *extra)) as reader:

        def reports_events() -> bool:
            assert reader.process.poll() is None, "the command ended"
            create(client, f"probe-{uuid.uuid4().hex[:8]}", 1)
            return becomes_true(lambda: reader.documents, 2.0)

        wait_until(reports_events, SERVER_PATIENCE_S, "it tells of a topic")
        yield reader


def create(client: AdminClient, name: str, partitions: int) -> None:
    new = NewTopic(name, partitions, replication_factor=3)
    retry_on_controller(
        lambda: client.create_topics([new])[name], done_before=KafkaError.TOPIC_ALREADY_EXISTS
    )


def seen(wanted: Callable[[Document], bool]) -> Callable[[list[Document]], bool]:
    return lambda lines: any(map(wanted, lines))


def matches_event(topic: str, kind: str) -> Callable[[Document], bool]:
    return lambda line: line.get("topic") == topic and line["kind"] == kind
