"""One broker's view of the cluster, and the result of comparing several views."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from ktui.adapters.client.doubt import Doubt
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.metadata.decoder import NamedMetadata
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.formats import name_brokers
from ktui.adapters.common.suggestions import STATUS
from ktui.frozen import frozen

NO_SUCH_TOPIC: Final = frozenset(
    {ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.INVALID_TOPIC_EXCEPTION}
)


@dataclass(frozen=True, eq=False)
class BrokerView:
    """A Metadata response, and the broker that sent it."""

    metadata: NamedMetadata
    address: Address | None
    broker: int | None
    """The broker ID, or None if the address is an alias, a load balancer or a port forward."""

    @cached_property
    def brokers(self) -> Mapping[int, Address]:
        """The live brokers. There are none while a ZooKeeper-mode broker waits for its first metadata."""
        return {broker.id: Address(broker.host, broker.port) for broker in self.metadata.header.brokers}

    @cached_property
    def topics(self) -> Mapping[str, TopicState]:
        errors = self.metadata.topic_errors
        return {topic.name: topic for topic in self.metadata.topics if not errors.get(topic.name)}

    def replicas(self, names: Iterable[str]) -> set[int]:
        """Return the brokers that hold replicas of these topics, whether or not they are live."""
        tables = (self.topics[name].table for name in names if name in self.topics)
        return {broker for table in tables for row in partitions(table) for broker in row.replicas}

    def lacks(self, name: str) -> bool:
        """Return whether the broker says that a topic does not exist, as opposed to refusing to describe it."""
        code = self.metadata.topic_errors.get(name)
        return code in NO_SUCH_TOPIC if code else name not in self.topics


@frozen
class Confirmation:
    """The best supported view, and what the other brokers made of it."""

    view: BrokerView
    doubts: Mapping[str | None, Doubt]
    """The doubts by topic. The one under None applies to everything."""
    stale: tuple[BrokerView, ...] = ()
    """The views that stayed behind."""
    is_corrected: bool = False
    """Whether `view` contradicts the first response, so that whatever relied on that must be read again."""
    failed: frozenset[Address] = frozenset()
    """The brokers whose last request failed."""

    def doubt(self, topic: str | None = None) -> Doubt | None:
        """Return the gravest doubt about a topic or about the list of brokers, or None if it is confirmed."""
        doubts = [self.doubts[key] for key in (topic, None) if key in self.doubts]
        return max(doubts, key=lambda doubt: doubt.is_dispute, default=None)

    @property
    def stale_note(self) -> str | None:
        """A sentence that names the stale brokers, or None if there are none.

        A broker that shuts down misses the last updates. Its view is ignored too, but is no fault to report.
        """
        serving = [view for view in self.stale if view.address not in self.failed]
        if not serving:
            return None
        return f"Ignored stale metadata from {name_senders(serving)}. Run `{STATUS}` for details."


def name_senders(views: Iterable[BrokerView]) -> str:
    """Name the brokers that sent these views."""
    ids = sorted({view.broker for view in views if view.broker is not None})
    return name_brokers(ids) if ids else "the bootstrap server"
