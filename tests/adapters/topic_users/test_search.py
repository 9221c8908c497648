"""The quick search for a topic's users, on a server that cannot list topics by prefix."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.groups.requests.connect_groups import PROTOCOL
from ktui.adapters.topic_users.model import Check
from ktui.adapters.topic_users.search import UserSearch
from ktui.adapters.topic_users.sources import UserSources


async def test_check_whether_mirror_maker_uses_a_topic_is_incomplete_if_topics_cannot_be_listed() -> None:
    client = AsyncMock()
    client.on_any_broker.side_effect = NotSupportedError("DescribeTopicPartitions")
    client.describe_topics.return_value = {}
    search = UserSearch(
        UserSources(client, ConnectionConfig(), is_quick=True), {"orders": 1}, [Check.MIRROR_MAKER]
    )
    workers: Any = SimpleNamespace(name="a-mm2", protocol=PROTOCOL)
    search.groups.listings[workers.name] = workers
    search.groups.is_done.set()
    await search.run([], within_s=60)
    assert "mm2-offsets.a.internal" in client.describe_topics.call_args.args[0]
    assert [gap.is_permanent for gap in search.gaps() if gap.check is Check.MIRROR_MAKER] == [True]
