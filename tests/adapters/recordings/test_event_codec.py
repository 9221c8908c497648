import dataclasses
import json
import random
from typing import get_args

import pytest

from ktui.adapters.cluster.events import SENSITIVE, ClusterEvent, ConfigsChanged, TopicsReplaced, TopicState
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.recordings.event_codec import decode_event, encode_event
from ktui.adapters.recordings.json_codec import codec_for, to_plain
from ktui.adapters.recordings.payload import Blobs, pack_payload, unpack_payload
from ktui.adapters.recordings.stored_names import EVENT_CLASSES
from ktui.adapters.recordings.tables import from_portable, to_portable
from tests.adapters.cluster.clusters import partition, stamp, state, table
from tests.adapters.recordings.samples import bare, filled

KIND_OF_EVENT = list(EVENT_CLASSES.values())


def round_trip(event: ClusterEvent) -> ClusterEvent | None:
    blobs: Blobs = []
    document, found = unpack_payload(pack_payload([encode_event(event, blobs)], blobs))
    return decode_event(document[0], found)


@pytest.mark.parametrize("make", [filled, bare])
@pytest.mark.parametrize("kind", get_args(ClusterEvent), ids=lambda kind: kind.__name__)
def test_every_event_type_round_trips_through_the_recording_codec(
    kind: type[ClusterEvent], make: object
) -> None:
    event = filled(kind) if make is filled else bare(kind)
    assert round_trip(event) == event


def test_recording_codec_raises_type_error_for_an_unsupported_python_type() -> None:
    @dataclasses.dataclass(frozen=True)
    class Odd:
        what: complex

    @dataclasses.dataclass(frozen=True)
    class Sly:
        table: bytes

    with pytest.raises(TypeError, match="cannot be recorded"):
        codec_for(Odd)
    with pytest.raises(TypeError, match="something else in another process"):
        to_plain(Sly(b""))


def test_recording_codec_stores_replica_sets_as_broker_ids() -> None:
    tables = [table(2, isr=(3, 1)), b"", table(1, isr=()), table(70, isr=(9, 8, 7))]
    written = to_portable(tables)
    assert sorted(written.sets) == sorted([[1, 2, 3], [3, 1], [9, 8, 7], []])
    assert from_portable(written) == tables
    renamed = from_portable(
        written._replace(sets=[[10 * broker for broker in members] for members in written.sets])
    )
    assert next(partitions(renamed[0])).isr == (30, 10)


def test_topics_lacking_an_id_or_partitions_round_trip_through_the_recording_codec() -> None:
    topics = (
        TopicState("a", None, True, b""),
        state("b"),
        TopicState("c\udc80", None, False, table(), (), True),
    )
    event = TopicsReplaced(stamp(), topics, ("d",), is_complete=True, unclean=(("a", 3),))
    assert round_trip(event) == event


def test_recording_codec_ignores_unknown_events_and_fields() -> None:
    written = encode_event(ConfigsChanged(stamp(), "topic", "t", {"a": "b"}), [])
    assert decode_event(["SomethingNew", {"x": 1}], []) is None
    written[1]["new_field"] = {"anything": 1}
    assert decode_event(written, []) == ConfigsChanged(stamp(), "topic", "t", {"a": "b"})


def test_config_value_is_redacted_in_a_recording_if_its_name_suggests_a_secret() -> None:
    configs = {
        "sasl.jaas.config": "planted",
        "ssl.keystore.password": None,
        "retention.ms": "1",
        "X.Secret": "planted",
    }
    blobs: Blobs = []
    payload = pack_payload(encode_event(ConfigsChanged(stamp(), "broker", "1", configs), blobs), blobs)
    assert b"planted" not in payload
    event = decode_event(*unpack_payload(payload))
    assert isinstance(event, ConfigsChanged)
    assert event.changes == {
        "sasl.jaas.config": SENSITIVE, "ssl.keystore.password": None, "retention.ms": "1", "X.Secret": SENSITIVE,
    }  # fmt: skip


@pytest.mark.slow
def test_decoding_a_corrupt_event_either_succeeds_or_raises_protocol_error() -> None:
    rng = random.Random(7)
    events = [filled(kind) for kind in KIND_OF_EVENT]
    refused = 0
    for _ in range(2_000):
        blobs: Blobs = []
        payload = bytearray(pack_payload([encode_event(rng.choice(events), blobs)], blobs))
        for _ in range(rng.randint(1, 4)):
            payload[rng.randrange(len(payload))] = rng.randrange(256)
        try:
            document, found = unpack_payload(
                bytes(payload[: rng.randint(0, len(payload))] if rng.random() < 0.2 else payload)
            )
            decode_event(document[0] if isinstance(document, list) and document else document, found)
        except ProtocolError:
            refused += 1
    assert 0 < refused < 2_000


def test_recording_codec_writes_only_non_default_fields() -> None:
    assert json.dumps(to_plain(partition(3))) == json.dumps(
        {
            "index": 3, "leader": 1, "leader_epoch": 0, "replicas": [1, 2, 3], "isr": [1, 2, 3], "offline": [],
            "version": -1,
        }
    )  # fmt: skip
    assert to_plain(stamp()) == {"source": "poll", "seen_at": 100.0}
