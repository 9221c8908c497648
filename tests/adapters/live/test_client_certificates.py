"""A proxy that terminates TLS for a dead broker looks like a broker that rejects the client certificate."""

import asyncio
from itertools import cycle
from typing import Any

import pytest

from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.polling import liveness
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.times import TimeFormatter
from tests.adapters.live.proxied_cluster import Proxied, idle

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Proxied:
    """Return a cluster in which each closed connection counts as closed after a mutual TLS handshake."""
    monkeypatch.setattr(liveness, "may_be_rejected_certificate", lambda *_: True)
    return Proxied(monkeypatch)


@pytest.mark.parametrize(("has_witness", "expected"), [(True, "not-responding"), (False, "unreachable")])
def test_dead_brokers_are_not_up_and_writes_are_not_said_to_work(
    cluster: Proxied, has_witness: bool, expected: str
) -> None:
    async def scenario() -> None:
        cluster.lose_quorum()
        await asyncio.sleep(6)
        cluster.closing.update([] if has_witness else [1])  # Its open connections still work.
        cluster.kill(2, "closes")
        cluster.kill(3, "closes")
        await asyncio.sleep(4)
        del cluster.states[:-1]
        await asyncio.sleep(6)
        for state in cluster.states:
            assert {cluster.shown(broker, state) for broker in (2, 3)} == {expected}
        summary = summarize_outage(state.snapshot, TimeFormatter(), state.problems.problems)
        assert summary.working[-1].startswith("0 of 4" if has_witness else "unknown")
        cluster.revive(2)
        await cluster.until(2, is_up=True)

    cluster.watch(scenario)


def test_certificate_that_every_broker_rejects_without_an_alert_blames_none(cluster: Proxied) -> None:
    async def scenario() -> None:
        cluster.closing.update(cluster.ids)
        cluster.disconnect(2)
        await idle()
        assert [*map(cluster.shown, cluster.ids)] == ["up", "unreachable", "up"]

    cluster.watch(scenario)
    assert not cluster.problems


def test_broker_whose_alert_is_sometimes_lost_is_not_blamed(
    cluster: Proxied, monkeypatch: pytest.MonkeyPatch
) -> None:
    ping = liveness.ping
    kinds = cycle([FailureKind.CLIENT_CERTIFICATE, *[FailureKind.OTHER] * 5])

    async def reject(link: Any) -> float:
        if link.address.port == 2:
            raise ConnectError(str(link.address), ConnectStep.TLS, "rejected", next(kinds))
        return await ping(link)

    async def scenario() -> None:
        monkeypatch.setattr(liveness, "ping", reject)
        cluster.kill(2, "closes")
        await asyncio.sleep(30)

    cluster.watch(scenario)
    assert {cluster.shown(2, state) for state in cluster.states} == {"up", "unreachable"}
    assert not cluster.problems
