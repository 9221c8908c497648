"""Metadata log requests to controllers and their responses, in every version, compared with kio."""

from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.metadata_log import (
    FETCH,
    FETCH_SNAPSHOT,
    NO_NODE_ID,
    FetchedLog,
    Leader,
    LeaderMovedError,
    SnapshotId,
    SnapshotSlice,
    fetch_log,
    fetch_snapshot,
)
from ktui.adapters.common.errors import NotSupportedError, ProtocolError
from tests.adapters.client.connections.scripted_link import ScriptedLink, scripted

RECORDS = bytes(range(256)) * 40


async def fetched(link: ScriptedLink, cluster_id: str | None = "a-cluster") -> FetchedLog:
    return await fetch_log(
        link, 70, last_epoch=3, leader_epoch=4, high_watermark=60, cluster_id=cluster_id, wait_s=0.5
    )


async def sliced(link: ScriptedLink) -> SnapshotSlice:
    return await fetch_snapshot(link, SnapshotId(500, 4), 90, leader_epoch=4, cluster_id="a-cluster")


def log_response(**more: Any) -> dict[str, Any]:
    partition = {"high_watermark": 80, "log_start_offset": 7, "records": RECORDS, **more}
    return {"responses": [{"partitions": [partition]}]}


@pytest.mark.parametrize("version", FETCH.versions)
async def test_metadata_log_fetch_returns_records_and_offsets(version: int) -> None:
    link = scripted(ApiKey.FETCH, version, log_response())
    log = await fetched(link)
    assert (log.records, log.high_watermark, log.log_start) == (RECORDS, 80, 7)
    assert (log.snapshot, log.diverging, log.leader.id) == (None, None, None)
    request = link.sent[0].read()
    (topic,) = request.topics
    (partition,) = topic.partitions
    assert (request.cluster_id, request.min_bytes, request.max_wait.total_seconds()) == ("a-cluster", 1, 0.5)
    assert getattr(request, "replica_id", NO_NODE_ID) == NO_NODE_ID
    assert topic.topic_id.int == 1
    assert (partition.fetch_offset, partition.last_fetched_epoch, partition.current_leader_epoch) == (
        70,
        3,
        4,
    )
    assert getattr(partition, "high_watermark", 60) == 60


@pytest.mark.parametrize("version", FETCH.versions)
async def test_snapshot_id_and_diverging_epoch_are_decoded_from_a_metadata_log_fetch_response(
    version: int,
) -> None:
    fields = {
        "current_leader": {"leader_id": 101, "leader_epoch": 5},
        "snapshot_id": {"end_offset": 500, "epoch": 4},
        "diverging_epoch": {"end_offset": 20, "epoch": 2},
        "records": None,
    }
    log = await fetched(scripted(ApiKey.FETCH, version, log_response(**fields)), cluster_id=None)
    assert (log.snapshot, log.diverging) == (SnapshotId(500, 4), SnapshotId(20, 2))
    assert log.leader == Leader(101, 5, {})
    assert not log.records


@pytest.mark.parametrize("version", FETCH_SNAPSHOT.versions)
async def test_fetch_snapshot_returns_the_bytes_at_the_requested_position(version: int) -> None:
    part = {
        "size": 20_000, "position": 90, "unaligned_records": RECORDS, "snapshot_id": {"end_offset": 500, "epoch": 4},
        "current_leader": {"leader_id": 101, "leader_epoch": 5},
    }  # fmt: skip
    link = scripted(ApiKey.FETCH_SNAPSHOT, version, {"topics": [{"partitions": [part]}]})
    result = await sliced(link)
    assert (result.size, result.position, result.records) == (20_000, 90, RECORDS)
    request = link.sent[0].read()
    (partition,) = request.topics[0].partitions
    assert (request.topics[0].name, request.replica_id, partition.position) == (
        "__cluster_metadata",
        NO_NODE_ID,
        90,
    )
    assert (partition.snapshot_id.end_offset, partition.snapshot_id.epoch) == (500, 4)


async def test_metadata_log_fetch_from_a_former_leader_raises_an_error_with_the_new_leader() -> None:
    moved = {"error_code": 74, "current_leader": {"leader_id": 102, "leader_epoch": 9}}
    with pytest.raises(LeaderMovedError) as raised:
        await fetched(scripted(ApiKey.FETCH, 17, log_response(**moved)))
    assert raised.value.leader == Leader(102, 9, {})


async def test_metadata_log_fetch_fails_on_an_unsupported_version_or_an_incomplete_response() -> None:
    with pytest.raises(NotSupportedError, match="Fetch"):
        await fetched(scripted(ApiKey.FETCH, 12, log_response()))
    link = scripted(ApiKey.FETCH, 17, log_response())
    link.responses = [link.responses[0][:100]]
    with pytest.raises(ProtocolError, match="Fetch"):
        await fetched(link)
