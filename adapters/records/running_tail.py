"""The interface through which the UI controls a running tail.

The console starts a tail on the feed's thread by submitting `start_tail(cluster, spec, on_view)` with
`feed.submit`. The resulting future holds a `RunningTail`, which the console may use from its own thread.

`start_tail` (in `ktui.adapters.records.reading.start`) returns immediately and reports failures as a snapshot
in the ended state. `on_view` is called on the feed's thread, at most twenty times per second.
"""

from collections.abc import Callable
from concurrent.futures import Future
from typing import Protocol

from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec

type OnView = Callable[[TailSnapshot], None]


class RunningTail(Protocol):
    """A thread-safe handle to a running tail.

    All methods return immediately. Their effects appear in later snapshots.
    """

    @property
    def view(self) -> TailSnapshot:
        """Return the latest snapshot of the tail."""

    def want(self, spec: TailSpec) -> None:
        """Apply a new spec to the tail. Reading that the change does not affect continues from its current position.

        A new filter is also applied to the retained records. Newly included partitions (after changing the key
        or selecting all partitions) are read from the tail's start position. A spec that restarts the tail
        clears the window, and works even after the tail has ended.
        """

    def around(
        self, partition: int, offset: int, *, before: int, after: int, topic: str = ""
    ) -> Future[tuple[Record, ...]]:
        """Fetch the record at an offset and its neighbours in the partition, untruncated and ignoring the filter.

        Returns up to `before` earlier and `after` later records, so `before=0, after=0` fetches just the one
        record. `topic` selects the topic in a multi-topic search. The future fails with AdapterError if the
        fetch fails. The tail itself is unaffected.
        """

    def stop(self) -> None:
        """Stop the tail and close its connections. Calling this more than once is safe."""
