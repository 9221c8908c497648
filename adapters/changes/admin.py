"""The values that `BrokerAdmin` returns."""

from collections.abc import Mapping

from ktui.adapters.cluster.model import Mode
from ktui.frozen import frozen


@frozen
class ClusterInfo:
    """The ID, mode and active brokers of the cluster that is currently responding."""

    cluster_id: str | None
    mode: Mode
    brokers: Mapping[int, str]
    """The `host:port` of each active broker, by broker ID."""
    receiver: str
    """A description of the node that receives changes, such as "broker 1 (host:9092), the controller"."""
    release: str | None = None
    """The Kafka version of the broker that responded, or None if it is unknown."""


@frozen
class TopicDefaults:
    """The broker configs that apply to creating and deleting topics. A field is None if it could not be read."""

    partitions: int | None = None
    replication_factor: int | None = None
    min_isr: int | None = None
    is_auto_create_on: bool | None = None
    is_deletion_on: bool | None = None
    """The brokers' `delete.topic.enable`. It is only a hint, because in KRaft mode the controllers' config decides."""
    retention_ms: int | None = None
    """The retention time, which is -1 if it is unlimited."""
