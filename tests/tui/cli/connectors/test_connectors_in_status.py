"""What a failed connector means for `ktui status`."""

import json
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.web_address import parse_web_addresses
from ktui.adapters.connectors.model import Connector
from ktui.tui.cli.status import connectors as status_connectors
from ktui.tui.cli.status.command import _run_status
from tests.adapters.client.fake_cluster import KnownBrokers
from tests.adapters.connectors.connect_group import connect_group
from tests.adapters.connectors.stub_worker import WORKER, StubWorker
from tests.support.clusters.responding_link import RespondingLink
from tests.support.patience import PATIENCE_S
from tests.tui.builders import NOW, small, without_broker_2


@pytest.fixture
def stub() -> Iterator[StubWorker]:
    with StubWorker() as worker:
        worker.put("good", "RUNNING")
        yield worker


@pytest.fixture
def members() -> RespondingLink:
    """Return the brokers' responses about the Connect workers' groups, initially empty."""
    return RespondingLink()


@pytest.fixture
def shown(monkeypatch: pytest.MonkeyPatch, members: RespondingLink) -> dict[str, ClusterSnapshot]:
    """Return a holder of the cluster snapshot, initially healthy."""
    current = {"snapshot": small()}

    async def snapshot(needs: object) -> ClusterSnapshot:
        return current["snapshot"]

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: object) -> AsyncIterator[Any]:
        pool = SimpleNamespace(
            link=lambda *_, **__: members, address_of=KnownBrokers().address_of, choice=KnownBrokers().choice
        )
        yield SimpleNamespace(
            has_checked_ensemble=False,
            snapshot=snapshot,
            connection_error=None,
            pool=pool,
        )

    monkeypatch.setattr("ktui.tui.cli.status.command.open_cluster", open_cluster)
    return current


async def status(url: str | None, *, as_json: bool = False, timeout_s: float = PATIENCE_S) -> int:
    connect = () if url is None else parse_web_addresses((url,), "")
    target = ConnectionConfig(connect=connect, timeout_s=timeout_s)
    return await _run_status(target, as_json=as_json, limit=None, watch_s=None)


async def test_failed_connector_task_is_reported_and_makes_the_status_unhealthy(
    stub: StubWorker, shown: dict[str, ClusterSnapshot], capsys: pytest.CaptureFixture[str]
) -> None:
    assert await status(stub.url) == 0
    assert "Connectors  0 of 1 failed" in capsys.readouterr().out
    stub.put("to-s3", "RUNNING", "RUNNING", "FAILED")
    assert await status(stub.url) == 1
    assert "  to-s3: task 2 failed: no bucket orders (LoginException)" in capsys.readouterr().out
    assert await status(stub.url, as_json=True) == 1
    cause = "no bucket orders (LoginException)"
    failed = {"name": "to-s3", "connect": stub.url, "state": "RUNNING", "tasks": [2], "cause": cause}
    expected = {"total": 2, "failed": [failed], "reason": None}
    assert json.loads(capsys.readouterr().out)["connectors"] == expected


async def test_connector_is_reported_as_failed_if_its_worker_has_left_the_connect_group(
    stub: StubWorker,
    shown: dict[str, ClusterSnapshot],
    members: RespondingLink,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """Kafka Connect keeps reporting the connector as running for minutes."""
    members.responses |= connect_group(WORKER)
    assert await status(stub.url) == 0
    members.responses |= connect_group(stub.url.removeprefix("http://"))
    assert await status(stub.url) == 1
    message = (
        f"  good: the connector failed: its worker {WORKER} is gone, and no other worker has taken over yet"
    )
    assert message in capsys.readouterr().out.splitlines()


@pytest.mark.slow
async def test_status_still_shows_the_brokers_if_the_connect_worker_hangs(
    stub: StubWorker, shown: dict[str, ClusterSnapshot], capsys: pytest.CaptureFixture[str]
) -> None:
    stub.goes_on.clear()
    assert await status(stub.url, timeout_s=0.5) == 2
    out = capsys.readouterr().out
    assert "Brokers" in out
    assert "Connectors  unknown: " in out
    shown["snapshot"] = without_broker_2(small())
    assert await status(stub.url, timeout_s=0.5) == 1


async def test_status_has_no_connectors_section_if_no_connect_worker_is_configured(
    shown: dict[str, ClusterSnapshot], capsys: pytest.CaptureFixture[str]
) -> None:
    assert await status(None) == 0
    assert "Connectors" not in capsys.readouterr().out


@pytest.mark.slow
async def test_status_looks_up_the_start_time_of_each_connector_failure_only_once(
    stub: StubWorker, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`--watch` polls every few seconds, and the failure may be a week old."""
    looked_up: list[list[str]] = []

    async def with_states_since(
        _: object, __: object, connectors: Sequence[Connector]
    ) -> tuple[Connector, ...]:
        looked_up.append([each.name for each in connectors])
        return tuple(replace(each, since=NOW) for each in connectors)

    monkeypatch.setattr(status_connectors, "load_state_times", with_states_since)
    cluster: Any = SimpleNamespace(
        pool=SimpleNamespace(
            link=lambda *_, **__: RespondingLink(),
            address_of=KnownBrokers().address_of,
            choice=KnownBrokers().choice,
        )
    )
    target = ConnectionConfig(connect=parse_web_addresses((stub.url,), ""), timeout_s=PATIENCE_S)
    dated = {}
    stub.put("to-s3", "FAILED")
    for others in ((), (), ("to-gcs",)):
        for name in others:
            stub.put(name, "FAILED")
        seen = await status_connectors.fetch_connector_report(target)
        seen = await status_connectors.add_cluster_details(seen, cluster, small(), dated)
        assert {each.since for each in seen.failed} == {NOW}
    assert looked_up == [["to-s3"], [], ["to-gcs"]]


async def test_status_distinguishes_connectors_with_the_same_name_by_their_worker_urls(
    stub: StubWorker, shown: dict[str, ClusterSnapshot], capsys: pytest.CaptureFixture[str]
) -> None:
    with StubWorker() as other:
        for worker in (stub, other):
            worker.put("to-s3", "FAILED")
        other.put("more", "RUNNING")
        target = ConnectionConfig(
            connect=parse_web_addresses((stub.url, other.url), ""), timeout_s=PATIENCE_S
        )
        assert await _run_status(target, as_json=False, limit=None, watch_s=None) == 1
    out = capsys.readouterr().out
    assert all(f"  to-s3 at {worker.url}: task 0 failed" in out for worker in (stub, other))
