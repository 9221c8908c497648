"""Runs a query for a screen, which receives snapshots as it does from a tail."""

import asyncio
import logging
import time
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import replace
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.runner import QueryRunner
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.start import TailedCluster, fetch_nearby_records
from ktui.adapters.records.record import Record
from ktui.adapters.records.running_tail import OnView
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec

log = logging.getLogger(__name__)

_PUBLISH_INTERVAL_S: Final = 0.25
_MAX_PUBLISH_SHARE: Final = 0.1
"""The share of the time that may go into sorting a large count."""


class LiveQuery:
    """A `RunningTail` for a spec with a query. Any change except the rate limit starts it again."""

    def __init__(self, cluster: TailedCluster, spec: TailSpec, decoder: Decoder, on_view: OnView) -> None:
        self._cluster = cluster
        self._decoder = decoder
        self._on_view = on_view
        self._loop = asyncio.get_running_loop()
        self._start(spec, revision=0)

    def want(self, spec: TailSpec) -> None:
        """Apply a new spec on the query's event loop."""
        self._call_on_loop(lambda: self._apply_spec(spec))

    def around(
        self, partition: int, offset: int, *, before: int, after: int, topic: str = ""
    ) -> Future[tuple[Record, ...]]:
        """Fetch the record at an offset, together with its neighbours in the partition."""
        context = self._runner.topic_context(topic)
        return fetch_nearby_records(self._loop, self._cluster, context, (partition, offset), (before, after))

    def stop(self) -> None:
        self._call_on_loop(self._cancel)

    def _start(self, spec: TailSpec, revision: int) -> None:
        self.view = TailSnapshot(spec, filter_revision=revision)
        self._spec = spec
        self._buffer = RecordBuffer(spec.kept_bytes, spec.longest_value)
        self._runner = QueryRunner(self._cluster, spec, self._decoder, self._buffer.take)
        self._task = asyncio.create_task(self._run(self._runner), name=f"query of {spec.topic}")

    async def _run(self, runner: QueryRunner) -> None:
        publishing = asyncio.create_task(self._publish_periodically())
        try:
            await runner.run()
        except AdapterError:
            pass  # The last snapshot has the message.
        except Exception:
            log.exception("The query of %s failed", self._spec.topic)
        finally:
            publishing.cancel()
            self._publish()

    async def _publish_periodically(self) -> None:
        while True:
            began = time.thread_time()
            self._publish()
            await asyncio.sleep(max(_PUBLISH_INTERVAL_S, (time.thread_time() - began) / _MAX_PUBLISH_SHARE))

    def _publish(self) -> None:
        view = self._runner.view
        buffer = self._buffer
        groups = self.view.groups
        if self._spec.query.count_by is not None and (groups is None or groups.total != view.counts.matched):
            groups = self._runner.counts()
        self.view = replace(
            view,
            window=buffer.window(),
            counts=replace(view.counts, shown=buffer.shown, dropped=buffer.dropped),
            filter_revision=self.view.filter_revision,
            groups=groups,
        )
        self._on_view(self.view)

    def _apply_spec(self, spec: TailSpec) -> None:
        context = self._runner.state
        if replace(spec, bytes_per_s=None) != replace(self._spec, bytes_per_s=None):
            self._cancel()
            self._start(spec, self.view.filter_revision + 1)
        elif spec.bytes_per_s != self._spec.bytes_per_s:
            context.spec = replace(context.spec, bytes_per_s=spec.bytes_per_s)
            self._spec = spec
            context.budget.set(spec.bytes_per_s)

    def _cancel(self) -> None:
        if not self._task.cancelling():  # A second cancellation would interrupt the cleanup.
            self._task.cancel()

    def _call_on_loop(self, change: Callable[[], None]) -> None:
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(change)
