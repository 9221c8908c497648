"""Polling connectors from an unreliable worker."""

import asyncio
from collections.abc import Sequence

import pytest

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.connectors import poller
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot
from ktui.adapters.connectors.worker import ConnectWorker

FOUND = (Connector("a", "sink", "RUNNING", "w"),)


class ScriptedWorker(ConnectWorker):
    """Returns the given responses in order, and then hangs."""

    def __init__(self, *results: tuple[Connector, ...] | Exception) -> None:
        super().__init__(WebAddress("http://connect:8083"), timeout_s=1)
        self._results = list(results)
        self.is_over = asyncio.Event()

    async def connectors(self) -> tuple[Connector, ...]:
        if not self._results:
            self.is_over.set()
            await asyncio.Event().wait()
        result = self._results.pop(0)
        if isinstance(result, Exception):
            raise result
        return result


async def views_of(worker: ScriptedWorker) -> Sequence[ConnectorsSnapshot]:
    views: list[ConnectorsSnapshot] = []
    watching = asyncio.create_task(poller.ConnectorPoller(worker, views.append).run())
    await asyncio.wait_for(worker.is_over.wait(), 10)
    watching.cancel()
    return views


async def test_connector_poller_keeps_the_last_known_connectors_after_an_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(poller, "POLL_INTERVAL_S", 0)
    gone = NoResponseError("gone")
    views = await views_of(ScriptedWorker(FOUND, FOUND, gone, gone, ValueError("odd"), FOUND))
    assert [(view.connectors, view.reason) for view in views] == [
        (None, None),
        (FOUND, None),
        (FOUND, "gone"),
        (FOUND, "unexpected ValueError; see the log"),
        (FOUND, None),
    ]
    assert views[2].since == views[3].since > 0
