"""The producers tab of a topic's page."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.cluster.model import BrokerState, ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.tui.text.sanitise import safe
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.topics.page import producer_rows
from ktui.tui.views.topics.page.tabs.tab import TopicTab
from ktui.widgets.tables.rows import EMPTY_MODEL, TupleModel
from ktui.widgets.text.cells import Line
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.polling.topic_producers import TopicProducers, fetch_topic_producers

PERIOD_S: Final = 10.0
RESPONSE_TIMEOUT_S: Final = 5.0


class ProducersTab(TopicTab):
    """The tab that lists the topic's idempotent producers and their open transactions."""

    NAME = "producers"
    COLUMNS = producer_rows.COLUMNS

    def begin(self, topic_name: str) -> None:
        """Switch to another topic and discard the loaded producers."""
        super().begin(topic_name)
        self._topic: Topic | None = None
        self._reader: PeriodicReader[TopicProducers] = PeriodicReader(
            self.state, self.context.view, self.context.changed, self._fetch_producers, period_s=PERIOD_S
        )

    def draw(self, topic: Topic | None) -> None:
        """Refresh the producers if they are due, and show those that match the filter."""
        self._topic = topic
        if topic is None:
            self.table.empty_text = self.missing_topic_message()
            self.table.show(EMPTY_MODEL)
            return
        self._reader.refresh_if_due()
        self.table.empty_text = self._empty_text()
        result = self._reader.value
        producers = () if result is None else result.producers
        rows = producer_rows.rows(
            producers,
            self.state.times,
            self.state.now(),
            self.name_filter.matches,
            self.context.view.available_width,
        )
        self.table.show(TupleModel(rows))

    async def _fetch_producers(self, cluster: LiveCluster) -> TopicProducers:
        """Fetch the producers of the displayed topic and their transactions."""
        topic = self._topic
        if topic is None:
            return TopicProducers()
        brokers = [
            broker.id for broker in self.state.newest.brokers if broker.state is not BrokerState.MISSING
        ]
        return await fetch_topic_producers(cluster.pool, topic, brokers, timeout_s=RESPONSE_TIMEOUT_S)

    def _empty_text(self) -> str:
        """Return the message that explains why the table has no rows."""
        if self.state.player is not None:
            return "Producers are not recorded."
        if self._reader.value is None:
            return (
                "Querying the partition leaders…"
                if self._reader.error is None
                else safe(str(self._reader.error))
            )
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        return "No recent idempotent producers. Brokers do not track other producers."

    def faults(self) -> Sequence[ReadFailure]:
        """Return the failures to read the producers, including partial ones."""
        result = self._reader.value
        return (
            *self._reader.faults("producers", self.topic_name),
            *(() if result is None else result.faults),
        )

    def note(self) -> Line:
        """Return a reminder that only idempotent producers are listed."""
        return self.legend("idempotent producers only")
