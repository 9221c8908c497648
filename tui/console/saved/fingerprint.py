"""Tells a cluster from an earlier one with the same ID. Compose files often fix the ID of a development cluster."""

from itertools import islice
from typing import Final, NamedTuple, Self

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC

_MAX_TOPICS: Final = 50
_MAX_READ_LAG: Final = 20
"""The number of metadata records by which another console's reading can be newer than this one's."""


class Fingerprint(NamedTuple):
    """The facts that do not survive the recreation of a cluster. Each is empty if it is unknown."""

    topic_ids: tuple[str, ...] = ()
    """A sample of the topic IDs."""
    directory_ids: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    metadata_offset: int = 0

    @classmethod
    def of(cls, snapshot: ClusterSnapshot) -> Self:
        quorum = snapshot.quorum
        topics = (snapshot.topics.get(OFFSETS_TOPIC), *islice(snapshot.topics, _MAX_TOPICS))
        replicas = (*quorum.voters, *quorum.observers) if quorum else ()
        return cls(
            tuple(topic.id.hex() for topic in topics if topic is not None and topic.id),
            tuple(replica.directory_id for replica in replicas if replica.directory_id),
            tuple(f"{broker.host}:{broker.port}" for broker in snapshot.brokers if broker.host),
            max(quorum.high_watermark, 0) if quorum else 0,
        )

    def may_belong_to(self, snapshot: ClusterSnapshot) -> bool:
        """Return False if the cluster shares no random ID with this earlier one, and something sets them apart."""
        now = self.of(snapshot)
        topic_ids = set(self.topic_ids)
        if not set(self.directory_ids).isdisjoint(now.directory_ids):
            return True
        if topic_ids:
            return any(topic.id and topic.id.hex() in topic_ids for topic in snapshot.topics)
        has_new_disks = bool(self.directory_ids and now.directory_ids)
        has_moved = bool(self.addresses and now.addresses) and set(self.addresses).isdisjoint(now.addresses)
        has_shorter_log = 0 < now.metadata_offset < self.metadata_offset - _MAX_READ_LAG
        return not (has_new_disks or has_moved or has_shorter_log)


NO_FINGERPRINT: Final = Fingerprint()
