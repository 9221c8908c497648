"""`ktui broker list` and `ktui broker describe` on a server with a broker that refuses connections."""

import json
import socket
from collections.abc import Iterator
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Quorum, QuorumReplica
from ktui.tui.cli.brokers import listing
from ktui.tui.cli.brokers.listing import describe_brokers, list_brokers
from ktui.tui.cli.status.command import _run_status
from tests.support.clusters import foreign

pytestmark = pytest.mark.slow


@pytest.fixture
def target(monkeypatch: pytest.MonkeyPatch) -> Iterator[ConnectionConfig]:
    disk = {"error_code": 0, "log_dir": "/data", "total_bytes": 100, "usable_bytes": 25}
    monkeypatch.setitem(foreign._ANSWERS, ApiKey.DESCRIBE_LOG_DIRS, lambda *_: {"results": [disk]})
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with foreign.Foreign(elsewhere={2: closed.getsockname()[1]}) as server:
            yield ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=60)


async def test_list_has_the_fields_of_status_and_no_size_for_a_broker_that_does_not_respond(
    target: ConnectionConfig, capsys: pytest.CaptureFixture[str]
) -> None:
    await _run_status(target, as_json=True, limit=None, watch_s=None)
    status = json.loads(capsys.readouterr().out)["brokers"]
    assert await list_brokers(target, as_json=True, as_csv=False) == 0
    listed = json.loads(capsys.readouterr().out)["brokers"]
    assert [{name: broker[name] for name in status[0]} for broker in listed] == status
    assert (listed[1]["health"] != "up", listed[1]["size_bytes"], listed[1]["disk_free_bytes"]) == (
        True,
        None,
        None,
    )
    await list_brokers(target, as_json=False, as_csv=False)
    assert [" 75% " in line for line in capsys.readouterr().out.splitlines()[1:3]] == [True, False]


async def test_describe_prints_the_known_brokers_and_fails_for_an_unknown_one(
    target: ConnectionConfig, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await describe_brokers(target, [1, 9], as_json=False) == 1
    output = capsys.readouterr()
    assert "75% used" in output.out
    assert "Broker 9 " in output.err


@pytest.mark.parametrize(("broker", "responds"), [(1, True), (2, False)])
async def test_describe_suggests_reading_configs_only_from_a_broker_that_responds(
    broker: int, responds: bool, target: ConnectionConfig, capsys: pytest.CaptureFixture[str]
) -> None:
    await describe_brokers(target, [broker], as_json=False)
    output = capsys.readouterr().out
    assert ("partition list" in output, "config get" in output) == (True, responds)


async def test_describe_points_to_the_quorum_for_a_node_that_is_only_a_controller(
    target: ConnectionConfig, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot, problems = await listing._read_brokers(target)
    quorum = Quorum(101, 1, 0, (QuorumReplica(101, 0, 0, 0),), ())
    monkeypatch.setattr(
        listing, "_read_brokers", AsyncMock(return_value=(replace(snapshot, quorum=quorum), problems))
    )
    assert await describe_brokers(target, [101, 9], as_json=False) == 1
    errors = capsys.readouterr().err.splitlines()[-2:]
    assert [("quorum describe" in line, "broker list" in line) for line in errors] == [
        (True, False),
        (False, True),
    ]
