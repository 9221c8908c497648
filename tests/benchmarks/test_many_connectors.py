"""The time and requests that it takes to show 500 connectors with 2,000 tasks."""

from __future__ import annotations

import asyncio
import time
from typing import Final

import pytest

from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors.poller import ConnectorPoller
from ktui.adapters.connectors.worker import ConnectWorker
from tests.adapters.connectors.stub_worker import StubWorker
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report
from tests.tui.builders import small
from tests.tui.harness import console

pytestmark = pytest.mark.bench

CONNECTORS: Final = 500
TASKS: Final = 4
WITHIN_S: Final = 1.0


@pytest.mark.parametrize("state", ["RUNNING", "FAILED"])
async def test_first_page_of_500_connectors_is_shown_within_a_second(state: str, report: Report) -> None:
    with StubWorker() as stub:
        for number in range(CONNECTORS):
            stub.put(f"c{number:03}", *[state] * TASKS)
        async with console(small(), size=(120, 40), first_screen="connectors") as ui:
            stub.goes_on.clear()
            worker = ConnectWorker(parse_web_address(stub.url, ""), timeout_s=10)
            watch = ConnectorPoller(worker, lambda view: ui.feed.publish(connectors=view))
            running = asyncio.create_task(watch.run())
            while not stub.received:  # noqa: ASYNC110 - the stub has no event to wait for
                await asyncio.sleep(0.001)
            answered_at = time.monotonic()
            stub.goes_on.set()
            await ui.until(lambda: "c000" in ui.text and "500 of 500" in ui.text)
            took_s = time.monotonic() - answered_at
            running.cancel()
        assert len(stub.received) == (1 if state == "RUNNING" else 2), (
            "one question for all, and one for their class"
        )
    report(
        f"{CONNECTORS} connectors, {CONNECTORS * TASKS:,} tasks, all {state.lower()}: first page",
        f"{took_s:.2f} s",
        f"< {WITHIN_S:.0f} s",
    )
    assert_below(took_s, WITHIN_S)
