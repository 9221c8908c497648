"""When a console reads the topic configs of a real cluster, with and without access to ZooKeeper."""

from unittest.mock import AsyncMock
from uuid import uuid4

import pytest

from ktui.adapters.client.connections.blocking.policy import Reach
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.live.feed import Feed
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.adapters.zookeeper.configs import access
from ktui.adapters.zookeeper.configs.route import Cause, DialFailure
from tests.integration.real import Real
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.zookeeper]


@pytest.mark.parametrize("found", [Cause.BLOCKED, Cause.REFUSED], ids=["firewall", "docker"])
def test_console_reads_configs_only_on_request(cluster, found, monkeypatch, tmp_path, request):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setattr(access, "find_server", AsyncMock(return_value=DialFailure(found, "")))
    client = Librdkafka(cluster.bootstrap_servers)
    feed = Feed(ConnectionConfig(parse_addresses(cluster.bootstrap_servers, "-b")))
    policy = feed.cluster.pool.guard.policy

    def create():
        client.create(name := f"passes-{uuid4().hex[:6]}")
        request.addfinalizer(lambda: client.delete(name))
        return name

    def has_configs(name):
        topic = feed.cluster_state.snapshot.topics.get(name)
        return None if topic is None else topic.settings.min_isr is not None

    def kinds():
        return {fault.kind for fault in feed.cluster_state.snapshot.faults}

    def wait_for(condition, what):
        wait_until(condition, SERVER_PATIENCE_S, what)

    old = create()
    feed.start(lambda state: None)
    request.addfinalizer(feed.stop)
    wait_for(lambda: has_configs(old) or FailureKind.WITHHELD in kinds(), "the first read has a result")
    assert not has_configs(old)

    new = create()
    feed.set_visible_topics([new])
    feed.refresh()
    wait_for(
        lambda: has_configs(new) is False and FailureKind.WITHHELD in kinds(), "the new topic is not read"
    )

    feed.submit(lambda live: live.read_configs()).result()
    wait_for(lambda: has_configs(old) and has_configs(new), "both topics are read")
    wait_for(lambda: FailureKind.NOT_REFRESHED in kinds() and not policy.pass_allowed_in, "the age is shown")
    assert policy.reach() is Reach.OUT_OF_REACH


def test_console_with_a_discovered_ensemble_follows_a_change_to_a_topic_that_is_not_visible(
    cluster, tmp_path, request, monkeypatch
):
    monkeypatch.setattr("ktui.adapters.polling.settings.PRIORITY_REFRESH_INTERVAL_S", 3600)
    real = Real.of(cluster, tmp_path)
    name = f"changed-{uuid4().hex[:6]}"
    real.client.create(name)
    request.addfinalizer(lambda: real.client.delete(name))
    feed = Feed(ConnectionConfig(parse_addresses(cluster.bootstrap_servers, "-b")))
    feed.start(lambda state: None)
    request.addfinalizer(feed.stop)

    def retention_ms():
        topic = feed.cluster_state.snapshot.topics.get(name)
        return None if topic is None else topic.settings.retention_ms

    wait_until(retention_ms, SERVER_PATIENCE_S, "the configs are read")
    real.done("config", "set", "--topic", name, "retention.ms=999999999")
    wait_until(lambda: retention_ms() == 999_999_999, SERVER_PATIENCE_S, "the change is shown")


@pytest.mark.parametrize("is_readable", [True, False])
async def test_optional_read_of_configs_counts_as_safe_only_with_a_session(cluster, is_readable):
    target = ConnectionConfig(
        parse_addresses(cluster.bootstrap_servers, "-b"), discovers_zookeeper=is_readable
    )
    async with open_cluster(target, scope=WHOLE_CLUSTER) as opened:
        await opened.snapshot()
        assert await opened.reads_configs_safely() is is_readable
