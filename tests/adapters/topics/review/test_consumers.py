"""The consumers of topics, from group coordinators and from the brokers' metrics."""

from collections.abc import Mapping
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups import visibility
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import Committed, GroupDescription, GroupListing, GroupType, Member
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.topics.review import consumers
from ktui.adapters.topics.review.facts import GroupPosition, TopicFacts, Traffic
from ktui.adapters.topics.review.unused import find_unused
from ktui.tui.text.topic_review import explain
from tests.adapters.changes.groups.sample_commits import NOW, commit
from tests.adapters.topics.review.simulated import Log, Simulated, review_of
from tests.tui.builders import small, topic

COUNTERS = BrokerCounters(topic_bytes_in={"read": 50, "unread": 70}, topic_bytes_out={"read": 40})


class Endpoint:
    def __init__(self, url: str, via: object, trust: object) -> None:
        self._url = url

    async def fetch(self) -> BrokerCounters:
        if self._url == "down":
            raise NoResponseError("refused")
        return COUNTERS


@pytest.mark.parametrize(
    ("urls", "read", "unread", "failed"),
    [
        ({1: "up", 2: "up"}, Traffic(100, 80), Traffic(140, 0), []),
        ({1: "up"}, Traffic(50, 40), None, []),
        ({1: "up", 2: "down"}, Traffic(50, 40), None, ["broker 2"]),
        ({}, None, None, []),
    ],
)
async def test_topic_review_concludes_that_nobody_consumes_a_topic_only_if_all_brokers_provide_metrics(
    monkeypatch: pytest.MonkeyPatch,
    urls: Mapping[int, str],
    read: Traffic | None,
    unread: Traffic | None,
    failed: list[str],
) -> None:
    monkeypatch.setattr(consumers, "MetricsEndpoint", Endpoint)
    topics = {name: TopicFacts(topic(name)) for name in ("read", "unread")}
    faults = await consumers.read_traffic(ConnectionConfig(metrics_urls=urls), [1, 2], topics)
    assert (topics["read"].traffic, topics["unread"].traffic) == (read, unread)
    assert [fault.where for fault in faults] == failed


def group(state: str, assigned: Mapping[str, tuple[int, ...]] | None) -> GroupDescription:
    return GroupDescription("billing", state, (Member("member", None, "client", "host", assigned),), "range")


@pytest.mark.parametrize(
    ("report", "has_members", "is_complete"),
    [
        pytest.param(GroupReport(group("Stable", {"orders": (0,)}), {}), [True], True, id="no commits"),
        pytest.param(GroupReport(group("Stable", {}), {("orders", 0): Committed(1)}), [False], True, id="moved on"),
        pytest.param(
            GroupReport(group("PreparingRebalance", {}), {("orders", 0): Committed(1)}), [True], True, id="rebalancing"
        ),
        pytest.param(GroupReport(group("PreparingRebalance", {}), {}), [], False, id="rebalancing, no commits"),
        pytest.param(GroupReport(group("PreparingRebalance", None), {}), [], True, id="Connect workers"),
        pytest.param(GroupReport(group("Stable", {}), None, "loading"), [], False, id="failed OffsetFetch"),
        pytest.param(GroupReport(None, {}, "loading"), [], False, id="failed description"),
    ],
)  # fmt: skip
async def test_topic_review_is_incomplete_if_it_cannot_tell_which_topics_a_group_consumes(
    monkeypatch: pytest.MonkeyPatch, report: GroupReport, has_members: list[bool], is_complete: bool
) -> None:
    async def list_patiently(_: object) -> dict[str, GroupListing]:
        return {"billing": GroupListing("billing", 1, GroupType.CLASSIC, "consumer", None)}

    async def read_groups(*_: object, **__: object) -> dict[str, GroupReport]:
        return {"billing": report}

    async def describe_cluster(*_: object, **__: object) -> object:
        return SimpleNamespace(operations={AclOperation.DESCRIBE})

    monkeypatch.setattr(consumers.GroupSurvey, "list_patiently", list_patiently)
    monkeypatch.setattr(consumers, "read_groups", read_groups)
    monkeypatch.setattr(visibility, "describe_cluster", describe_cluster)
    facts = TopicFacts(topic("orders"))
    survey = consumers.GroupSurvey(Mock(), small(), {"orders": facts}, timeout_s=1.0)
    await survey.run()
    assert [position.has_members for position in facts.groups] == has_members
    assert (not survey.faults) is is_complete


@pytest.mark.parametrize(
    ("log", "doubts"),
    [
        (commit(0), []),
        (commit(3_600), [False]),
        (commit(9, "others"), [False]),
        ({"reason": "denied"}, [True]),
    ],
)
async def test_topic_counts_as_consumed_if_a_group_without_members_committed_recently(
    monkeypatch: pytest.MonkeyPatch, log: dict[str, Any], doubts: list[bool]
) -> None:
    monkeypatch.setattr(
        consumers, "read_recent_log", AsyncMock(return_value=GroupLog("job", read_at=NOW, **log))
    )
    facts, cluster, _ = await Simulated([Log([0], 50)], groups=[GroupPosition("job", False, {0: 7})]).read()
    await consumers.read_recent_commits(Mock(), [facts], cluster)
    evidence = [explain(finding, review_of()).evidence for finding in find_unused(facts, cluster)]
    assert ["unknown" in text for text in evidence] == doubts
