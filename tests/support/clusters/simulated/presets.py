"""Clusters that the tests of several packages start from."""

from typing import Final

from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import SimulatedPartition

BROKERS: Final = (1, 2)


class TwoBrokerCluster(SimulatedCluster):
    """The cluster for readers of records. Broker 1 leads every new partition."""

    def __init__(self) -> None:
        super().__init__(len(BROKERS), leader=1)


def coordinating_cluster() -> SimulatedCluster:
    """Return three brokers that each lead and coordinate a third of `__consumer_offsets`."""
    cluster = SimulatedCluster()
    cluster.spread_groups()
    return cluster


def secured_cluster() -> SimulatedCluster:
    """Return three brokers whose authorizer has no ACLs yet."""
    cluster = SimulatedCluster()
    cluster.acls = []
    cluster.enforces_acls = True
    cluster.properties |= {
        "principal.builder.class": "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL",
        "security.inter.broker.protocol": "SASL_SSL",
    }
    return cluster


def partly_deleted_remote_segment(log: SimulatedPartition) -> None:
    """Fill a tiered log in which a lookup of the time 500 returns offset 4, although 2 is the right one."""
    for timestamps in ([600, 100], [700, 800], [900]):
        log.append_at(*timestamps)
        log.roll()
    log.log_start = 1
    log.local_start = 4
    log.remote_read_s = 0
