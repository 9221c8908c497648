"""Consumers that only the brokers' metrics reveal."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.review import consumers
from ktui.adapters.review.facts import TopicFacts, Traffic
from tests.tui.builders import topic

COUNTERS = BrokerCounters(topic_bytes_in={"read": 50, "unread": 70}, topic_bytes_out={"read": 40})


class Endpoint:
    def __init__(self, url: str, via: object) -> None:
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
async def test_zero_bytes_out_needs_the_metrics_of_every_broker(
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
