"""Reads the configs of all topics for a `config:` filter, and only while there is one."""

from collections.abc import Callable
from math import inf

from textual.widget import Widget

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import counted
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.topic_configs import TopicConfigs
from ktui.tui.text.sanitise import safe
from ktui.tui.views.periodic_reader import PeriodicReader
lazy from ktui.adapters.live.connect import LiveCluster


class ConfigFilterReader:
    """A reader that sends its requests once per filter, and again only on a refresh or after a change."""

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._reader: PeriodicReader[TopicConfigs] = PeriodicReader(
            state, owner, changed, self._fetch, period_s=inf, retries=False
        )

    @property
    def configs(self) -> TopicConfigs | None:
        """Return the configs, or None if they are not loaded or the last read has failed."""
        return self._reader.value if self._reader.error is None else None

    def follow(self, *, is_needed: bool) -> None:
        """Start a read if one is needed and due. Otherwise, drop the result, so that the next filter reads again."""
        if not is_needed:
            self._reader.cancel()
            self._reader.invalidate()
            self._reader.value = self._reader.error = None
        elif self._state.player is None and self._state.newest.is_loaded:
            self._reader.refresh_if_due()

    def missing_text(self) -> str:
        """Return the reason why there are no configs."""
        if self._state.player is not None:
            return "A recording has no topic configs."
        if self._reader.error is not None:
            return f"Could not read the configs: {safe(str(self._reader.error))}"
        return "Reading the configs…"

    def gap_text(self) -> str:
        """Return a note if some topics are left out because they are new or their configs cannot be read."""
        if (configs := self.configs) is None:
            return ""
        unknown = sum(topic.name not in configs.by_topic for topic in self._state.snapshot.topics)
        return f" (configs of {counted(unknown, 'topic')} unknown)" if unknown else ""

    async def _fetch(self, cluster: LiveCluster) -> TopicConfigs:
        names = [topic.name for topic in self._state.newest.topics]
        client = KafkaClient(cluster.pool, timeout_s=cluster.target.timeout_s)
        found = await client.configs_of_topics(names, None)
        known = {name: each for name, each in found.items() if not isinstance(each, RequestError)}
        if not known and isinstance(error := next(iter(found.values()), None), RequestError):
            raise error
        return TopicConfigs(known)
