"""A real broker that looks healthy in its metadata and cannot serve clients."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.producer import Producer
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.errors import RequestError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from tests.integration.single_node import SingleNode, single_node
from tests.support.clients.independent import Librdkafka
from tests.support.patience import SERVER_PATIENCE_S
from tests.tui.cli.ktui_runner import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]

KAFKA_DEFAULTS = {"offsets.topic.replication.factor": "3", "transaction.state.log.replication.factor": "3"}


@pytest.fixture(scope="module", params=[SandboxMode.KRAFT, SandboxMode.ZOOKEEPER], ids=str)
def node(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SingleNode]:
    folder = tmp_path_factory.mktemp("node")
    with single_node(request.param, folder, KAFKA_DEFAULTS, is_outer_elsewhere=True) as node:
        yield node


def test_status_fails_when_the_advertised_port_is_closed(node: SingleNode) -> None:
    done = ktui("status", "-b", f"{HOST}:{node.outer_port}", "--timeout", "30")
    assert done.returncode == 2
    assert f"advertises {node.outer}" in done.stdout.splitlines()[0]


def test_topic_list_reports_a_closed_advertised_port_once(node: SingleNode) -> None:
    Librdkafka(node.inner).create("listed")
    done = ktui("topic", "list", "-b", f"{HOST}:{node.outer_port}", "--timeout", "30")
    assert sum(node.outer in line for line in done.stderr.splitlines()) == 1, done.stderr


@pytest.mark.parametrize("command", ["status", "doctor"])
def test_address_override_suggested_by_ktui_works_around_a_wrong_advertised_port(
    node: SingleNode, command: str, tmp_path: Path
) -> None:
    bootstrap = f"{HOST}:{node.outer_port}"
    (setting,) = set(
        re.findall(r"addresses = \{.*?\}", ktui(command, "-b", bootstrap, "--timeout", "30").stdout)
    )
    config = tmp_path / "ktui" / "config.toml"
    config.parent.mkdir()
    # The node also has too few brokers for the offsets topic, which is critical.
    accepted = 'problems = { ignore = ["internal-topic-missing"] }'
    config.write_text(f'[profiles.docker]\nbootstrap_servers = "{bootstrap}"\n{setting}\n{accepted}\n')
    done = ktui("status", "-p", "docker", "--timeout", "30", XDG_CONFIG_HOME=str(tmp_path))
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("command", ["status", "doctor", "group why app"])
def test_commands_fail_with_an_explanation_if_there_are_too_few_brokers_for_the_offsets_topic(
    node: SingleNode, command: str
) -> None:
    done = ktui(*command.split(), "-b", node.inner, "--timeout", "30")
    assert done.returncode == 1
    assert "offsets.topic.replication.factor is 3, but the cluster has 1 broker" in done.stdout + done.stderr


async def test_producer_error_explains_that_there_are_too_few_brokers_for_the_transaction_log(
    node: SingleNode,
) -> None:
    target = ConnectionConfig(
        bootstrap_servers=parse_addresses(node.inner, "-b"), timeout_s=SERVER_PATIENCE_S
    )
    async with open_cluster(target) as cluster:
        await cluster.wait_until_reachable()
        producer = Producer(cluster.operator.admin.client, "ktui-test", timeout_s=SERVER_PATIENCE_S)
        with pytest.raises(RequestError, match=r"transaction\.state\.log\.replication\.factor is 3"):
            await producer.start()
