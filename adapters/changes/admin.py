"""What the operator needs of a cluster, and the values it is answered with. Real: `kafka_admin`; in tests: a fake."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Protocol

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.spec import CreateTopic, DeleteTopic
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.records.writing.new_records import NewRecord, ProduceResult
from ktui.frozen import frozen


@frozen
class Identity:
    """Which cluster answers now."""

    cluster_id: str | None
    mode: Mode
    brokers: Mapping[int, str]
    """Active brokers, id to host:port."""
    receiver: str
    """Who takes a change, in words: "broker 1 (host:9092), which forwards it to the controller"."""
    release: str | None = None
    """Of the broker that answered; None: not known."""


@frozen
class Defaults:
    """What the brokers' configuration says of new topics; None: could not be read."""

    partitions: int | None = None
    replication_factor: int | None = None
    min_isr: int | None = None
    is_auto_create_on: bool | None = None
    is_deletion_on: bool | None = None
    """A hint only: in KRaft mode the controllers' configuration decides."""


class TopicWriter(Protocol):
    """Writes records to one topic; what it raises and promises: `records/writing/buffered_writer.py`."""

    largest_batch: int | None
    """max.message.bytes of the topic; None: not known."""

    @property
    def first_unwritten(self) -> int | None: ...

    @property
    def landed(self) -> Mapping[int, ProduceResult]: ...

    async def start(self) -> None: ...

    async def put(self, record: NewRecord) -> None: ...

    async def flush(self) -> None: ...

    async def close(self) -> None: ...


class AdminClient(Protocol):
    """What operations need from a cluster. Every method may raise AdapterError."""

    @property
    def client(self) -> KafkaClient:
        """The client that carries the operations' own requests."""

    async def identity(self) -> Identity:
        """Asked anew, never remembered."""

    async def rights(self, kind: SubjectKind, name: str) -> frozenset[AclOperation] | None:
        """What this principal may do with a resource; None: not told, or there is no such thing."""

    async def topic(self, name: str) -> TopicDescription | None:
        """Return None if the topic does not exist. Raises AuthorizationError without Describe on it."""

    async def topics_named(self, names: Sequence[str]) -> Mapping[str, TopicDescription]:
        """Several at once; those that are not there, or may not be seen, are missing."""

    async def views(self, name: str) -> Sequence[TopicDescription | None]:
        """What each of several brokers tells of the topic; at least one answered."""

    async def overrides(self, name: str) -> Mapping[str, str] | None:
        """Configuration set on the topic itself; None: it may not be read."""

    async def defaults(self) -> Defaults:
        """Asked of one broker."""

    async def bytes_on_disk(self, topic: TopicDescription) -> int | None:
        """Bytes of the leaders' replicas; None: not known."""

    async def create(self, spec: CreateTopic, *, validate_only: bool, timeout_s: float) -> ChangeResult:
        """Sent to who may decide it; NOT_CONTROLLER is retried after asking for the controller again."""

    async def delete(self, spec: DeleteTopic, *, timeout_s: float) -> ChangeResult:
        """By id when the spec has one, else by name."""

    async def writer(self, topic: TopicDescription) -> TopicWriter:
        """For records; nothing is sent before it is started."""

    def confirm(self, api: ApiKey) -> None:
        """Report that a change has taken effect, which proves that its request no longer blocks the broker."""

    async def is_marked_for_deletion(self, name: str) -> bool | None:
        """ZooKeeper mode: whether a deletion waits to be finished; None: cannot be seen. KRaft: always False."""
