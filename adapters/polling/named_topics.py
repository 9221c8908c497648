"""Reads the metadata of a few named topics, for commands that do not need a whole cluster's."""

from collections.abc import Collection, Iterable
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, supports
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, run_steps
from ktui.adapters.client.requests.metadata.request import RawMetadata, fetch_metadata
from ktui.adapters.cluster.events import TopicsReplaced, TopicState
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.poller import PollState
from ktui.adapters.polling.topics import OnNames, TopicsPoller

_SAFE_VERSION: Final = 4
"""The first Metadata version that can name a topic without creating it."""
_SAFE_VERSION_FOR_INTERNAL: Final = 12
"""Old brokers create a named internal topic whatever the request says. Those with this version (3.1) do not."""
_UNLISTED: Final = (ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.INVALID_TOPIC_EXCEPTION)
"""The errors of topics that a response for all topics would simply omit."""


class NamedTopicsPoller(TopicsPoller):
    """A poller for the topics in the scope. Health is then read only from the brokers that hold their replicas."""

    def __init__(self, state: PollState, on_names: OnNames) -> None:
        super().__init__(state, on_names)
        state.awaits_replicas = state.scope.has_health

    async def poll(self) -> None:
        topics = await self.load(self.state.scope.topics or ())
        if self.state.scope.has_health:
            self._set_replicas(topics)

    def on_failure(self, error: AdapterError) -> None:
        """Report a failed poll, and let the other pollers continue with all brokers."""
        super().on_failure(error)
        self.state.awaits_replicas = False
        self.state.orient()

    async def load(self, names: Iterable[str]) -> list[TopicState]:
        """Read, report and return those of the topics that exist. Raises AdapterError."""
        wanted = {name for name in names if topic_name_error(name) is None}
        topics: list[TopicState] = []
        if wanted:
            metadata = await run_steps(MetadataDecoder().decode_named(await self._fetch(wanted)))
            errors = {name: code for name, code in metadata.topic_errors.items() if name in wanted}
            self._report_topic_errors({name: code for name, code in errors.items() if code not in _UNLISTED})
            topics = [topic for topic in metadata.topics if topic.name in wanted]
        gone = sorted(wanted.intersection(self.names).difference(topic.name for topic in topics))
        self._track_changes(topics, gone)
        self.state.sink([TopicsReplaced(self.state.stamp(), topics, gone, is_complete=True)])
        return topics

    async def fetch_all_names(self) -> list[str]:
        """Download the metadata of all topics, and return their names. Raises AdapterError."""
        metadata = await run_steps(MetadataDecoder().decode_named(await self._fetch_all()))
        return sorted(topic.name for topic in metadata.topics)

    async def _fetch(self, names: Collection[str]) -> RawMetadata:
        """Request the topics by name, or all topics from a broker that might create one that is named."""
        link = self.state.any_broker(Lane.READ, timeout_s=self.state.target.timeout_s)
        has_internal = any(name.startswith("__") for name in names)
        if await supports(
            link, ApiKey.METADATA, _SAFE_VERSION_FOR_INTERNAL if has_internal else _SAFE_VERSION
        ):
            return await fetch_metadata(link, sorted(names))
        return await self._fetch_all()

    def _set_replicas(self, topics: Iterable[TopicState]) -> None:
        replicas: dict[int, dict[str, list[int]]] = {}
        for topic in topics:
            for partition in partitions(topic.table):
                for broker in partition.replicas:
                    replicas.setdefault(broker, {}).setdefault(topic.name, []).append(partition.index)
        self.state.replicas = replicas
        self.state.awaits_replicas = False
        self.state.orient()
