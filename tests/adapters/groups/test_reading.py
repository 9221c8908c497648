"""Topics that brokers omit for lack of Describe are unknown, not absent."""

import asyncio
import struct
from collections.abc import Mapping, Set
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupType
from ktui.adapters.groups.reading import read_groups
from ktui.adapters.groups.store import GroupStore
from tests.adapters.groups.store_steps import take_ends
from tests.support.clusters.responding_link import RespondingLink

HIDDEN = 29
NONE: frozenset[str] = frozenset()


class Coordinator(RespondingLink):
    """The coordinator of one group with offset 5 on each topic, some of which are hidden."""

    def __init__(
        self, kind: GroupType, committed: Set[str], held: Set[str] = NONE, visible: Set[str] = NONE
    ) -> None:
        super().__init__({
            ApiKey.DESCRIBE_GROUPS: self._classic,
            ApiKey.CONSUMER_GROUP_DESCRIBE: self._newer,
            ApiKey.SHARE_GROUP_DESCRIBE: self._newer,
            ApiKey.OFFSET_FETCH: self._offsets,
            ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS: self._share_offsets,
        })  # fmt: skip
        self.listed = GroupListing("g", 1, kind, "consumer", "Stable" if held else "Empty")
        self.committed = committed
        self.held = held
        self.visible = visible

    async def detail(self) -> GroupDetail:
        book = GroupStore()
        book.take_groups(await read_groups(self, [self.listed]), 1.0)  # type: ignore[arg-type]
        ends = {(topic, 0): (5, 1.0) for topic in self.committed & self.visible}
        take_ends(book, book.committed(["g"]), ends.keys(), ends, dict.fromkeys(ends, 0))
        return book.view.details["g"]

    def _classic(self, _: Any) -> Mapping[str, Any]:
        topics = [
            struct.pack(">h", len(t)) + t.encode() + struct.pack(">ii", 1, 0) for t in sorted(self.held)
        ]
        assigned = struct.pack(">hi", 0, len(topics)) + b"".join(topics) + struct.pack(">i", -1)
        member = {"member_id": "m", "client_id": "app", "client_host": "/h", "member_assignment": assigned}
        members = [member] if self.held else []
        state = self.listed.state
        group = {"group_id": "g", "group_state": state, "protocol_type": "consumer", "members": members}
        return {"groups": [group]}

    def _newer(self, _: Any) -> Mapping[str, Any]:
        return {"groups": [{"group_id": "g", "error_code": HIDDEN if self.held - self.visible else 0}]}

    def _offsets(self, request: Any) -> Mapping[str, Any]:
        names = {str(topic.name) for topic in request.groups[0].topics or ()} or self.committed & self.visible
        return {
            "groups": [{"group_id": "g", "topics": [self._topic(name, "name") for name in sorted(names)]}]
        }

    def _share_offsets(self, request: Any) -> Mapping[str, Any]:
        names = {str(topic.topic_name) for topic in request.groups[0].topics or ()}
        topics = [self._topic(name, "topic_name") for name in sorted(names or self.committed & self.visible)]
        return {"groups": [{"group_id": "g", "topics": topics}]}

    def _topic(self, name: str, key: str) -> Mapping[str, Any]:
        offset = 5 if name in self.committed & self.visible else -1
        part = {"partition_index": 0, "error_code": 0 if name in self.visible else HIDDEN}
        return {key: name, "partitions": [{**part, "committed_offset": offset, "start_offset": offset}]}


@pytest.mark.parametrize("kind", [GroupType.CLASSIC, GroupType.CONSUMER, GroupType.SHARE])
async def test_group_lag_is_unknown_if_describe_is_denied_on_all_its_topics(kind: GroupType) -> None:
    detail = await Coordinator(kind, {"secret"}).detail()
    assert (detail.lag, detail.lost, detail.behind_s, detail.status) == (None, None, None, None)
    assert (
        detail.reason
        == "no committed offsets on the topics that you are authorized to describe; needs Describe on Topic"
    )


@pytest.mark.parametrize("kind", [GroupType.CLASSIC, GroupType.CONSUMER, GroupType.SHARE])
async def test_total_group_lag_is_unknown_if_describe_is_denied_on_one_of_its_topics(kind: GroupType) -> None:
    detail = await Coordinator(kind, {"orders", "secret"}, {"orders", "secret"}, {"orders"}).detail()
    assert (detail.is_partial, detail.lag, detail.behind_s, detail.status) == (True, None, None, None)
    assert detail.reason is not None
    assert "needs Describe on " in detail.reason
    known = [(part.topic, part.committed, part.lag, part.is_hidden) for part in detail.partitions or ()]
    assert known[:1] == [("orders", 5, 0, False)]
    if kind is GroupType.CLASSIC:
        assert known[1:] == [("secret", None, None, True)]


async def test_group_without_commits_is_not_mistaken_for_a_group_with_topics_hidden_by_acls() -> None:
    of_nothing = await Coordinator(GroupType.CLASSIC, set(), visible={OFFSETS}).detail()
    assert (of_nothing.is_partial, of_nothing.reason, of_nothing.lag) == (False, None, None)
    new = await Coordinator(GroupType.CLASSIC, set(), {"orders"}, {"orders"}).detail()
    assert (new.is_partial, [part.is_hidden for part in new.partitions or ()]) == (False, [False])


async def test_reading_a_classic_group_sends_only_describe_groups_and_offset_fetch() -> None:
    coordinator = Coordinator(GroupType.CLASSIC, {"orders"}, {"orders"}, {"orders"})
    assert (await coordinator.detail()).lag == 0
    assert [api for api, _ in coordinator.sent] == [ApiKey.DESCRIBE_GROUPS, ApiKey.OFFSET_FETCH]


@pytest.mark.parametrize("steps", [1, 2, 3])
async def test_cancelled_group_read_leaves_no_request_running(
    monkeypatch: pytest.MonkeyPatch, steps: int
) -> None:
    link = Coordinator(GroupType.CLASSIC, NONE)
    before = asyncio.all_tasks()
    monkeypatch.setattr(link, "versions", asyncio.Event().wait)
    reading = asyncio.create_task(link.detail())
    for _ in range(steps):
        await asyncio.sleep(0)
    assert reading.cancel()
    await asyncio.wait([reading])
    assert all(task.cancelling() for task in asyncio.all_tasks() - before)
