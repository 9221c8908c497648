"""`ktui status` against stub servers: text, JSON and exit code agree."""

import json
import socket
from collections.abc import Iterator
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import WrongClusterError
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.status.command import _run_status
from tests.support.clusters.foreign import MISSING, Foreign, refusing
from tests.support.network.non_kafka_servers import black_hole

INVALID_REQUEST = 42
"""The stubs do not report the quorum, which is not a problem."""


@pytest.fixture
def closed_port() -> Iterator[int]:
    """Reserve a port that refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound.getsockname()[1]


async def status_of(server: Foreign, capsys: pytest.CaptureFixture[str]) -> tuple[int, dict[str, Any], str]:
    """Return the exit code, the JSON document and the text output."""
    target = ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=60)
    code = await _run_status(target, as_json=True, limit=None, watch_s=None)
    document = json.loads(capsys.readouterr().out)
    assert await _run_status(target, as_json=False, limit=None, watch_s=None) == code
    return code, document, capsys.readouterr().out


@pytest.mark.slow
async def test_broker_that_refuses_connections_fails_the_check_but_takes_no_partition_offline(
    closed_port: int, capsys: pytest.CaptureFixture[str]
) -> None:
    with refusing(INVALID_REQUEST, elsewhere={2: closed_port}) as server:
        code, document, text = await status_of(server, capsys)
        server.elsewhere.clear()
        healthy, _, _ = await status_of(server, capsys)
    assert [each["key"] for each in document["wrong"] if each["severity"] != "note"] == [
        "broker-not-responding:2"
    ]
    assert (document["counts"]["offline"], document["counts"]["under_replicated"]) == (0, 0)
    assert "--via" in text
    assert "2 of 3 up" in text
    assert "connection refused" in text
    assert (code, healthy) == (ExitCode.UNHEALTHY, ExitCode.DONE)


@pytest.mark.slow
@pytest.mark.parametrize(("width", "state"), [(80, "refusing"), (None, "not responding")])
async def test_broker_table_says_refusing_like_the_console_but_a_pipe_keeps_its_word(
    closed_port: int,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    width: int | None,
    state: str,
) -> None:
    monkeypatch.setattr("ktui.tui.cli.status.text.output_width", lambda: width)
    with refusing(INVALID_REQUEST, elsewhere={2: closed_port}) as server:
        _, _, text = await status_of(server, capsys)
    assert f":{closed_port}  {state} " in text


@pytest.mark.extended
async def test_status_reports_the_cluster_as_unreachable_if_all_advertised_ports_are_closed(
    closed_port: int, capsys: pytest.CaptureFixture[str]
) -> None:
    """This happens outside the cluster's network: the route is missing, not the brokers."""
    with refusing(INVALID_REQUEST, elsewhere=dict.fromkeys((1, 2, 3), closed_port)) as server:
        code, document, text = await status_of(server, capsys)
    assert {broker["state"] for broker in document["brokers"]} == {"up"}
    assert (code, document["complete"]) == (ExitCode.NO_CONNECTION, False)
    assert document["wrong"][0]["key"] == "cluster-unreachable"
    assert f"broker 1 advertises 127.0.0.1:{closed_port}" in text.splitlines()[0]


@pytest.mark.slow
async def test_status_lists_advertised_addresses_that_never_respond(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with black_hole() as hole, refusing(INVALID_REQUEST) as server:
        server.elsewhere.update(dict.fromkeys((1, 2, 3), int(hole.address.rpartition(":")[2])))
        target = ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=2)
        code = await _run_status(target, as_json=False, limit=None, watch_s=None, is_strict=True)
        assert hole.address in capsys.readouterr().out.splitlines()[0]
    assert code == ExitCode.NO_CONNECTION


@pytest.mark.slow
async def test_full_disks_are_reported_if_brokers_report_disk_usage(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with refusing(INVALID_REQUEST, keys=(ApiKey.DESCRIBE_QUORUM,), free_percent=4) as server:
        code, document, text = await status_of(server, capsys)
        server.free_percent = None
        _, unknown, _ = await status_of(server, capsys)
    red = [each["key"] for each in document["wrong"] if each["severity"] == "red"]
    assert red == [f"disk-full:{broker}:/data" for broker in (1, 2, 3)]
    assert text.startswith("3 problems, worst first")
    assert (code, document["not_looked_at"]) == (ExitCode.UNHEALTHY, ["groups", "connectors"])
    assert unknown["not_looked_at"] == ["groups", "connectors", "disks"]


@pytest.mark.slow
async def test_status_reassignment_count_is_unknown_if_the_server_cannot_list_reassignments(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with refusing(MISSING) as server:
        _, document, text = await status_of(server, capsys)
    assert (document["counts"]["moving"], document["counts"]["offline"]) == (None, 0)
    assert "reassigning ?" in text
    assert "This server does not report: reassignments" in text
    assert "Could not read" not in text


@pytest.mark.slow
async def test_status_explains_that_the_server_does_not_report_min_insync_replicas(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with refusing(MISSING, configs={}) as server:
        _, document, text = await status_of(server, capsys)
    assert (document["counts"]["under_min_isr"], document["counts"]["at_min_isr"]) == (None, None)
    assert "min.insync.replicas" in document["not_known"]
    assert "under min ISR ?  at min ISR ?" in text
    assert "This server does not report: min.insync.replicas" in text


async def test_status_check_fails_when_one_advertised_address_belongs_to_another_cluster() -> None:
    with refusing(MISSING, cluster_id="other") as other, refusing(MISSING) as server:
        server.elsewhere[2] = other.address.port
        target = ConnectionConfig(bootstrap_servers=(server.address,), timeout_s=60)
        with pytest.raises(
            WrongClusterError, match=f"{other.address}.* cluster other, not {server.cluster_id}"
        ):
            await _run_status(target, as_json=False, limit=None, watch_s=None)
