"""The evidence that a topic which a tail was reading has been deleted.

That a broker does not know the topic proves nothing. In ZooKeeper mode, a broker that has just started responds to
requests before the controller has sent it any topics, which can take minutes after a restart of the whole cluster.
"""

from typing import Final

from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.addresses import Address

_MAX_BLIND_S: Final = 15.0
"""The longest pause between two responses in which a restart cannot go unnoticed, as it can while ktui is suspended."""
_CONFIRM_AFTER_S: Final = 10.0
"""How long a broker that knows other topics must lack this one, because a controller may send them in parts."""


class DeletionEvidence:
    """A tracker of what the brokers have said about a topic. Either of two observations proves a deletion.

    - The broker that described the topic no longer knows it, and no connection was lost in between.
    - After an outage, all brokers with replicas are back, and a broker that knows other topics keeps lacking this one.
    """

    def __init__(self) -> None:
        self.replicas: frozenset[int] = frozenset()
        """The brokers that held the topic's replicas when it was last described."""
        self.was_gone = False
        """Whether both the leaders and the broker that described the topic have lacked it, without an outage."""
        self._witness: Address | None = None
        self._responded_at = 0.0
        self._is_uninterrupted = False
        self._loaded_since: float | None = None
        self._next_check_at = 0.0

    @property
    def is_witnessed(self) -> bool:
        """Return whether the broker that last described the topic has been responding ever since."""
        return self._is_uninterrupted

    def found(self, topic: TopicDescription, broker: Address | None, now: float) -> None:
        """Record that a broker has described the topic."""
        self.replicas = frozenset(replica for partition in topic.partitions for replica in partition.replicas)
        self._witness = broker
        self._responded_at = now
        self._is_uninterrupted = True
        self._loaded_since = None
        self.was_gone = False

    def missing(self, broker: Address | None, now: float) -> None:
        """Record that a broker does not know the topic."""
        if broker != self._witness or now - self._responded_at > _MAX_BLIND_S:
            self.interrupted()
        self._witness = broker
        self._responded_at = now

    def interrupted(self) -> None:
        """Record that a connection was lost, so that brokers may have restarted."""
        self._is_uninterrupted = False
        self._loaded_since = None
        self.was_gone = False

    def is_check_due(self, now: float) -> bool:
        """Return whether to list all topics again, which is expensive on a large cluster."""
        return now >= self._next_check_at

    def confirms(self, now: float, *, knows_other_topics: bool) -> bool:
        """Record the result of listing all topics without finding this one, and return whether it was deleted."""
        self._next_check_at = now + _CONFIRM_AFTER_S
        if not knows_other_topics:
            self._loaded_since = None
        elif self._loaded_since is None:
            self._loaded_since = now
        return self._loaded_since is not None and now - self._loaded_since >= _CONFIRM_AFTER_S
