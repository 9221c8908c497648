"""Simulated brokers behind a proxy."""

import asyncio
import json
import socket
from collections import Counter
from typing import Any

import pytest

from ktui.adapters.client.connections import resolve
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.cluster.problems.node_states import broker_health
from ktui.adapters.common.addresses import Address
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.cli.doctor.command import _check_brokers
from ktui.tui.cli.status.command import _run_status
from tests.adapters.live.failing_brokers import Cluster

CONTROLLER_PORT = 9


class Proxied(Cluster):
    """Brokers whose addresses can close connections, lose their names, or lead to another broker."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        self.closing: set[int] = set()
        self.nameless: set[int] = set()
        self.routes: dict[int, int] = {}
        self.dials: Counter[int] = Counter()
        self.dial_errors[CONTROLLER_PORT] = ConnectionRefusedError()
        look_up = resolve._getaddrinfo

        async def resolve_unless_nameless(_: object, address: Address) -> Any:
            if address.port in self.nameless:
                raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
            return look_up(address, socket.AI_NUMERICHOST)

        monkeypatch.setattr(resolve.Resolver, "resolve", resolve_unless_nameless)

    def kill(self, broker: int, symptom: str) -> None:
        if symptom == "tunnel":
            self.dial_errors[broker] = TunnelError("cannot reach the pod")
        else:
            (self.closing if symptom == "closes" else self.nameless).add(broker)
        self.disconnect(broker)

    def revive(self, broker: int) -> None:
        self.dial_errors.pop(broker, None)
        self.closing.discard(broker)
        self.nameless.discard(broker)

    def lose_quorum(self) -> None:
        self.held.update((broker, ApiKey.DESCRIBE_QUORUM) for broker in self.ids)

    def swap(self, one: int, other: int) -> None:
        self.routes = {one: other, other: one}

    def shown(self, broker: int, state: ClusterState | None = None) -> str:
        snapshot = (state or self.states[-1]).snapshot
        return str(broker_health(snapshot, snapshot.broker(broker)).condition)

    @property
    def problems(self) -> set[str]:
        """The keys of all warnings and critical problems so far."""
        return {each.key for state in self.states for each in state.problems.counted_problems}

    def status(self, capfd: pytest.CaptureFixture[str], *, as_json: bool = True) -> tuple[int, Any]:
        work = _run_status(self.target, as_json=as_json, limit=None, watch_s=None)
        code = self.run(work, self._monkeypatch)[0]
        output = capfd.readouterr().out
        return code, json.loads(output) if as_json else output

    def doctor(self) -> tuple[int, list[str]]:
        lines: list[str] = []
        code, _ = self.run(
            _check_brokers(self.target, lines.append, retry_zookeeper=False), self._monkeypatch
        )
        return code, lines

    async def _serve(self, sock: socket.socket, broker: int, connection: int) -> None:
        self.dials[broker] += 1
        if broker in self.closing:
            return sock.close()
        return await super()._serve(sock, self.routes.get(broker, broker), connection)


async def idle() -> None:
    await asyncio.sleep(12)
