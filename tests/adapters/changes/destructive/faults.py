"""What can happen before or during a change. Unless a fault names a topic, it affects partition 0 of `orders`."""

from collections.abc import Iterable
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.adapters.changes.destructive.scenario import BACKUPS, GROUP, Fault, append
from tests.support.clusters.simulated.calls import ROUTES
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import NOW_MS, SimulatedPartition

LATE: Final = 999
"""The record that another producer writes."""


def together(*faults: Fault) -> Fault:
    return lambda cluster: [fault(cluster) for fault in faults]


def produce(topic: str = "orders", partition: int = 0) -> Fault:
    return lambda cluster: append(cluster.topics[topic][partition], [LATE])


def produce_unreplicated(cluster: SimulatedCluster) -> None:
    cluster.topics["orders"][0].unreplicated.append(b"%d" % LATE)


def begin_transaction(cluster: SimulatedCluster) -> None:
    cluster.topics["orders"][0].begin_transaction(value=b"%d" % LATE)


def end_transaction(*, commit: bool) -> Fault:
    return lambda cluster: cluster.topics["orders"][0].end_transaction(commit=commit)


def create(topic: str, *partitions: Iterable[int]) -> Fault:
    """Create a topic with these records, replacing any topic of that name."""
    return lambda cluster: list(map(append, cluster.create(topic, len(partitions)), partitions, strict=False))


def add_partition(cluster: SimulatedCluster) -> None:
    cluster.topics["orders"].append(log := SimulatedPartition())
    append(log, [LATE])


def expire_before(offset: int) -> Fault:
    return lambda cluster: setattr(cluster.topics["orders"][0], "log_start", offset)


def compact_middle_batch(cluster: SimulatedCluster) -> None:
    cluster.configs["orders"]["cleanup.policy"] = "compact"
    del cluster.topics["orders"][0].batches[1]


def lose_middle_batch(cluster: SimulatedCluster) -> None:
    del cluster.topics["orders"][0].batches[1]


def withhold_last_batch(cluster: SimulatedCluster) -> None:
    """Keep the records, but never return them."""
    batches = cluster.topics["orders"][0].batches
    batches[-1] = batches[-1]._replace(data=b"")


def run_another_server(cluster: SimulatedCluster) -> None:
    """Offer a mix of requests that no Kafka release has, without the sizes of logs."""
    cluster.versions = {api: offered for api, offered in cluster.versions.items() if api in ROUTES}
    cluster.disable(ApiKey.DESCRIBE_LOG_DIRS)


def elect_unclean(cluster: SimulatedCluster) -> None:
    """Elect a replica that has only the first batch, and write three newer records to it."""
    cluster.move_leaders()
    log = cluster.topics["orders"][0]
    del log.batches[1:]
    log.append([(b"key", b"%d" % LATE)] * 3, timestamp=NOW_MS + 1_000)


def rewrite_to_same_end(cluster: SimulatedCluster) -> None:
    elect_unclean(cluster)
    log = cluster.topics["orders"][0]
    append(log, [LATE] * 3)
    data = log.batches[-1].data
    log.batches[-1] = log.batches[-1]._replace(data=data[:12] + log.leader_epoch.to_bytes(4) + data[16:])


def move_leaders(cluster: SimulatedCluster) -> None:
    cluster.move_leaders()


def take_offline(cluster: SimulatedCluster) -> None:
    cluster.topics["orders"][0].leader = -1


def disconnect(broker: int) -> Fault:
    return lambda cluster: cluster.unreachable.add(broker)


def freeze(broker: int) -> Fault:
    return lambda cluster: cluster.freeze(broker)


def cut_off(*brokers: int) -> Fault:
    return lambda cluster: cluster.cut_off(*brokers)


def kill(broker: int) -> Fault:
    return together(disconnect(broker), lambda cluster: cluster.fence(broker))


def hang(*brokers: int) -> Fault:
    return lambda cluster: cluster.hung.update(brokers)


def deny_reads(topic: str) -> Fault:
    return lambda cluster: cluster.denied.add(topic)


def lose_request(api: ApiKey) -> Fault:
    return lambda cluster: cluster.drop_next(api)


def lose_response(api: ApiKey) -> Fault:
    return lambda cluster: cluster.drop_next_response(api)


def flip_bit(*, batch: int, byte: int, mask: int = 1, topic: str = "orders") -> Fault:
    def flip(cluster: SimulatedCluster) -> None:
        batches = cluster.topics[topic][0].batches
        data = bytearray(batches[batch].data)
        data[byte] ^= mask
        batches[batch] = batches[batch]._replace(data=bytes(data))

    return flip


def damage_backup(cluster: SimulatedCluster) -> None:
    """Write to the unfinished file, far enough that the rest of the backup does not overwrite all of it."""
    (path,) = BACKUPS.iterdir()
    path.write_bytes(b"damage" * 1_000)


def commit(offset: int) -> Fault:
    return lambda cluster: cluster.groups[GROUP].update({("orders", 0): offset})


def join_group(cluster: SimulatedCluster) -> None:
    cluster.join(GROUP)


def restart_coordinator(cluster: SimulatedCluster) -> None:
    """Leave `__consumer_offsets` with a leader whose coordinator has not taken over."""
    cluster.create("__consumer_offsets")
    cluster.owners = {}


def coordinate_on(broker: int) -> Fault:
    return lambda cluster: vars(cluster).update(coordinator=broker, owners=None)


def throttle_deletion(cluster: SimulatedCluster) -> None:
    cluster.reject_next(ApiKey.DELETE_TOPICS, ErrorCode.THROTTLING_QUOTA_EXCEEDED)


def move_controller(cluster: SimulatedCluster) -> None:
    cluster.reject_next(ApiKey.DELETE_TOPICS, ErrorCode.NOT_CONTROLLER)
