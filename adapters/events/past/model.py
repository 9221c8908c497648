"""The past of a cluster, and the request for it."""

import threading
from dataclasses import field
from enum import StrEnum
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.events.event_group import EventGroup
from ktui.frozen import frozen

DEFAULT_SPAN_S: Final = 3_600.0


class PastSource(StrEnum):
    """The sources of the past, best first. The values appear in the output of `ktui events --since --json`."""

    METADATA_LOG = "metadata-log"
    RECORDING = "recording"
    ZOOKEEPER = "zookeeper"
    LEADER_EPOCHS = "leader-epochs"

    @property
    def is_continuous(self) -> bool:
        """Whether the source would have seen an outage at any time of its period."""
        return self in (PastSource.METADATA_LOG, PastSource.RECORDING)


class SourceUnavailableError(AdapterError):
    """Raised if a source has nothing to say about the period. The message gives the reason."""


@frozen
class EventHistory:
    """What one source shows of the period before `ends_at`. Without a source, the whole period is unknown."""

    source: PastSource | None
    begins_at: float
    ends_at: float
    groups: tuple[EventGroup, ...] = ()
    """The event groups, oldest first."""
    unknown: tuple[str, ...] = ()
    """What the source cannot show, even within its period."""
    notes: tuple[str, ...] = ()
    """Why the period is shorter than requested, why a better source was not used, and whether clocks differ."""
    sampled: int | None = None
    """The number of partitions whose leader epochs were compared."""


@frozen
class PastQuery:
    """A request for the `span_s` seconds before `until`, which is when the live timeline begins."""

    until: float
    span_s: float = DEFAULT_SPAN_S
    cpu_s: float = 2.0
    """The CPU time that playing a recording may take."""
    screen: ScreenPriority = field(default_factory=ScreenPriority)
    cancelled: threading.Event = field(default_factory=threading.Event)

    @property
    def since(self) -> float:
        return self.until - self.span_s

    def yield_to_ui(self) -> None:
        """Pause a worker thread while the UI is busy. Raises SourceUnavailableError once the query is cancelled."""
        if self.cancelled.is_set():
            raise SourceUnavailableError("cancelled")
        self.screen.wait()
