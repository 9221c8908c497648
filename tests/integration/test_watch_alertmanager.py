"""Alerts reach a pager through a real Alertmanager that has the route of docs/guide/monitoring.md."""

import re
import textwrap
import time
from pathlib import Path

import pytest

from ktui.adapters.common.secret import Secret
from ktui.adapters.problems.model import Severity
from ktui.adapters.watch.alerts import sender
from ktui.adapters.watch.alerts.model import Observation
from ktui.adapters.watch.alerts.receivers import WebReceiver
from ktui.adapters.watch.alerts.sender import AlertSender
from ktui.adapters.watch.alerts.tracker import AlertTracker
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.prometheus import alertmanager_with
from tests.support.programs.watch_process import ROOT, Webhook, free_port

pytestmark = [pytest.mark.integration, pytest.mark.extended]


@pytest.fixture(autouse=True)
def _without_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "*")


def documented_config(pager: Webhook) -> str:
    found = re.search(
        r"^ +route:\n(?: +.+\n)+", (ROOT / "docs/guide/monitoring.md").read_text(), re.MULTILINE
    )
    assert found is not None
    return textwrap.dedent(found[0]).replace("127.0.0.1:8080", pager.address)


class Outage:
    def __init__(self, url: str) -> None:
        self._book = AlertTracker("prod")
        self._courier = AlertSender(WebReceiver(Secret(url), "--alert"), self._book, lambda: None, print)

    async def deliver(self, *missing: str) -> None:
        """Deliver what follows from only these brokers having been missing for over a minute."""
        seen = [Observation(key, key, "broker-missing", Severity.RED, 60, {}) for key in missing]
        for ago_s in (70, 0):
            self._book.update(seen, lambda *_: True, time.time() - ago_s)
        self._book.prune_delivered([self._courier.receiver.id], time.time())
        await self._courier.deliver()


def wait_for(pager: Webhook, status: str, key: str) -> None:
    wait_until(lambda: (status, key) in pager.alerts, SERVER_PATIENCE_S, f"the pager gets {status} {key}")


async def test_alertmanager_sends_a_separate_notification_for_each_missing_broker(tmp_path: Path) -> None:
    with Webhook() as pager, alertmanager_with(documented_config(pager), tmp_path) as url:
        outage = Outage(url)
        await outage.deliver("broker-missing:3")
        wait_for(pager, "firing", "broker-missing:3")
        await outage.deliver("broker-missing:3", "broker-missing:2")
        wait_for(pager, "firing", "broker-missing:2")
    assert [(one.path, len(one.document["alerts"])) for one in pager.posted] == [("/pager", 1)] * 2


async def test_resolved_notification_reaches_the_pager_even_if_alertmanager_restarts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sender, "REPEAT_S", 0.0)
    with Webhook() as pager:
        config = documented_config(pager)
        port = free_port()
        with alertmanager_with(config, tmp_path, port) as url:
            outage = Outage(url)
            await outage.deliver("broker-missing:3")
            wait_for(pager, "firing", "broker-missing:3")
            pager.status = 503  # the resolution cannot be passed on before the restart
            await outage.deliver()
        pager.status = 200
        with alertmanager_with(config, tmp_path, port):
            await outage.deliver()
            wait_for(pager, "resolved", "broker-missing:3")
    assert pager.alerts == [("firing", "broker-missing:3"), ("resolved", "broker-missing:3")]
