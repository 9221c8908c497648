"""`topic list` and `topic describe` on a server whose metadata still lists a broker that refuses connections."""

import json
import socket
from collections.abc import Iterator
from dataclasses import replace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import OpenCluster
from ktui.tui.cli.status.command import _run_status
from ktui.tui.cli.topics.describing import describe_topics
from ktui.tui.cli.topics.reading import TopicListOptions, list_topics
from tests.support.clusters.foreign import refusing

pytestmark = pytest.mark.slow

INVALID_REQUEST = 42


@pytest.fixture
def target() -> Iterator[ConnectionConfig]:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with refusing(INVALID_REQUEST, elsewhere={2: closed.getsockname()[1]}) as server:
            yield ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=60)


@pytest.fixture
def no_controller(monkeypatch: pytest.MonkeyPatch) -> None:
    read = OpenCluster._polled_snapshot

    async def without_controller(cluster: OpenCluster) -> object:
        return replace(await read(cluster), has_no_controller=True)

    monkeypatch.setattr(OpenCluster, "_polled_snapshot", without_controller)


async def test_no_partition_is_unavailable_while_a_controller_could_replace_the_broker(
    target: ConnectionConfig, capsys: pytest.CaptureFixture[str]
) -> None:
    await list_topics(target, TopicListOptions(unavailable=True, as_json=True))
    assert json.loads(capsys.readouterr().out)["problems"] == []


@pytest.mark.usefixtures("no_controller")
async def test_topic_list_and_describe_report_the_same_offline_partitions_as_status(
    target: ConnectionConfig, capsys: pytest.CaptureFixture[str]
) -> None:
    await _run_status(target, as_json=True, limit=None, watch_s=None)
    problems = json.loads(capsys.readouterr().out)["problems"]
    offline = [(row["topic"], row["partition"]) for row in problems if row["class"] == "offline"]
    assert offline

    await list_topics(target, TopicListOptions(unavailable=True, as_json=True))
    assert [
        (row["topic"], row["partition"]) for row in json.loads(capsys.readouterr().out)["problems"]
    ] == offline

    name, index = offline[0]
    await describe_topics(target, [name], as_json=True)
    (described,) = json.loads(capsys.readouterr().out)["topics"]
    assert (described["health"], described["partitions"][index]["leader"]) == ("offline", None)
    assert described["partitions"][index]["offline_replicas"] == [2]


@pytest.mark.usefixtures("no_controller")
async def test_topic_list_warns_of_frozen_metadata_when_there_is_no_controller(
    target: ConnectionConfig, capsys: pytest.CaptureFixture[str]
) -> None:
    await list_topics(target, TopicListOptions())
    assert "metadata is frozen" in capsys.readouterr().err


async def test_topic_list_of_a_healthy_cluster_skips_the_broker_reachability_check(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(OpenCluster, "_with_reachability")
    with refusing(INVALID_REQUEST) as server:
        healthy = ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=60)
        assert await list_topics(healthy, TopicListOptions(as_json=True)) == 0
    assert {topic["state"] for topic in json.loads(capsys.readouterr().out)["topics"]} == {"ok"}
