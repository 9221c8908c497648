"""Polls the topic details that are needed only while a topic's page is open."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from textual.widget import Widget

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.periodic_reader import PeriodicReader
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.polling.topic_details import TopicDetails, fetch_topic_details

PERIOD_S: Final = 5.0
REQUEST_TIMEOUT_S: Final = 4.0


class DetailsReader:
    """A poller for the offsets and configs of the displayed topic.

    Each topic gets its own `PeriodicReader`, so that a late response is never attributed to the next topic.
    """

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._create_reader = partial(PeriodicReader, state, owner, changed, period_s=PERIOD_S)
        self._reader: PeriodicReader[TopicDetails] | None = None
        self._topic: Topic

    def reset(self) -> None:
        """Discard the loaded details, because a different topic is being shown."""
        self._reader = None

    @property
    def details(self) -> TopicDetails | None:
        return None if self._reader is None else self._reader.value

    @property
    def error(self) -> AdapterError | None:
        return None if self._reader is None else self._reader.error

    @property
    def faults(self) -> Sequence[ReadFailure]:
        """Return the failures for the parts of the details that could not be read."""
        return () if self.details is None else self.details.faults

    def age_s(self) -> float | None:
        """Return the age of the details in seconds, or None if none have been loaded."""
        return None if self._reader is None else self._reader.age_s()

    def keep_fresh(self, topic: Topic) -> None:
        """Request the details of `topic` if they are missing or due for a refresh."""
        if self._reader is None or self._topic.id != topic.id:
            self._reader = self._create_reader(self._fetch_details)
        self._topic = topic
        self._reader.refresh_if_due()

    async def _fetch_details(self, cluster: LiveCluster) -> TopicDetails:
        return await fetch_topic_details(cluster.pool, self._topic, timeout_s=REQUEST_TIMEOUT_S)
