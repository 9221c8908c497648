"""The states of a simulated cluster that the tests of changes start from."""

from typing import Any, Final
from uuid import uuid4

from ktui.adapters.acls.model import AclEntry, Quota
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AdapterError
from tests.support.clients.dead_letters import Headers, connect_headers
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.quotas import Entity
from tests.support.clusters.simulated.transactions import CoordinatorState
from tests.support.clusters.simulated.users import OLD

READ: Final = AclEntry("User:alice", "Topic", "orders", "literal", "Read", "Allow")
ALICE: Final[Entity] = (("user", "alice"),)
DLQ: Final = "orders-dlq"
DOWN: Final = 9
"""A broker that is registered, but not running."""
END: Final = 40
"""The high watermark of the partitions with transactions."""
HANGING_PRODUCER: Final = 7
LIVE_PRODUCER: Final = 8


def with_orders(cluster: SimulatedCluster) -> SimulatedCluster:
    """Add `orders` and `others`, with ten records in each partition. A record's timestamp is its offset."""
    cluster.put("orders", ((1, 2), (2, 3)))
    cluster.put("others", ((1, 2),))
    cluster.configs["orders"] = {"retention.ms": "1000"}
    cluster.fenced.add(DOWN)
    cluster.fill()
    return cluster


def with_offline_orders(cluster: SimulatedCluster) -> SimulatedCluster:
    """Take partition 0 offline. Its only in-sync replica is on a broker that is down."""
    for name in ("orders", "__transaction_state"):
        cluster.put(name, ((DOWN, 2, 1), (2, 3)), leaderless=(0,))
        cluster.edit(name, 0, isr=(DOWN,))
    cluster.fenced.add(DOWN)
    cluster.fill()
    return cluster


def with_billing(cluster: SimulatedCluster) -> SimulatedCluster:
    """Add the empty group `billing` on broker 1, with offsets 3 and 4 on the two partitions of `orders`, and an ACL."""
    cluster.groups["billing"] = {("orders", 0): 3, ("orders", 1): 4}
    cluster.coordinator = 1
    cluster.acls = [READ]
    return cluster


def with_groups(cluster: SimulatedCluster) -> SimulatedCluster:
    return with_billing(with_orders(cluster))


def with_users(cluster: SimulatedCluster) -> SimulatedCluster:
    cluster.users = {"ann": {"SCRAM-SHA-256": (8192, OLD)}}
    return cluster


def with_quotas(cluster: SimulatedCluster) -> SimulatedCluster:
    cluster.quotas = {ALICE: {"producer_byte_rate": 5e6}}
    return cluster


def with_quorum(cluster: SimulatedCluster) -> SimulatedCluster:
    """Configure the nodes for the dynamic quorum."""
    cluster.properties |= {
        "controller.quorum.bootstrap.servers": "127.0.0.1:9101,127.0.0.1:9102,127.0.0.1:9103",
        "controller.quorum.auto.join.enable": "false",
        "process.roles": "broker",
    }
    return cluster


def with_combined_nodes(cluster: SimulatedCluster) -> SimulatedCluster:
    cluster.voters = {1}
    cluster.controllers = {1}
    return cluster


def with_transactions(cluster: SimulatedCluster) -> SimulatedCluster:
    """Let producer 7 hang on orders-0 and __consumer_offsets-0. Producer 8 (`payer`) is live on orders-1."""
    cluster.brokers = {1}
    hanging, live = cluster.put("orders", ((1,), (1,)))
    (offsets,) = cluster.put("__consumer_offsets", ((1,),))
    cluster.put("__transaction_state", ((1,),))
    cluster.fill(end=END)
    hanging.open[HANGING_PRODUCER] = 12
    offsets.open[HANGING_PRODUCER] = 3
    live.open[LIVE_PRODUCER] = 30
    cluster.transactions["payer"] = CoordinatorState(LIVE_PRODUCER, "Ongoing", (("orders", 1),))
    return cluster


def with_dead_letters(cluster: SimulatedCluster, count: int = 3) -> SimulatedCluster:
    """Add an empty `orders`, which the group `billing` consumes, and this many dead-letter records from it."""
    with_groups(cluster).fill(end=0)
    cluster.cluster_id = uuid4().hex  # Records sent back on another cluster do not count.
    cluster.put("orders", ((1,), (1,)))
    cluster.put(DLQ, ((1,),))
    for number in range(count):
        add_dead_letter(cluster, number)
    return cluster


def add_dead_letter(
    cluster: SimulatedCluster, number: int, why: str = "no customer", besides: Headers = ()
) -> None:
    """Append a Kafka Connect dead-letter record that came from `orders`."""
    headers = connect_headers("orders", number % 2, number, "DataException", f"{why} {number}")
    cluster.append((DLQ, 0), b"k%d" % number, b"v%d" % number, (*besides, *headers))


def fail_topic_metadata(cluster: SimulatedCluster, error: AdapterError) -> None:
    """Fail every Metadata request that names a topic, but not those for the list of brokers."""

    def fail(request: Any) -> None:
        if request.topics:
            raise error

    cluster.intercept(ApiKey.METADATA, fail)


def listed_quotas(cluster: SimulatedCluster) -> tuple[Quota, ...]:
    return tuple(Quota(dict(entity), dict(values)) for entity, values in cluster.quotas.items())


def topic_changes(cluster: SimulatedCluster) -> list[CreateTopic | DeleteTopic]:
    """Return the creations and deletions that the cluster was asked for."""
    changes: list[CreateTopic | DeleteTopic] = []
    names = {topic_id: name for name, topic_id in cluster.topic_ids.items()}
    for api, request in cluster.changes:
        if api is ApiKey.CREATE_TOPICS:
            changes += map(_creation, request.topics)
        elif api is ApiKey.DELETE_TOPICS:
            changes += (DeleteTopic(names[one.topic_id.bytes], one.topic_id.bytes) for one in request.topics)
    return changes


def validated_creations(cluster: SimulatedCluster) -> list[CreateTopic]:
    requests = (request for api, request in cluster.requests if api is ApiKey.CREATE_TOPICS)
    return [_creation(topic) for request in requests if request.validate_only for topic in request.topics]


def _creation(topic: Any) -> CreateTopic:
    return CreateTopic(
        topic.name,
        None if topic.num_partitions < 0 else topic.num_partitions,
        None if topic.replication_factor < 0 else topic.replication_factor,
        {one.name: one.value for one in topic.configs},
        assignment=tuple(one.broker_ids for one in topic.assignments) or None,
    )
