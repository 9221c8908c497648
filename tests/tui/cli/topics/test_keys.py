"""`ktui topic keys` on a fake cluster."""

import asyncio
import csv
import json
from base64 import b64decode
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

import click
import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.live.broker_lookup import BrokerLookup
from ktui.adapters.records.key_stats.model import MAX_TOP_KEYS, SampleLimits
from ktui.tui.cli.topics import commands, keys
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster

Run = Callable[..., str]
FORMATS: Final = ("text", "json", "csv")
AVRO_KEY: Final = {
    "type": "record",
    "name": "Key",
    "fields": [{"name": "shop", "type": "string"}, {"name": "card", "type": "string"}],
}


@pytest.fixture
def cluster() -> TwoBrokerCluster:
    cluster = TwoBrokerCluster()
    cluster.disable(ApiKey.DESCRIBE_CONFIGS)  # The snapshot has the configs.
    return cluster


@pytest.fixture
def log(cluster: TwoBrokerCluster) -> SimulatedPartition:
    return cluster.create("orders")[0]


@pytest.fixture
def run(
    cluster: TwoBrokerCluster, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Run:
    """Return a function that runs the command with these connection settings, and returns all that it printed."""
    monkeypatch.setattr(keys, "create_broker_lookup", lambda target: BrokerLookup(target, cluster.pool, None))

    def run(output: str, top: int = 10, **settings: Any) -> str:
        target = replace(cluster.target, **settings)
        formats = {"as_json": output == "json", "as_csv": output == "csv"}
        assert asyncio.run(keys.show_keys(target, "orders", top=top, records=1_000, **formats)) == 0
        return "".join(capsys.readouterr())

    return run


def test_option_limits_of_topic_keys_match_the_constants_in_the_sampling_code() -> None:
    """The command does not import these values, because every topic command would then load the record modules."""
    options = {option.name: option for option in commands.show_keys.params}
    assert isinstance(top := options["top"].type, click.IntRange)
    assert (top.max, options["records"].default) == (MAX_TOP_KEYS, SampleLimits().records)


def test_most_frequent_keys_are_listed_in_every_output_format(log: SimulatedPartition, run: Run) -> None:
    log.append([(b"a", b"v")] * 5 + [(b"", None)] * 3 + [(None, b"v"), (b"rare", b"v")])
    document = json.loads(run("json", top=2))
    assert [(key["key"], key["share"], key["partition"]) for key in document["keys"]] == [
        ("a", 0.5, 0),
        ("", 0.3, 0),
    ]
    counts = [document[name] for name in ("records_read", "distinct_keys", "null_keys", "tombstones")]
    assert (counts, document["max_message_bytes"]) == ([10, 3, 1, 3], None)
    text = run("text", top=2)
    assert [line.split() for line in text.splitlines()[1:3]] == [
        ["50.0%", "5", "0", "a"],
        ["30.0%", "3", "0", "<empty>"],
    ]
    assert "3 distinct in the sample, 1 null key (10.0%), 3 tombstones (30.0%)" in text
    *table, note = run("csv", top=2).splitlines()
    assert [(row["key"], row["share"]) for row in csv.DictReader(table)] == [("a", "0.5"), ("", "0.3")]
    assert "sampled 10 records" in note


def test_topic_keys_prints_binary_keys_as_base64_in_json_and_escapes_control_characters(
    log: SimulatedPartition, run: Run
) -> None:
    raw = [(42).to_bytes(8), b"\x1b[2J\x7f", "\x9b\u202e".encode(), b"\xff\xfe\xfd"]
    log.append([(key, b"v") for rank, key in enumerate(raw) for _ in range(len(raw) - rank)])
    text = run("text")
    line = run("json")
    assert (text + line).replace("\n", "").isprintable()
    listed = json.loads(line)["keys"]
    assert ([b64decode(key["key_base64"]) for key in listed], listed[0]["key"]) == (raw, "42")


@pytest.mark.parametrize("output", FORMATS)
def test_topic_keys_hides_masked_key_fields_in_every_output_format(
    output: str, log: SimulatedPartition, run: Run
) -> None:
    avro = b"\x0cberlin\x0csecret"
    decodable = (b'{"shop":"paris\\ud800","card":"secret"}', b"\0\0\0\0\x07" + avro)
    undecodable = (b"secret", b"\0\0\0\0\x08" + avro, b"\0\0\0\0\x07\x0csecret\xff")
    log.append([(key, b"v") for key in (*decodable, *undecodable)])
    with StubRegistry() as registry:
        registry.add(7, AVRO_KEY)
        rules = (MaskRule("orders", ".card", RecordPart.KEY),)
        printed = run(output, schema_registry=registry.url, mask_rules=rules)
    assert ("paris" in printed, "berlin" in printed, printed.count("***")) == (True, True, 5)
    assert "secret" not in printed
    if output != "text":
        rows = json.loads(printed)["keys"] if output == "json" else csv.DictReader(printed.splitlines()[:-1])
        assert not any(row["key_base64"] or row["not_decoded"] for row in rows)


def test_different_keys_are_counted_separately_even_if_they_are_masked(
    log: SimulatedPartition, run: Run
) -> None:
    log.append([(b"secret-1", b"v")] * 3 + [(b"secret-2", b"v")])
    document = json.loads(run("json", mask_rules=(MaskRule("orders", None, RecordPart.KEY),)))
    assert [(key["key"], key["share"]) for key in document["keys"]] == [("***", 0.75), ("***", 0.25)]


@pytest.mark.slow
def test_topic_keys_reports_how_much_of_the_topic_the_sample_covers(
    cluster: TwoBrokerCluster, run: Run
) -> None:
    for log in cluster.create("orders", 100):
        log.append([(b"everywhere", b"v")] * 20)
    assert "represents only 50.0% of the records" in run("text")
    assert "represents only 50.0% of the records" in run("csv")
    assert json.loads(run("json"))["coverage"] == 0.5


def test_topic_keys_marks_a_key_as_not_decoded_if_its_schema_id_is_not_in_the_registry(
    log: SimulatedPartition, run: Run
) -> None:
    log.append([(b"\0\0\0\0\x08abc", b"v")])
    with StubRegistry() as registry:
        assert "▲" in run("text", schema_registry=registry.url)
        assert "8" in json.loads(run("json", schema_registry=registry.url))["keys"][0]["not_decoded"]


@pytest.mark.slow
def test_key_counts_are_unknown_if_an_open_transaction_blocks_all_records(
    log: SimulatedPartition, run: Run
) -> None:
    assert run("text") == "The topic has no records.\n"
    assert json.loads(run("json"))["distinct_keys"] == 0
    log.begin_transaction(b"a")
    assert "(partition 0): an open transaction holds back the records" in run("text")
    document = json.loads(run("json"))
    assert (document["distinct_keys"], document["null_keys"], document["tombstones"]) == (None, None, None)


def test_topic_keys_fails_for_a_missing_topic(run: Run) -> None:
    with pytest.raises(RequestError, match="Topic orders does not exist"):
        run("text")
