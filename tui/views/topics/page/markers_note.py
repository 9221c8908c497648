"""The note on a topic's page that says that its rate includes transaction markers."""

from collections.abc import Callable
from typing import Final

from textual.widget import Widget

from ktui.adapters.cluster.topics import Topic
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.polling.transaction_markers import has_recent_markers

_PERIOD_S: Final = 900.0
"""Topics rarely start or stop using transactions, and the response lists every producer of the last day."""
_NOTE: Final = TextRun(
    "msg/s includes transaction markers: one per transaction in each partition", Tone.MUTED
)


class MarkersNote:
    """A poller that checks the displayed topic for transactions while the topic has traffic."""

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._topic: Topic | None = None
        self._reader: PeriodicReader[str | None] = PeriodicReader(
            state, owner, changed, self._check, period_s=_PERIOD_S, retries=False, is_preview=True
        )

    def refresh_if_due(self, topic: Topic) -> None:
        """Start a check if one is due. A recording has no servers to query."""
        if self._topic is not None and self._topic.name != topic.name:
            self._reader.invalidate()
        self._topic = topic
        if self._state.player is None and self._has_traffic(topic.name):
            self._reader.refresh_if_due()

    def lines(self, topic: str) -> tuple[Line, ...]:
        """Return the note, or no lines unless the rate is known to include markers."""
        return ((_NOTE,),) if self._reader.value == topic and self._has_traffic(topic) else ()

    def _has_traffic(self, topic: str) -> bool:
        return bool(self._state.rates.with_lower_bounds.per_s(topic))

    async def _check(self, cluster: LiveCluster) -> str | None:
        """Return the topic's name if it has recent markers."""
        topic = self._topic
        return topic.name if topic is not None and await has_recent_markers(cluster.pool, topic) else None
