"""The search for the epoch of a replica's last batch, against a model of the broker's leader epoch cache."""

from collections.abc import Sequence
from random import Random
from unittest.mock import Mock, patch

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests import replica_epochs
from ktui.adapters.client.requests.fetch_wire import FetchedPartition, FetchResponse, PartitionFetch

HIGHEST = 500


async def search(logs: Sequence[dict[int, int]], *, error: int = 0, log_start: int = 0) -> dict[int, int]:
    """Search logs that are given as the number of records in each epoch."""

    def respond(request: PartitionFetch) -> FetchedPartition:
        log = logs[request.partition]
        code = error or (ErrorCode.OFFSET_OUT_OF_RANGE if request.last_epoch > max(log) else 0)
        end = sum(count for epoch, count in log.items() if epoch <= request.last_epoch)
        return FetchedPartition(request.partition, code, 0, 0, log_start, (), -1, 0, 0, -1 if code else end)

    async def fetch(
        link: object, topic: object, requests: Sequence[PartitionFetch], _: object
    ) -> FetchResponse:
        return FetchResponse(b"", 0, 0, tuple(map(respond, requests)))

    ends = {index: sum(log.values()) for index, log in enumerate(logs)}
    with patch.object(replica_epochs, "fetch", fetch):
        return await replica_epochs.last_batch_epochs(Mock(), "orders", ends, HIGHEST)


async def test_epoch_search_returns_the_highest_leader_epoch_in_which_a_replica_has_records() -> None:
    random = Random(0)
    logs = [{random.randint(0, HIGHEST): random.randrange(3) for _ in range(4)} for _ in range(200)]
    logs += [{0: 1}, {HIGHEST: 1}]
    expected = [max((epoch for epoch in log if log[epoch]), default=-1) for log in logs]
    assert await search(logs) == dict(enumerate(expected))


async def test_leader_epoch_search_returns_nothing_if_the_replica_is_unreadable_or_empty() -> None:
    assert await search([{3: 10}], error=ErrorCode.TOPIC_AUTHORIZATION_FAILED) == {}
    assert await search([{3: 10}], error=ErrorCode.OFFSET_OUT_OF_RANGE) == {}
    assert await search([{3: 10}], log_start=10) == {}
