"""The search for a topic's users."""

from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.groups.model import Committed, GroupListing, GroupType
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.requests.connect_groups import PROTOCOL
from ktui.adapters.topics.users import streams
from ktui.adapters.topics.users.model import Check, UserKind
from ktui.adapters.topics.users.search import UserSearch
from ktui.adapters.topics.users.sources import UserSources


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


def test_each_group_is_examined_once_however_many_topics_are_described(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(streams, "topics_of", examine := Mock(wraps=streams.topics_of))
    topics = {"app": "orders", "app-eu": "refunds", "apple": "stock"}
    names = {*topics.values(), "app-eu-totals-changelog"}
    search = UserSearch(
        UserSources(AsyncMock(), ConnectionConfig(), names), dict.fromkeys(topics.values(), 1)
    )
    for group, topic in topics.items():
        search.groups.listings[group] = GroupListing(group, 1, GroupType.CLASSIC, "consumer", "Empty")
        search.groups.reports[group] = GroupReport(None, {(topic, 0): Committed(1)})
    assert [(user.name, user.kind) for topic in topics.values() for user in search.users_of(topic)] == [
        ("app", UserKind.CONSUMER_GROUP),
        ("app-eu", UserKind.STREAMS),
        ("apple", UserKind.CONSUMER_GROUP),
    ]
    assert examine.call_count == len(topics)
