"""Corrupted responses raise ProtocolError or decode exactly as in kio."""

import random
from typing import Any

import pytest

from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, WholeMetadata
from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.errors import ProtocolError, RequestError
from ktui.adapters.common.steps import run_steps_sync
from tests.adapters.client.requests.metadata.mutations import mutated
from tests.adapters.client.requests.metadata.random_metadata import expected_rows, random_topics
from tests.adapters.client.requests.metadata.responses import metadata_response, read_by_kio
from tests.support.sweeps import sweep

pytestmark = pytest.mark.slow

RESPONSES = 6
MUTATIONS = 60


def decoded(version: int, data: bytes) -> WholeMetadata | None:
    try:
        return run_steps_sync(MetadataDecoder().decode_all(RawMetadata(version, data)))
    except ProtocolError, RequestError:
        return None


def by_kio(version: int, data: bytes) -> Any:
    try:
        return read_by_kio(version, data)
    except Exception:  # noqa: BLE001 - any exception means that kio rejects the bytes
        return None


@pytest.mark.extended(unless=["4", "12"])
@pytest.mark.parametrize("version", [1, 4, 5, 7, 8, 9, 10, 12, 13])
def test_corrupted_metadata_that_still_decodes_gives_the_same_partitions_as_kio(version: int) -> None:
    rng = random.Random(version)
    read = 0
    for _ in range(RESPONSES):
        data = metadata_response(version, random_topics(rng, rng.choice((1, 3, 5))))
        for _ in sweep(range(MUTATIONS), one_in=3):
            broken = mutated(rng, data)
            result = decoded(version, broken)
            oracle = by_kio(version, broken)
            if result is None or oracle is None:
                continue
            read += 1
            expected: dict[str, Any] = {}
            for one in oracle.topics:
                if not int(one.error_code):
                    expected[one.name] = expected_rows(version, one)
            rows = {
                state.name: [row for row in partitions(state.table) if row.is_loaded]
                for state in result.changed
            }
            known = {name: [row for row in rows if row.is_loaded] for name, rows in expected.items()}
            assert rows == known
    assert read > RESPONSES * MUTATIONS // 20


@pytest.mark.parametrize("version", [1, 8, 12, 13])
def test_metadata_response_cut_off_at_any_byte_is_rejected(version: int) -> None:
    data = metadata_response(version, random_topics(random.Random(7), 3))
    for end in range(len(data)):
        assert decoded(version, data[:end]) is None
