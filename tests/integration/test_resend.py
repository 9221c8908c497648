"""A record from Confluent's serializer is edited in the console and resent, and Confluent's client reads it."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.apicurio import Apicurio, apicurio
from tests.integration.confluent_serdes import CONTENT, ORDER, Serdes, register
from tests.integration.produced_topics import read_topic
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.tails import TrackingProducer

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]


@pytest.fixture(scope="module")
def registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Apicurio]:
    with apicurio(tmp_path_factory.mktemp("registry")) as running:
        yield running


@pytest.mark.parametrize("kind", ["AVRO", "PROTOBUF", "JSON"])
def test_edited_record_is_resent_with_its_original_schema(
    cluster: Sandbox, new_topic: Callable[..., str], registry: Apicurio, tmp_path: Path, kind: str
) -> None:
    topic = new_topic(1)
    with SchemaRegistryClient({"url": registry.url}) as client:
        serdes = Serdes(registry, client, topic, kind, register(registry, topic, kind))
        pen = TrackingProducer(cluster.bootstrap_servers, topic)
        pen.write(b"c42", serdes.write(CONTENT, serdes.context))
        pen.flush()
        if kind == "AVRO":  # Make the newest schema differ from the writer's schema.
            registry.register(f"{topic}-value", {**ORDER, "fields": ORDER["fields"][:2]})
        command = ktui("-b", cluster.bootstrap_servers, "--screen", "tail", "--topic", topic)
        env = {"XDG_STATE_HOME": str(tmp_path), "KTUI_SCHEMA_REGISTRY": registry.url}
        with Terminal(command, columns=100, rows=40, env=env) as terminal:
            terminal.wait_for("für alle", SERVER_PATIENCE_S)
            terminal.press("P")
            terminal.wait_for("The partition has no newer record", SERVER_PATIENCE_S)
            terminal.press("1")
            terminal.wait_for("~ id: 7 → 71", SERVER_PATIENCE_S)
            terminal.press("ctrl+s")
            terminal.wait_for(f"Written to {topic}: partition 0, offset 1.", SERVER_PATIENCE_S)
        old, new = (one.value or b"" for one in read_topic(cluster.bootstrap_servers, topic))
        assert new[:5] == old[:5]
        assert serdes.read(new, serdes.context) == {**CONTENT, "id": 71}
