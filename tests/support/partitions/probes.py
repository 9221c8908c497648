"""Requests to one specific node, without ktui's code. A client library would choose the node by itself."""

import json
import re
import socket
from collections.abc import Iterable, Mapping
from contextlib import closing
from datetime import timedelta
from typing import Any, Final, NamedTuple

from aiokafka.record.default_records import DefaultRecordBatchBuilder
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from kio.schema.describe_quorum import v1 as describe_quorum
from kio.schema.elect_leaders import v2 as elect_leaders
from kio.schema.metadata import v9 as metadata
from kio.schema.produce import v9 as produce

from tests.support.clusters.simulated_brokers import ControllerSocket

TIMEOUT_S: Final = 5.0
WRITE_TIMEOUT: Final = timedelta(seconds=2)
FOLLOWING_WITHIN_MS: Final = 2_500
ACKNOWLEDGED: Final = "acknowledged"

Partition = tuple[str, int]


class Leadership(NamedTuple):
    """The state of a partition. The leader is -1 if there is none."""

    epoch: int
    leader: int
    isr: frozenset[int]


class View(NamedTuple):
    """The cluster according to one broker, or to ZooKeeper."""

    brokers: frozenset[int]
    partitions: Mapping[Partition, Leadership]

    def __str__(self) -> str:
        rows = (
            f"{topic}-{index} {state.leader}@{state.epoch}{sorted(state.isr)}"
            for (topic, index), state in sorted(self.partitions.items())
        )
        return f"brokers {sorted(self.brokers)}; {', '.join(rows)}"


def _exchange(port: int, request: Any, response: Any) -> Any:
    try:
        with closing(ControllerSocket(port, timeout_s=TIMEOUT_S)) as connection:
            return connection.exchange(request, response)
    except OSError:
        return None


def broker_view(port: int) -> View | None:
    """Return a broker's metadata, or None if it does not respond."""
    request = metadata.MetadataRequest(
        topics=None, include_cluster_authorized_operations=False, include_topic_authorized_operations=False
    )
    if (response := _exchange(port, request, metadata.MetadataResponse)) is None:
        return None
    return View(
        frozenset(broker.node_id for broker in response.brokers),
        {
            (topic.name, row.partition_index): Leadership(
                row.leader_epoch, row.leader_id, frozenset(row.isr_nodes)
            )
            for topic in response.topics
            for row in topic.partitions
        },
    )


def write(port: int, partition: Partition, values: Iterable[str]) -> str:
    """Send one batch with `acks=all`, and return `ACKNOWLEDGED` or the name of the error."""
    batch = DefaultRecordBatchBuilder(
        2, 0, 0, producer_id=-1, producer_epoch=-1, base_sequence=-1, batch_size=2**20
    )
    for offset, value in enumerate(values):
        batch.append(offset, None, None, value.encode(), [])
    data = produce.request.PartitionProduceData(index=partition[1], records=bytes(batch.build()))
    topic = produce.request.TopicProduceData(name=partition[0], partition_data=(data,))
    request = produce.ProduceRequest(acks=-1, timeout=WRITE_TIMEOUT, topic_data=(topic,))
    if (response := _exchange(port, request, produce.ProduceResponse)) is None:
        return "no response"
    error = response.responses[0].partition_responses[0].error_code
    return error.name if error else ACKNOWLEDGED


def elect_preferred_leaders(controller_port: int, partitions: Iterable[Partition]) -> None:
    topics = tuple(
        elect_leaders.request.TopicPartitions(topic=topic, partitions=(index,)) for topic, index in partitions
    )
    for topic in topics:
        request = elect_leaders.ElectLeadersRequest(election_type=0, topic_partitions=(topic,))
        _exchange(controller_port, request, elect_leaders.ElectLeadersResponse)


def quorum_followers(port: int) -> frozenset[int]:
    """Return the IDs of a quorum leader and the nodes that keep up with it, or nothing if the node does not lead."""
    partition = describe_quorum.request.PartitionData(partition_index=0)
    topic = describe_quorum.request.TopicData(topic_name="__cluster_metadata", partitions=(partition,))
    request = describe_quorum.DescribeQuorumRequest(topics=(topic,))
    response = _exchange(port, request, describe_quorum.DescribeQuorumResponse)
    if response is None or response.error_code or (quorum := response.topics[0].partitions[0]).error_code:
        return frozenset()
    times = {
        each.replica_id: each.last_caught_up_timestamp for each in (*quorum.observers, *quorum.current_voters)
    }
    return frozenset(node for node, at in times.items() if times[quorum.leader_id] - at < FOLLOWING_WITHIN_MS)


def zookeeper_role(port: int) -> str | None:
    """Return `leader`, `follower` or `standalone`, or None if the server is not serving."""
    try:
        with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as link, link.makefile() as response:
            link.sendall(b"srvr")
            found = re.search(r"Mode: (\w+)", response.read())
    except OSError:
        return None
    return found and found[1]


def zookeeper_view(port: int, partitions: Iterable[Partition]) -> tuple[int, View] | None:
    """Return the controller's ID and the state in ZooKeeper, or None without a controller or a response."""
    client = KazooClient(f"127.0.0.1:{port}", timeout=TIMEOUT_S)

    def read(path: str) -> Any:
        return json.loads(client.get_async(path).get(timeout=TIMEOUT_S)[0])

    def leadership(topic: str, index: int) -> Leadership:
        state = read(f"/brokers/topics/{topic}/partitions/{index}/state")
        return Leadership(state["leader_epoch"], state["leader"], frozenset(state["isr"]))

    try:
        client.start(TIMEOUT_S)
        brokers = frozenset(map(int, client.get_children_async("/brokers/ids").get(timeout=TIMEOUT_S)))
        topics = client.get_children_async("/brokers/topics").get(timeout=TIMEOUT_S)
        return read("/controller")["brokerid"], View(
            brokers, {each: leadership(*each) for each in partitions if each[0] in topics}
        )
    except KazooException, KazooTimeoutError:
        return None
    finally:
        client.stop()
        client.close()
