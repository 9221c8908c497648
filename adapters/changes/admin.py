"""The admin client interface that operations use, and the values it returns.

`kafka_admin` implements it for a real cluster. Tests use a fake.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.records.writing.line_report import LineReport
    from ktui.adapters.records.writing.new_records import NewRecords, ProduceResult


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


class TopicWriter(Protocol):
    """The interface for writing records to one topic.

    See `records/writing/buffered_writer.py` for its guarantees and errors.
    """

    largest_batch: int | None
    """The topic's `max.message.bytes`, or None if it is unknown."""

    @property
    def line_report(self) -> LineReport: ...

    @property
    def landed(self) -> Mapping[int, ProduceResult]: ...

    async def start(self) -> None: ...

    async def put(self, records: NewRecords, partitions: Sequence[int | None]) -> None: ...

    async def flush(self) -> None: ...

    async def close(self) -> None: ...


class AdminClient(Protocol):
    """The interface through which operations read and change a cluster. Every method may raise AdapterError."""

    @property
    def client(self) -> KafkaClient:
        """Return the client that operations use for their own requests."""

    @property
    def controller_client(self) -> KafkaClient:
        """Return the client for reading from a KRaft controller directly, by its address."""

    async def identity(self) -> ClusterInfo:
        """Fetch the cluster's current ID, mode and active brokers. The result is never cached."""

    async def authorized_operations(self, kind: SubjectKind, name: str) -> frozenset[AclOperation] | None:
        """Return the operations that the principal may perform on a resource.

        Returns None if the broker does not report them or the resource does not exist.
        """

    async def topic(self, name: str) -> TopicDescription | None:
        """Describe a topic, or return None if it does not exist. Raises AuthorizationError without Describe on it."""

    async def describe_topics(self, names: Sequence[str]) -> Mapping[str, TopicDescription]:
        """Describe several topics, omitting those that do not exist or that the principal may not describe."""

    async def describe_on_brokers(self, name: str) -> Sequence[TopicDescription | None]:
        """Return the topic as each of several brokers describes it, with None for a broker that does not know it.

        The result has at least one entry.
        """

    async def overrides(self, name: str) -> Mapping[str, str] | None:
        """Return the configs set on the topic itself, or None if the principal may not read them."""

    async def defaults(self) -> TopicDefaults:
        """Read the defaults for new topics from one broker."""

    async def bytes_on_disk(self, topic: TopicDescription) -> int | None:
        """Return the total size of the topic's leader replicas, or None if it is unknown."""

    async def create(self, spec: CreateTopic, *, validate_only: bool, timeout_s: float) -> ChangeResult:
        """Send CreateTopics to the controller. On NOT_CONTROLLER, look up the controller again and retry."""

    async def delete(
        self,
        spec: DeleteTopic,
        *,
        timeout_s: float,
        before_retry: Callable[[], Awaitable[None]] | None = None,
    ) -> ChangeResult:
        """Delete a topic by ID if the spec has one, and otherwise by name.

        Waiting for a new controller can take seconds, so `before_retry` can raise AdapterError to keep the topic.
        """

    async def writer(self, topic: TopicDescription, segment_bytes: int | None) -> TopicWriter:
        """Create a record writer for the topic. It sends nothing until it is started."""

    def confirm(self, api: ApiKey) -> None:
        """Report that a change has taken effect, which proves that its request no longer blocks the broker."""

    async def is_marked_for_deletion(self, name: str) -> bool | None:
        """Return whether the topic has a pending deletion in ZooKeeper, or None if that cannot be determined.

        In KRaft mode the result is always False.
        """
