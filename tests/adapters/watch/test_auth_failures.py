"""A new process does not retry rejected credentials. The brokers are stubs that count attempts."""

import asyncio
import os
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from math import inf
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError
from ktui.adapters.client.tunnels import login_gate
from ktui.adapters.common.errors import AllAddressesFailedError, ConnectError, ConnectStep, FailureKind
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.watch import supervisor
from ktui.adapters.watch.alerts.model import Alert
from ktui.adapters.watch.auth_failures import (
    AuthFailureStore,
    ConnectAuthTracker,
    failed_before_authentication,
)
from ktui.adapters.watch.day import HealthState, read_health_history
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.adapters.watch.watcher import ClusterWatcher, WatchConfig
from tests.adapters.client.connections.authenticating_cluster import Cluster
from tests.adapters.client.connections.sasl_stubs import PLAIN
from tests.adapters.client.connections.stub import running
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.watch_process import Webhook

WRONG = Secret("alice s3cret")


@pytest.fixture
def memory(tmp_path: Path) -> WatchStateStore:
    made = WatchStateStore("prod", tmp_path)
    os.close(made.claim())
    return made


@pytest.mark.slow
def test_limit_of_three_authentication_attempts_is_shared_across_processes(memory: WatchStateStore) -> None:
    waits = []
    for now in (0, 100, 1_000):
        AuthFailureStore(memory).record_failure(WRONG, "no", 30, now)
        refusals = AuthFailureStore(memory).failures_for(WRONG)
        waits.append(refusals and refusals.wait_s(now))
    assert waits == [30, 600, inf]
    assert AuthFailureStore(memory).failures_for(Secret("alice other")) is None
    assert "s3cret" not in (memory.directory / "login.json").read_text()
    AuthFailureStore(memory).record_success()
    assert AuthFailureStore(memory).failures_for(WRONG) is None


@pytest.mark.slow
def test_login_counts_toward_the_retry_limit_if_the_watcher_is_killed_before_the_response(
    memory: WatchStateStore,
) -> None:
    AuthFailureStore(memory).record_failure(WRONG, "no", 30, 0)
    for has_response in (False, True):
        login = AuthFailureStore(memory)
        login.record_attempt(WRONG, 100)
        if has_response:
            login.record_failure(WRONG, "no", 30, 100)
        refusals = AuthFailureStore(memory).failures_for(WRONG)
        assert (refusals.count, refusals.wait_s(100)) == ((3, inf) if has_response else (2, 600))


@pytest.mark.slow
def test_login_does_not_count_toward_the_retry_limit_if_no_broker_was_reached(
    memory: WatchStateStore,
) -> None:
    login = AuthFailureStore(memory)
    login.record_failure(WRONG, "no", 30, 0)
    login.record_attempt(WRONG, 100)
    login.undo_attempt()
    refusals = AuthFailureStore(memory).failures_for(WRONG)
    assert (refusals.count, refusals.wait_s(100)) == (1, 0)


@pytest.mark.parametrize("step", [ConnectStep.TLS, ConnectStep.PROTOCOL, ConnectStep.SASL])
def test_login_counts_toward_the_retry_limit_if_any_broker_may_have_received_the_credentials(
    step: ConnectStep,
) -> None:
    failures = [
        ConnectError("a:1", ConnectStep.CONNECT, "refused", FailureKind.REFUSED),
        ConnectError("b:1", step, "no answer", FailureKind.OTHER),
    ]
    assert failed_before_authentication(AllAddressesFailedError(failures)) is (step is ConnectStep.TLS)


@pytest.mark.slow
def test_restarted_watcher_does_not_resend_credentials_that_a_connect_worker_rejected(
    memory: WatchStateStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "*")
    with Webhook() as worker:
        address = parse_web_address(f"http://me:wrong@{worker.address}", "-")
        assert address.login is not None
        for worker.status in (401, 200):
            monkeypatch.setattr(login_gate, "_gates", {})
            kept = ConnectAuthTracker(memory, address, address.login, 0.0)
            with pytest.raises(HttpError, match="401"):
                HttpClient(address, PROCESS_PATIENCE_S, None, None).request("/", b"{}")
            kept.sync(0.0)
        assert worker.posted == []


async def until(fact: Callable[[], object]) -> None:
    async with asyncio.timeout(PROCESS_PATIENCE_S):
        while not fact():  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(0.01)


@asynccontextmanager
async def watching(target: ConnectionConfig, alerts: list[Alert]) -> AsyncIterator[ClusterWatcher]:
    """Run a watcher without its periodic tick."""
    watcher = ClusterWatcher(
        WatchConfig("prod", lambda: target, (), lambda _: {}, lambda _: None, alerts.append)
    )
    task = asyncio.create_task(watcher.supervisor.run())
    try:
        yield watcher
    finally:
        task.cancel()
        await asyncio.wait([task])
        os.close(watcher.lock)


@pytest.mark.slow
async def test_restarted_watcher_does_not_retry_rejected_credentials_or_resend_the_alert(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(supervisor, "RELOAD_INTERVAL_S", 0.05)
    monkeypatch.setattr("ktui.adapters.watch.auth_failures.LOGIN_BACKOFFS_S", (3_600.0, 3_600.0))
    monkeypatch.setattr("ktui.adapters.watch.auth_failures.login_delay_s", lambda rejections: 3_600.0)
    cluster = Cluster("right", brokers=3)
    file = tmp_path / "client.properties"
    alerts = list[Alert]()
    await asyncio.to_thread(file.write_text, PLAIN)
    async with running(*cluster.nodes):
        target = ConnectionConfig(tuple(node.address for node in cluster.nodes), command_config=str(file))
        for start in range(4):
            async with watching(target, alerts) as watcher:
                await until(lambda: watcher.supervisor.is_waiting and watcher.supervisor.access_error)
                for seconds in (0, 10):
                    watcher.tick(time.time() + 20 * start + seconds)
        assert len(cluster.refused) == 1
        assert [(alert.key, alert.severity) for alert in alerts] == [("watcher-blind", "red")]
        assert "ktui will retry authentication later" in alerts[0].annotations["description"]
        assert [one.state for one in read_health_history("prod").periods] == [HealthState.BLIND]
        async with watching(target, alerts) as watcher:
            watcher.supervisor.retry_now()
            await until(lambda: len(cluster.refused) == 2 and watcher.supervisor.is_waiting)
            await asyncio.to_thread(file.write_text, PLAIN.replace("s3cret", "another"))
            await until(lambda: len(cluster.refused) == 3)


@pytest.mark.slow
@pytest.mark.parametrize(
    "incomplete", ["security.protocol=SSL", "security.protocol=SASL_PL"], ids=["wrong protocol", "invalid"]
)
async def test_watcher_that_never_connected_reloads_a_corrected_properties_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, incomplete: str
) -> None:
    monkeypatch.setattr(supervisor, "RELOAD_INTERVAL_S", 0.05)
    cluster = Cluster("right", brokers=1)
    file = tmp_path / "client.properties"
    await asyncio.to_thread(file.write_text, incomplete)
    async with running(*cluster.nodes):
        target = ConnectionConfig((cluster.nodes[0].address,), command_config=str(file), timeout_s=1)
        async with watching(target, []) as watcher:
            await watcher.supervisor.has_tried.wait()
            await asyncio.to_thread(file.write_text, PLAIN)
            await until(lambda: cluster.refused)
    assert len(cluster.refused) == 1
