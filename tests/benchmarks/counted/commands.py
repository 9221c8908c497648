"""The scenarios that run one-shot commands."""

import gzip
import json
import re
from collections.abc import Callable, Container
from functools import partial
from math import inf
from typing import Final

from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.benchmarks.counted.brokers import BOOTSTRAP, BusyCluster
from tests.benchmarks.counted.logs import (
    ORDER_PROTO,
    ORDER_SCHEMA,
    avro_order,
    flattened_order,
    order,
    protobuf_order,
    stored_topic,
    text_key,
)
from tests.benchmarks.counted.process import Counts, Process, Scenario
from tests.support.key_searches.wrappers import WRAPPERS, register_schemas

RECORDS: Final = 6_000
WANTED: Final = 123
"""The order that the searches look for."""
FEW: Final = 1_200
LONG: Final = 60
_HEADERS: Final = (
    ("traceparent", b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
    ("app", b"shop"),
)
_FIRST_ID: Final = 100_000_000


def _wrapped(name: str) -> Callable[[int], bytes]:
    return lambda number: WRAPPERS[name].write(str(_FIRST_ID + number))


# The faster a search is, the more copies of the records it needs to outweigh the command's fixed cost.
_TOPICS: Final = {
    "large": (text_key, 300),
    "text": (text_key, 8),
    "long": (_wrapped("long"), 100),
    "avro": (_wrapped("avro"), 30),
    "binary": (_wrapped("bare-protobuf-pair"), 8),
}
_CONFIG: Final = f"""
[profiles.masked]
bootstrap_servers = ["{BOOTSTRAP[1]}"]
masks = {{ "few*" = [".card.number"] }}

[profiles.schemas]
bootstrap_servers = ["{BOOTSTRAP[1]}"]
schemas = {{ "*-avro" = "order.avsc", "*-protobuf" = "order.proto" }}
"""


def cluster_with_records() -> BusyCluster:
    topics = {name: stored_topic(key, RECORDS, copies) for name, (key, copies) in _TOPICS.items()}
    topics["few"] = stored_topic(text_key, FEW)
    topics["few-flat"] = stored_topic(text_key, FEW, value=flattened_order)
    topics["orders"] = stored_topic(text_key, RECORDS)
    topics["orders-avro"] = stored_topic(text_key, RECORDS, value=avro_order)
    topics["orders-protobuf"] = stored_topic(text_key, RECORDS, value=protobuf_order)
    return BusyCluster(stored=topics)


def cluster_with_shapes() -> BusyCluster:
    """Return a cluster with a topic for each ordinary shape of record."""
    orders = partial(stored_topic, text_key, RECORDS)
    topics = {
        "few": stored_topic(text_key, FEW),
        "few-headers": stored_topic(text_key, FEW, headers=_HEADERS),
        "lines": orders(value=lambda number: order(number) + b"\n"),
        "binary": orders(value=lambda number: b"\0\0\0\0\x07\xff" + order(number)),
        "headers": orders(headers=_HEADERS),
        "single": orders(batch_records=1),
        "wide": orders(batch_records=20, partition_count=300),
        "long": stored_topic(
            text_key, LONG, value=lambda number: order(number).ljust(100_000), batch_records=1
        ),
    }
    return BusyCluster(stored=topics)


def _size(topic: str) -> int:
    key, copies = _TOPICS[topic]
    return sum(log.end(inf) for log in stored_topic(key, RECORDS, copies))


def command(words: str, pattern: str, matches: int = 1, *, with_imports: bool = True) -> Scenario:
    """Return a scenario that runs a command and expects a pattern in its output."""

    def run(ktui: Process) -> Counts:
        if not with_imports:
            ktui.run(*words.split(), *BOOTSTRAP)
        with ktui.measure(round_trips=True) as counts:
            output = ktui.run(*words.split(), *BOOTSTRAP)
        ktui.check(len(re.findall(pattern, output)) == matches, f"{matches} of {pattern!r} in {output[:500]}")
        return counts

    return run


def _tail(ktui: Process, topic: str, *options: str, codes: Container[int] = (0,)) -> tuple[Counts, str]:
    """Measure a tail without the imports that all tails need."""
    for _ in range(2):  # The second run's garbage collection scans what the first one imported.
        ktui.run("tail", "few", "--key", text_key(1).decode(), "--json", *BOOTSTRAP)
    with ktui.measure(round_trips=True) as counts:
        output = ktui.run("tail", topic, *options, *(() if "-p" in options else BOOTSTRAP), codes=codes)
    return counts, output


def search(topic: str, *options: str) -> Scenario:
    """Return a scenario that finds the wanted order at the end of its partition."""

    def run(ktui: Process) -> Counts:
        counts, output = _tail(ktui, topic, *options, *("--all-partitions",) * ("--key" in options), "--json")
        values = [json.loads(line)["value"] for line in output.splitlines()]
        ktui.check(values == [order(WANTED).decode()], f"one match in {output[:500]}")
        return counts

    return run


def search_avro_key(ktui: Process) -> Counts:
    with StubRegistry() as registry:
        register_schemas(registry)
        return search("avro", "--key", f'{{"id":"{_FIRST_ID + WANTED}"}}', "--schema-registry", registry.url)(
            ktui
        )


def miss_binary_key(ktui: Process) -> Counts:
    """Search for a text that is no key, but is a part of every key. The keys cannot be compared with it."""
    counts, output = _tail(ktui, "binary", "--key", "10000", "--all-partitions", "--json", codes=(0, 2))
    ktui.check(not output, "no match")
    ktui.expect(str(_size("binary")))
    return counts


def print_json(ktui: Process) -> Counts:
    counts, output = _tail(ktui, "few", "--json")
    ktui.check(output.count("4111-") == FEW, "every record")
    return counts


def _write_config(ktui: Process) -> None:
    config = ktui.home / ".config/ktui/config.toml"
    config.parent.mkdir(parents=True, exist_ok=True)
    config.write_text(_CONFIG)
    (config.parent / "order.avsc").write_text(json.dumps(ORDER_SCHEMA))
    (config.parent / "order.proto").write_text(ORDER_PROTO)


def produce(topic: str, line: Callable[[int], bytes], *options: str) -> Scenario:
    """Return a scenario that writes a line for each order to a new topic."""

    def run(ktui: Process) -> Counts:
        _write_config(ktui)
        ktui.run("topic", "create", topic, "--partitions", "3", "--replication-factor", "1", *BOOTSTRAP)
        for count in (1, RECORDS):  # The first run does the imports.
            ktui.feed(b"".join(line(number) + b"\n" for number in range(count)))
            with ktui.measure() as counts:
                ktui.run("produce", topic, *options, "--partitioner", "murmur2", "-p", "schemas")
        ktui.check(ktui.cluster.records(topic) == RECORDS + 1, "every record in the topic")
        return counts

    return run


def keyed_line(number: int) -> bytes:
    return text_key(number) + b"|" + order(number)


def flat_order(number: int) -> bytes:
    return b'{"id":%d,"amount":%d,"holder":"A. Customer"}' % (number, number % 997)


def json_line(number: int) -> bytes:
    return json.dumps({"key": text_key(number).decode(), "value": order(number).decode()}).encode()


def print_orders(
    *options: str, topic: str = "orders", word: str = "A. Customer", count: int = RECORDS
) -> Scenario:
    """Return a scenario that prints records, and expects a word this many times."""

    def run(ktui: Process) -> Counts:
        _write_config(ktui)
        ktui.run("tail", topic, *options, "-p", "schemas", "--max", "1")  # This does the imports.
        counts, output = _tail(ktui, topic, *options, "-p", "schemas")
        ktui.check(output.count(word) == count, f"{count} of {word!r} in {output[:500]}")
        return counts

    return run


def print_masked(topic: str, ktui: Process) -> Counts:
    _write_config(ktui)
    counts, output = _tail(ktui, topic, "--json", "-p", "masked")
    ktui.check(
        output.count("A. Customer") == FEW and "4111-" not in output, "every record, and no card number"
    )
    return counts


def _after_small_topic(ktui: Process, words: str) -> Counts:
    """Measure a topic command on `text`, after a run on a small topic has done the imports."""
    ktui.run("topic", *words.format(topic="few").split(), *BOOTSTRAP)
    with ktui.measure(round_trips=True) as counts:
        ktui.run("topic", *words.format(topic="text").split(), *BOOTSTRAP)
    return counts


def back_up(ktui: Process) -> Counts:
    counts = _after_small_topic(ktui, "backup {topic} {topic}.gz")
    lines = gzip.decompress((ktui.home / "text.gz").read_bytes())
    ktui.check(lines.count(b"A. Customer") == _size("text"), "every record in the file")
    return counts


def restore(ktui: Process) -> Counts:
    counts = _after_small_topic(ktui, "restore {topic}.gz --as {topic}-restored --allow-expiry --execute")
    ktui.check(ktui.cluster.records("text-restored") == _size("text"), "every record in the new topic")
    return counts


def create_topics(ktui: Process) -> Counts:
    layout = ("--partitions", "1", "--replication-factor", "1", *BOOTSTRAP)
    ktui.run("topic", "create", "first", *layout)  # This does the imports.
    with ktui.measure(round_trips=True) as counts:
        output = ktui.run("topic", "create", *(f"new-{number}" for number in range(50)), *layout)
    ktui.check(len(set(re.findall(r"new-\d+", output))) == 50, f"every topic in {output[:500]}")
    return counts


def count_by_field(ktui: Process) -> Counts:
    counts, output = _tail(ktui, "text", "--count-by", ".status", "--csv")
    rows = {line.split(",")[0]: int(line.split(",")[1]) for line in output.splitlines()[1:]}
    ktui.check(
        rows.keys() == {"paid", "failed"} and sum(rows.values()) == _size("text"),
        f"a count of all records in {output}",
    )
    return counts
