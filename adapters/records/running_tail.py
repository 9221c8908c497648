"""A running tail as whoever shows it sees it.

The console starts one on the feed's thread, and may use it from its own:

    future = feed.submit(lambda cluster: start_tail(cluster, spec, on_view))     # a Future of a RunningTail

`start_tail` (`ktui.adapters.records.reading.start`) returns at once; what it cannot do comes as a view that has ended.
`on_view` is called on the feed's thread, at most twenty times a second.
"""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future
from typing import Protocol

from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_view import TailSnapshot

OnView = Callable[[TailSnapshot], None]


class RunningTail(Protocol):
    """All methods may be called from any thread and return at once; the next views show their effect."""

    @property
    def view(self) -> TailSnapshot:
        """The newest one."""

    def want(self, spec: TailSpec) -> None:
        """Read so from now on; what is as before goes on where it is.

        For another filter the records that are kept are looked through. Partitions that come in (another key, all
        partitions) are read from where the tail started. Begun anew it has an empty window, and runs after an end too.
        """

    def around(
        self, partition: int, offset: int, *, before: int, after: int, topic: str = ""
    ) -> Future[tuple[Record, ...]]:
        """The record at this offset and its neighbours on the partition, whole and whatever the filter says.

        This many before and after it, fewer where the partition ends. `before=0, after=0` brings the one record.
        AdapterError as the future's exception. The tail itself is not disturbed. `topic`: which one of several.
        """

    def stop(self) -> None:
        """End it; its connections are closed. Stopping twice is fine."""
