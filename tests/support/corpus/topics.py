"""217 records of made-up data in 38 topics, as real applications wrote them, with the schemas that they registered.

Debezium 3.1.3 wrote `env.*` and `plain.*` with JsonConverter (with and without schemas), `str.*` with StringConverter,
and `apic.*` and `avro.*` with Apicurio's AvroConverter (with its own and with Confluent's framing). The serializers of
confluent-kafka 2.16.2 wrote `ck.*`, and Kafka Streams 3.9.2 the rest. Each topic has a `known_key`, as its owner would
type it, and the number of that key's records in `matches`.
"""

import json
from base64 import b64decode
from pathlib import Path
from typing import Any, Final

from ktui.adapters.records.record import Record, TimestampType

_LINES: Final = [
    json.loads(line) for line in Path(__file__).with_name("records.jsonl").read_bytes().splitlines()
]
SCHEMAS: Final = {line["path"]: line["response"] for line in _LINES if line["kind"] == "schema"}
TOPICS: Final = {line["topic"]: line for line in _LINES if line["kind"] == "topic"}


def records_of(topic: str) -> list[Record]:
    """Return a topic's records. Their offsets count through all partitions."""
    prefix = TOPICS[topic].get("value_prefix", "").encode()
    lines = (line for line in _LINES if line["kind"] == "record" and line["topic"] == topic)
    return [
        Record(
            topic, line["partition"], offset, 1, TimestampType.CREATE, _bytes(line["key"]),
            line["value"] and prefix + _bytes(line["value"]),
            tuple((name, _bytes(value)) for name, value in line["headers"]),
        )
        for offset, line in enumerate(lines)
    ]  # fmt: skip


def _bytes(data: Any) -> bytes:
    return data.encode() if isinstance(data, str) else b64decode(data["base64"])
