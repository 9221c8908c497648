"""ListOffsets requests and responses, compared with kio, which is generated from Kafka's
message specs.
"""

import random
from typing import Any

import pytest
from kio.index import load_request_schema
from kio.serial import entity_reader

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.offsets.table import DecodedOffsets, decode
from ktui.adapters.client.requests.offsets.template import RepeatedResponses
from ktui.adapters.client.requests.offsets.wire import encode, offsets_format, version_for
from ktui.adapters.common.errors import NotSupportedError, ProtocolError
from ktui.adapters.common.steps import run_steps_sync
from tests.adapters.client.requests.metadata.mutations import mutated
from tests.adapters.client.requests.offsets.responses import (
    LIST_OFFSETS,
    VERSIONS,
    Row,
    Topics,
    as_rows,
    offsets_response,
    random_topics,
    read_by_kio,
    rows_from_kio,
)
from tests.support.sweeps import sweep

MUTATIONS = 150


def decoded(version: int, data: bytes) -> DecodedOffsets | None:
    try:
        return run_steps_sync(decode(version, data))
    except ProtocolError:
        return None


def by_kio(version: int, data: bytes) -> Any:
    try:
        return read_by_kio(version, data)
    except Exception:  # noqa: BLE001 - any exception means that kio rejects the bytes
        return None


@pytest.mark.parametrize("version", VERSIONS)
def test_list_offsets_request_is_readable_by_kio(version: int) -> None:
    entries = [("orders", (0, 2, 5)), ("ä" * 70, range(200)), ("none", ())]
    request, size = entity_reader(load_request_schema(LIST_OFFSETS, version))(encode(version, entries), 0)
    assert size == len(encode(version, entries))
    assert request.replica_id == -1
    requested = [(t.name, [p.partition_index for p in t.partitions]) for t in request.topics]
    assert requested == [(name, list(indexes)) for name, indexes in entries]
    assert {p.timestamp for t in request.topics for p in t.partitions} == {-1}
    if version >= 2:
        assert request.isolation_level == 0
    if version >= 4:
        assert {p.current_leader_epoch for t in request.topics for p in t.partitions} == {-1}


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_list_offsets_response_is_decoded_as_kio_decodes_it(version: int) -> None:
    rng = random.Random(version)
    for count in (0, 1, 2, 9, 150):
        topics = random_topics(rng, count)
        data = offsets_response(version, topics, throttle_ms=77)
        result = decoded(version, data)
        assert result is not None
        assert as_rows(result.answer) == rows_from_kio(version, read_by_kio(version, data))
        assert result.answer.throttle_ms == (77 if version >= 2 else 0)


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_corrupted_list_offsets_response_is_rejected_or_matches_kio(version: int) -> None:
    rng = random.Random(100 + version)
    read = 0
    for _ in range(4):
        data = offsets_response(version, random_topics(rng, rng.choice((1, 2, 4))))
        for _ in sweep(range(MUTATIONS), one_in=3):
            broken = mutated(rng, data)
            result = decoded(version, broken)
            oracle = by_kio(version, broken)
            if result is not None and oracle is not None:
                read += 1
                assert as_rows(result.answer) == rows_from_kio(version, oracle)
    assert read > MUTATIONS // 10


@pytest.mark.parametrize("version", [1, 3, 5, 6, 11])
def test_list_offsets_response_cut_off_at_any_byte_is_rejected(version: int) -> None:
    data = offsets_response(version, random_topics(random.Random(7), 3))
    assert all(decoded(version, data[:end]) is None for end in range(len(data)))
    assert as_rows(decoded(version, data + b"\0").answer) == as_rows(decoded(version, data).answer)


def test_list_offsets_decoder_skips_tagged_fields() -> None:
    plain = offsets_response(9, [("a", [Row(0, 5), Row(1, 6)])])
    first_entry_ends = plain.index(b"a") + 2 + offsets_format(9).width
    tagged = plain[: first_entry_ends - 1] + b"\x01\x00\x02hi" + plain[first_entry_ends:]
    result = decoded(9, tagged)
    assert result is not None
    assert result.has_tags
    assert [row[3] for row in as_rows(result.answer)] == [5, 6]


@pytest.mark.parametrize("version", VERSIONS)
def test_list_offsets_decoder_reuses_its_partition_list_if_only_the_offsets_change(version: int) -> None:
    rng = random.Random(version)
    decoder = RepeatedResponses(version)
    topics = random_topics(rng, 12)
    rows = []
    for number in range(5):
        moved = [
            (n, [row._replace(offset=row.offset + number * 3) for row in partitions])
            for n, partitions in topics
        ]
        data = offsets_response(version, moved, throttle_ms=number)
        result = run_steps_sync(decoder.decode(data))
        assert as_rows(result) == rows_from_kio(version, read_by_kio(version, data))
        assert result.throttle_ms == (number if version >= 2 else 0)
        rows.append(result.rows)
    assert rows[1] is rows[2] is rows[3] is rows[4]


CHANGES: list[tuple[str, Topics]] = [
    ("an error", [("a", [Row(0, 1), Row(1, -1, 6)]), ("b", [Row(0, 1)])]),
    ("an epoch", [("a", [Row(0, 1), Row(1, 1, 0, 4)]), ("b", [Row(0, 1)])]),
    ("the order", [("a", [Row(1, 1), Row(0, 1)]), ("b", [Row(0, 1)])]),
    ("a name", [("a", [Row(0, 1), Row(1, 1)]), ("c", [Row(0, 1)])]),
    ("a topic less", [("a", [Row(0, 1), Row(1, 1)])]),
]


@pytest.mark.parametrize(("what", "other"), CHANGES)
def test_list_offsets_response_is_decoded_from_scratch_if_more_than_the_offsets_changed(
    what: str, other: Topics
) -> None:
    decoder = RepeatedResponses(9)
    usual = offsets_response(9, [("a", [Row(0, 1), Row(1, 1)]), ("b", [Row(0, 1)])])
    for _ in range(3):
        first = run_steps_sync(decoder.decode(usual))
    result = run_steps_sync(decoder.decode(offsets_response(9, other)))
    assert result.rows is not first.rows
    assert as_rows(result) == rows_from_kio(9, read_by_kio(9, offsets_response(9, other)))
    assert as_rows(run_steps_sync(decoder.decode(usual))) == as_rows(first)


def test_list_offsets_uses_the_highest_common_version() -> None:
    assert version_for(VersionRange(0, 9)) == 9
    assert version_for(VersionRange(1, 40)) == 11
    assert version_for(VersionRange(0, 1)) == 1
    with pytest.raises(NotSupportedError, match="0 to 0"):
        version_for(VersionRange(0, 0))
    with pytest.raises(NotSupportedError, match="12 to 13"):
        version_for(VersionRange(12, 13))
    with pytest.raises(NotSupportedError):
        version_for(None)
