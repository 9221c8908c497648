"""Keeps long-running tasks alive. A task that fails is reported as a read failure and restarted."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.cluster.events import SourceName, SourceState, Stamp
from ktui.adapters.cluster.source import ClusterSource, EventSink
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.errors import AdapterError, FailureKind

log = logging.getLogger(__name__)

RESTART_DELAY_S: Final = 1.0
MAX_RESTART_DELAY_S: Final = 15.0


async def supervise(source: ClusterSource, sink: EventSink, *, pause_s: float = RESTART_DELAY_S) -> None:
    """Run a source until cancelled, reporting each failure to the sink and restarting it with exponential backoff."""

    def report(reason: str | None, kind: FailureKind | None) -> None:
        stamp = Stamp(source.name, time.time())
        sink([SourceState(stamp, "source", str(source.name), reason, blocks=True, kind=kind)])

    await _keep_running(lambda: source.run(sink), f"source {source.name}", report, pause_s)


async def supervise_watch(
    name: str, run: Callable[[], Awaitable[None]], sink: EventSink, *, pause_s: float = RESTART_DELAY_S
) -> None:
    """Run a group or connector watcher until cancelled, reporting each failure and restarting it with backoff.

    Its failures are not blocking, because broker and partition data remain valid.
    """

    def report(reason: str | None, kind: FailureKind | None) -> None:
        sink([SourceState(Stamp(SourceName.POLL, time.time()), name, "cluster", reason, kind=kind)])

    await _keep_running(run, name, report, pause_s)


async def _keep_running(
    run: Callable[[], Awaitable[None]],
    name: str,
    report: Callable[[str | None, FailureKind | None], None],
    pause_s: float,
) -> None:
    """Run a coroutine function forever, restarting it with jittered exponential backoff.

    `report` receives the reason and kind after each failure, and None before each restart. All requests count as
    automatic.
    """
    backoff = Backoff(pause_s, MAX_RESTART_DELAY_S, jitter=0.2)
    restarts = 0
    while True:
        started = time.monotonic()
        kind = None
        try:
            with automatic():
                await run()
            reason = "stopped unexpectedly"
        except AdapterError as error:
            reason = str(error)
            kind = error.kind
            log.warning("%s: %s", name, reason)
        except Exception as error:
            log.exception("%s failed", name)
            reason = f"unexpected {type(error).__name__}; see the log"
        if time.monotonic() - started > MAX_RESTART_DELAY_S:
            restarts = 0
        report(reason, kind)
        await asyncio.sleep(backoff.delay_s(restarts))
        restarts += 1
        report(None, None)
