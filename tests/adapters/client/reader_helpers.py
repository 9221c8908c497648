"""Builds readers over a fake cluster."""

from ktui.adapters.client.reader import PartitionReader
from tests.support.clusters.simulated.presets import TwoBrokerCluster


def reader_of(cluster: TwoBrokerCluster, *, read_committed: bool = True) -> PartitionReader:
    return PartitionReader(cluster.client, cluster.topic("t"), read_committed=read_committed)
