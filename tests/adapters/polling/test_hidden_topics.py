"""Kafka omits topics that a principal may not describe. They are neither deleted nor absent."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import pytest

from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.client.requests.metadata import missing
from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.model import HIDDEN_TOPICS, NO_TOPICS_RETURNED
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.polling import hidden_topics, mode_and_log_dirs
from ktui.adapters.polling import topics as module
from ktui.adapters.polling.mode_and_log_dirs import LogDirsPoller
from ktui.adapters.polling.topics import TopicsPoller
from tests.adapters.client.requests.metadata.responses import T, metadata_response, topic
from tests.adapters.polling.poll_states import UnconnectedLink, state

VERSION = 12
GONE = 3
FORBIDDEN = 29


@dataclass
class Brokers:
    """Three brokers that list only the topics that the principal may describe."""

    there: set[str]
    seen: set[str]
    disks: AdapterError | None = None
    """The error for DescribeLogDirs."""
    silence: AdapterError | None = None
    """The error for Metadata requests that name topics."""
    log_dir_requests: list[object] = field(default_factory=list)

    async def metadata(self, _: object, names: Sequence[str] | None) -> RawMetadata:
        if names is None:
            return RawMetadata(
                VERSION, metadata_response(VERSION, map(self._topic, sorted(self.there & self.seen)))
            )
        if self.silence is not None:
            raise self.silence
        return RawMetadata(VERSION, metadata_response(VERSION, map(self._topic, names)))

    def _topic(self, name: str) -> T:
        if name not in self.seen:
            return T(name, error=FORBIDDEN)
        return topic(name, 2) if name in self.there else T(name, error=GONE)

    async def log_dirs(self, link: UnconnectedLink, partitions: None = None) -> LogDirs:
        self.log_dir_requests.append(link.node)
        if self.disks is not None:
            raise self.disks
        held: Mapping[str, Mapping[int, int]] = {name: {0: 1} for name in self.there}
        return LogDirs((), held)


class PrincipalView:
    """The cluster as one principal sees it."""

    def __init__(self, brokers: Brokers, monkeypatch: pytest.MonkeyPatch) -> None:
        self.brokers = brokers
        monkeypatch.setattr(module, "fetch_metadata", brokers.metadata)
        monkeypatch.setattr(missing, "fetch_metadata", brokers.metadata)
        monkeypatch.setattr(hidden_topics, "describe_log_dirs", brokers.log_dirs)
        monkeypatch.setattr(hidden_topics, "CHECK_INTERVAL_S", 0.0)
        self.state, _ = state()
        self.reducer = TimelineReducer()
        self.state.sink = self._take
        self.poller = TopicsPoller(self.state, lambda new, gone, short: None, counts_hidden=True)

    def _take(self, events: Sequence[ClusterEvent]) -> None:
        self.reducer.apply(events)

    async def poll(self) -> list[str]:
        """Poll, and return the topic names."""
        await self.poller.poll()
        return [each.name for each in self.reducer.snapshot.topics]

    @property
    def faults(self) -> dict[tuple[str, str], str]:
        return {(fault.what, fault.where): fault.reason for fault in self.reducer.snapshot.faults}

    @property
    def reported(self) -> list[str]:
        event_groups = self.reducer.timeline.view
        return [
            f"{entry.kind} {entry.topic}"
            for event_group in event_groups
            for entry in map(event_group.entry, range(event_group.size))
        ]


async def test_topic_is_reported_as_hidden_rather_than_deleted_after_describe_is_revoked(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    brokers = Brokers({"orders", "payments"}, {"orders", "payments"})
    login = PrincipalView(brokers, monkeypatch)
    assert await login.poll() == ["orders", "payments"]
    brokers.seen = {"payments"}
    assert await login.poll() == ["payments"]
    assert login.reported == []
    assert login.faults == {HIDDEN_TOPICS: "needs Describe on Topic for 1 more topic"}
    brokers.seen = {"orders", "payments"}
    assert await login.poll() == ["orders", "payments"]
    assert (login.reported, login.faults) == ([], {})
    brokers.there = {"payments"}
    assert await login.poll() == ["payments"]
    assert login.reported == ["topic-deleted orders"]


async def test_topic_stays_listed_until_a_broker_confirms_that_it_was_deleted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    brokers = Brokers({"orders", "payments"}, {"orders", "payments"})
    login = PrincipalView(brokers, monkeypatch)
    await login.poll()
    brokers.silence = NoResponseError("silent")
    brokers.there = {"payments"}
    assert await login.poll() == ["orders", "payments"]
    brokers.silence = None
    assert await login.poll() == ["payments"]
    assert login.reported == ["topic-deleted orders"]


async def test_topics_seen_only_in_log_dirs_are_counted_as_hidden(monkeypatch: pytest.MonkeyPatch) -> None:
    brokers = Brokers({"a", "b", "c", "orders"}, {"orders"})
    login = PrincipalView(brokers, monkeypatch)
    assert await login.poll() == ["orders"]
    assert login.faults == {HIDDEN_TOPICS: "needs Describe on Topic for 3 more topics"}
    assert login.reducer.snapshot.hides_topics
    brokers.there = {"a", "orders"}
    await login.poll()
    assert login.faults == {HIDDEN_TOPICS: "needs Describe on Topic for 1 more topic"}


async def test_topics_hidden_by_acls_are_counted_even_if_the_broker_list_arrives_late(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    login = PrincipalView(Brokers({"a", "b", "orders"}, {"orders"}), monkeypatch)
    known = login.state.brokers
    login.state.brokers = {}
    login.state.is_oriented.clear()
    reported = asyncio.Event()
    sink = login.state.sink

    def take(events: Sequence[ClusterEvent]) -> None:
        sink(events)
        reported.set()

    login.state.sink = take
    task = asyncio.create_task(login.poll())
    await reported.wait()
    login.state.brokers = known
    login.state.orient()
    assert await task == ["orders"]
    assert login.faults == {HIDDEN_TOPICS: "needs Describe on Topic for 2 more topics"}


@pytest.mark.parametrize(
    ("there", "disks", "reason"),
    [
        ({"a", "b"}, None, "needs Describe on Topic for 2 hidden topics"),
        (set[str](), None, None),
        (
            {"a"},
            AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED"),
            "needs Describe on Topic, if the cluster has any topics",
        ),
    ],
)
async def test_empty_topic_list_is_trusted_only_if_log_dirs_show_no_hidden_topics(
    monkeypatch: pytest.MonkeyPatch, there: set[str], disks: AdapterError | None, reason: str | None
) -> None:
    """Describe on the cluster does not grant Describe on any topic."""
    login = PrincipalView(Brokers(there, set(), disks), monkeypatch)
    await login.poll()
    assert login.faults.get(NO_TOPICS_RETURNED) == reason
    assert login.reducer.snapshot.knows_topics is (reason is None)


@pytest.mark.parametrize("requester", ["a command", "a console"])
async def test_check_for_hidden_topics_reports_the_missing_permission_if_log_dirs_are_denied(
    monkeypatch: pytest.MonkeyPatch, requester: str
) -> None:
    """One of four topics is listed and the log dirs are denied, so the list may be incomplete."""
    refused = AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED")
    login = PrincipalView(Brokers({"a", "b", "c", "orders"}, {"orders"}, refused), monkeypatch)
    if requester == "a console":
        login.poller = TopicsPoller(login.state, lambda new, gone, short: None)
        monkeypatch.setattr(mode_and_log_dirs, "describe_log_dirs", login.brokers.log_dirs)
        with pytest.raises(AuthorizationError):
            await LogDirsPoller(login.state).poll_broker(1)
    assert await login.poll() == ["orders"]
    assert login.faults == {HIDDEN_TOPICS: "needs Describe on Cluster to check for hidden topics"}


@pytest.mark.parametrize("is_large", [False, True])
async def test_check_for_hidden_topics_reports_a_failure_if_describe_log_dirs_times_out(
    monkeypatch: pytest.MonkeyPatch, is_large: bool
) -> None:
    brokers = Brokers({"orders", "payroll"}, {"orders"}, NoResponseError("timed out"))
    login = PrincipalView(brokers, monkeypatch)
    if is_large:
        monkeypatch.setattr(hidden_topics, "LARGE_METADATA_BYTES", 0)
        login.poller.hidden.counts_at_any_size = True
    await login.poll()
    assert login.faults == {HIDDEN_TOPICS: "broker 1 did not list its replicas: timed out"}
    brokers.there = {"orders"}
    brokers.disks = None
    await login.poll()
    assert login.faults == {}


async def test_check_for_hidden_topics_reuses_log_dirs_that_were_already_polled(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    brokers = Brokers({"a", "orders"}, {"orders"})
    login = PrincipalView(brokers, monkeypatch)
    login.state.on_disk.update({1: {"a", "orders"}, 2: {"orders"}, 3: set()})
    await login.poll()
    assert login.faults == {HIDDEN_TOPICS: "needs Describe on Topic for 1 more topic"}
    assert brokers.log_dir_requests == []


async def test_large_cluster_is_not_checked_for_hidden_topics_unless_the_check_is_forced(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    login = PrincipalView(Brokers({"a", "orders"}, {"orders"}), monkeypatch)
    monkeypatch.setattr(hidden_topics, "LARGE_METADATA_BYTES", 0)
    await login.poll()
    assert not login.brokers.log_dir_requests
    login.poller.hidden.counts_at_any_size = True
    for _ in range(2):
        await login.poll()
        assert login.faults == {HIDDEN_TOPICS: "needs Describe on Topic for 1 more topic"}
    assert login.brokers.log_dir_requests == [1, 2, 3]
