"""Listings of groups while a partition of `__consumer_offsets` has no live leader."""

from __future__ import annotations

from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.groups import coordinators
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import NoResponseError, RequestError
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from ktui.adapters.topic_users.groups import GroupScan
from ktui.adapters.topic_users.model import Check


def offsets_topic(*leaders: int) -> TopicDescription:
    rows: Any = tuple(Mock(index=index, leader=leader) for index, leader in enumerate(leaders))
    return TopicDescription(OFFSETS, None, True, rows)


@pytest.mark.parametrize(
    ("described", "has_gap"),
    [
        pytest.param(offsets_topic(1, -1), True, id="no-leader"),
        pytest.param(offsets_topic(1, 3), True, id="dead-leader-in-frozen-metadata"),
        pytest.param(NoResponseError("timed out"), True, id="unknown"),
        pytest.param(offsets_topic(1, 2), False, id="failed-over"),
        pytest.param(None, False, id="not-created"),
        pytest.param(error_for_code(ErrorCode.TOPIC_AUTHORIZATION_FAILED), False, id="denied"),
    ],
)
async def test_scan_has_a_gap_if_a_partition_may_have_no_live_leader(
    described: object, has_gap: bool
) -> None:
    client = AsyncMock()
    client.describe_topic.side_effect = [described]
    scan = GroupScan(client, {"orders": [0]})
    await scan.run([1, 2])
    assert [(gap.check, gap.is_permanent) for gap in scan.gaps()] == [(Check.GROUPS, False)] * has_gap
    assert client.on_broker.call_count == 2


async def test_unlisted_group_is_missing_or_new_only_if_its_own_partition_has_a_leader(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    online, offline = sorted("ab", key=lambda name: partition_of(name, 2))
    admin = AsyncMock()
    admin.client.describe_topic.return_value = offsets_topic(1, -1)
    monkeypatch.setattr(coordinators, "_list_all_groups", AsyncMock(return_value=({}, [])))
    assert (await coordinators.fetch_group_or_new(admin, online)).is_new
    assert await coordinators.search_groups(admin, [online]) == ({}, [])
    for read in (
        coordinators.find_group(admin, offline),
        coordinators.fetch_group_or_new(admin, offline),
        coordinators.search_groups(admin, [offline]),
    ):
        with pytest.raises(RequestError) as raised:
            await read
        assert raised.value.code == ErrorCode.COORDINATOR_NOT_AVAILABLE
