"""Group problems on a real cluster appear in the problem list, and clear when the group recovers."""

import time
from collections.abc import Callable, Iterator

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.groups import health, lag, poller, schedule, verdict
from ktui.adapters.groups.model import LagStatus
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.live.feed import Feed
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import Severity
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import wait_until
from tests.support.clients.readers import KINDS, MemberBehaviour
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.integration

QUICK_S = 2.0


@pytest.fixture
def short_periods(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the poll periods, and the minute after which a stalled group is stuck, to seconds."""
    monkeypatch.setattr(schedule, "START_S", 0.0)
    for name in ("MIN_CYCLE_S", "PRIORITY_CYCLE_S", "BACKGROUND_PUBLISH_DELAY_S"):
        monkeypatch.setattr(poller, name, 0.5)
    for name in ("MIN_WINDOW_S", "NORMAL_TIME_LAG_S"):
        monkeypatch.setattr(lag, name, QUICK_S)
    policy = health.ALERTS._replace(min_timeout_s=2 * QUICK_S, default_timeout_s=2 * QUICK_S)
    monkeypatch.setattr(health, "ALERTS", policy)


@pytest.mark.usefixtures("short_periods")
def test_stuck_group_is_critical_until_it_makes_progress(cluster: Sandbox) -> None:
    """No screen that shows groups is open."""
    states: list[ClusterState] = []
    with UnhealthyGroups(cluster.bootstrap_servers) as groups:
        name = groups.topic(2)
        groups.fill(name, {0: 20, 1: 20})
        leave = groups.join(KINDS[0], name, MemberBehaviour(stuck_at=(1, 7)))
        wait_until(lambda: groups.committed(name, 1) == 7, SERVER_PATIENCE_S, f"{name} stands at the record")
        key = f"group-stuck:{name}"
        feed = Feed(target(cluster.bootstrap_servers))
        feed.start(states.append)
        try:
            wait_until(
                lambda: bool(states) and key in states[-1].problems.by_key,
                SERVER_PATIENCE_S,
                "it is stuck",
            )
            problem = states[-1].problems.by_key[key]
            assert problem.severity is Severity.RED
            assert (problem.impact.records or 0) >= 13
            leave()
            groups.join(KINDS[0], name)
            wait_until(lambda: key not in states[-1].problems.by_key, SERVER_PATIENCE_S, "it is well")
        finally:
            feed.stop()


@pytest.fixture
def feed(cluster: Sandbox, short_periods: None) -> Feed:
    return Feed(target(cluster.bootstrap_servers))


@pytest.fixture
def latest_state(feed: Feed) -> Iterator[Callable[[], ClusterState]]:
    """Run the feed, and yield a function that returns its latest state."""
    states = [ClusterState()]
    feed.start(states.append)
    yield lambda: states[-1]
    feed.stop()


def commit(servers: str, name: str, *offsets: int) -> None:
    """Commit one offset for each partition, without joining the group."""
    consumer = Consumer({"bootstrap.servers": servers, "group.id": name, "log_level": 0})
    places = [TopicPartition(name, index, offset) for index, offset in enumerate(offsets)]
    try:
        consumer.commit(offsets=places, asynchronous=False)
    finally:
        consumer.close()


@pytest.mark.extended
def test_lagging_group_is_reported_as_critical_after_its_last_consumer_leaves(
    cluster: Sandbox, latest_state: Callable[[], ClusterState], monkeypatch: pytest.MonkeyPatch
) -> None:
    for module in (health, verdict):
        monkeypatch.setattr(module, "FAR_BEHIND_S", QUICK_S)
    with UnhealthyGroups(cluster.bootstrap_servers) as groups:
        name = groups.topic()
        groups.write(name, {0: 5})
        leave = groups.join(KINDS[0], name)

        def is_read() -> bool:
            detail = latest_state().groups.details.get(name)
            return detail is not None and detail.last_member_at is not None and detail.lag is not None

        def is_critical() -> bool:
            problem = latest_state().problems.by_key.get(f"group-behind:{name}")
            return problem is not None and (problem.severity, problem.impact.members) == (Severity.RED, 0)

        wait_until(is_read, SERVER_PATIENCE_S, "it is seen with a member")
        leave()
        wait_until(is_critical, SERVER_PATIENCE_S, "it has no consumers")
        groups.join(KINDS[0], name)
        wait_until(lambda: not is_critical(), SERVER_PATIENCE_S, "its consumer is back")


@pytest.mark.extended
def test_group_time_lag_is_a_lower_bound_if_the_unread_records_have_future_timestamps(
    cluster: Sandbox, latest_state: Callable[[], ClusterState]
) -> None:
    with UnhealthyGroups(cluster.bootstrap_servers) as groups:
        name = groups.topic()
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
        for _ in range(4):
            producer.produce(name, b"v", timestamp=round(1000 * (time.time() + 1_800)))
        assert producer.flush(SERVER_PATIENCE_S) == 0
        wait_until(lambda: groups.committed(name, 0) is not None, SERVER_PATIENCE_S, "it has a coordinator")
        commit(cluster.bootstrap_servers, name, 1)

        def has_age() -> bool:
            detail = latest_state().groups.details.get(name)
            return detail is not None and detail.behind_s is not None

        wait_until(has_age, SERVER_PATIENCE_S, "the time lag is known")
        detail = latest_state().groups.details[name]
        assert (detail.lag, detail.status, detail.is_behind_at_least) == (3, LagStatus.STOPPED, True)


@pytest.mark.extended
def test_group_is_reported_as_off_by_one_if_it_commits_the_last_read_offset_instead_of_the_next(
    cluster: Sandbox, feed: Feed, latest_state: Callable[[], ClusterState], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lag, "REFETCH_INTERVAL_S", QUICK_S)
    with UnhealthyGroups(cluster.bootstrap_servers) as groups:
        name = groups.topic(2)
        groups.fill(name, {0: 5, 1: 5})
        wait_until(lambda: groups.committed(name, 0) is not None, SERVER_PATIENCE_S, "it has a coordinator")
        commit(cluster.bootstrap_servers, name, 2, 2)
        feed.set_group_interest(GroupInterest(has_list=True, groups=frozenset({name})))

        def is_watched() -> bool:
            detail = latest_state().groups.details.get(name)
            return detail is not None and detail.lag == 6

        wait_until(is_watched, SERVER_PATIENCE_S, "it is watched")
        commit(cluster.bootstrap_servers, name, 4, 4)
        wait_until(
            lambda: f"group-off-by-one:{name}" in latest_state().problems.by_key,
            SERVER_PATIENCE_S,
            "it is noted",
        )
        detail = latest_state().groups.details[name]
        assert (detail.lag, detail.status) == (2, LagStatus.OK)
