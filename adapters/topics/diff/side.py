"""One of the two clusters of a comparison, and the reads that its snapshot does not cover."""

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.client.requests.topic_settings import fetch_config_values
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError, ProtocolError, RequestError
from ktui.frozen import frozen

type Configs = Mapping[str, ConfigValue]
_TOPICS_PER_REQUEST: Final = 500


@frozen
class Side:
    """A connected cluster whose topics are loaded. `name` is what the user calls it."""

    name: str
    pool: LinkPool
    snapshot: ClusterSnapshot
    timeout_s: float

    @property
    def client(self) -> KafkaClient:
        return KafkaClient(self.pool, timeout_s=self.timeout_s)

    @property
    def topics(self) -> TopicMap:
        return self.snapshot.topics

    def is_same_cluster(self, other: Side) -> bool:
        """Return whether both names lead to one cluster. Its ID is not enough, because templates often fix it."""
        cluster_id = self.snapshot.cluster_id
        if cluster_id is None or cluster_id != other.snapshot.cluster_id:
            return False
        left, right = (
            {(broker.host, broker.port) for broker in side.snapshot.brokers if broker.host}
            for side in (self, other)
        )
        return not left.isdisjoint(right)

    async def configs(self, names: Sequence[str]) -> dict[str, Configs | AdapterError]:
        """Return all effective configs of each topic, or the reason why they are unknown."""
        found: dict[str, Configs | AdapterError] = {}
        missing: AdapterError = ProtocolError("DescribeConfigs: the response does not include the topic")
        try:
            for start in range(0, len(names), _TOPICS_PER_REQUEST):
                send = partial(fetch_config_values, names=names[start : start + _TOPICS_PER_REQUEST])
                found |= await self.client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, send, is_large=True)
        except AdapterError as error:
            missing = error
        return {name: found.get(name, missing) for name in names}

    async def doubts_about_absence(self, names: Iterable[str]) -> dict[str, str]:
        """Return a reason for each of these unlisted topics that may exist anyway.

        Brokers omit the topics that the principal may not describe, and say so only if a request names them.
        """
        names = list(names)
        try:
            described = await self.client.describe_topics(names)
        except AdapterError as error:
            return dict.fromkeys(names, str(error))
        return {
            name: str(result) if isinstance(result, RequestError) else "it was created during the check"
            for name, result in described.items()
            if not (isinstance(result, RequestError) and result.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        }
