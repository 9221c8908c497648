"""ktui and Confluent's serializers read each other's records, using a real schema registry."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.apicurio import Apicurio, apicurio
from tests.integration.confluent_serdes import (
    BY_TOPIC,
    CONTENT,
    Serdes,
    register,
)
from tests.integration.ktui_process import run
from tests.integration.produced_topics import OwnTopic
from tests.support.tails import TrackingProducer

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]


@pytest.fixture(scope="module")
def registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Apicurio]:
    with apicurio(tmp_path_factory.mktemp("registry")) as running:
        yield running


@pytest.fixture
def client(registry: Apicurio) -> Iterator[SchemaRegistryClient]:
    with SchemaRegistryClient({"url": registry.url}) as one:
        yield one


@pytest.mark.parametrize("kind", ["AVRO", "PROTOBUF", "JSON"])
def test_ktui_and_confluent_serializers_read_each_others_records(
    cluster: Sandbox,
    new_topic: Callable[..., str],
    registry: Apicurio,
    client: SchemaRegistryClient,
    tmp_path: Path,
    kind: str,
) -> None:
    topic = new_topic(1)
    serdes = Serdes(registry, client, topic, kind, register(registry, topic, kind))
    own_topic = OwnTopic(cluster, topic, tmp_path)
    words = ["--schema-registry", registry.url, "--key-separator", ":"]
    words += ["--message", "Order"] if kind == "PROTOBUF" else []
    done = own_topic.produce(b"c42:" + json.dumps(CONTENT).encode(), *words)
    assert done.returncode == 0, done.stderr
    (stored,) = own_topic.read()
    assert serdes.read(stored.value, serdes.context) == CONTENT
    key = AvroDeserializer(client, conf=BY_TOPIC)
    assert key(stored.key, SerializationContext(topic, MessageField.KEY)) == "c42"

    pen = TrackingProducer(cluster.bootstrap_servers, topic)
    pen.write(None, serdes.write(CONTENT, serdes.context))
    pen.flush()
    read = run(cluster, topic, "--schema-registry", registry.url, "--json")
    decoded = [json.loads(line)["decoded"] for line in read.stdout.splitlines()]
    assert [(one.get("key"), one["value"]) for one in decoded] == [("c42", CONTENT), (None, CONTENT)]


def test_produce_stops_at_a_schema_mismatch_and_reports_the_records_written(
    cluster: Sandbox, new_topic: Callable[..., str], registry: Apicurio, tmp_path: Path
) -> None:
    topic = new_topic(1)
    register(registry, topic, "AVRO")
    lines = (CONTENT, {**CONTENT, "items": [{"sku": "a"}, {"sku": 5}]}, CONTENT)
    data = "\n".join(map(json.dumps, lines)).encode()
    done = OwnTopic(cluster, topic, tmp_path).produce(data, "--schema-registry", registry.url)
    assert (done.returncode, done.stderr) == (
        2,
        "ktui: line 2: items[1].sku: expected string, got 5. Wrote 1 record before the error. Line 1 is stored. "
        "No later line is stored. To continue, filter the same input with `tail -n +2`.\n",
    )
