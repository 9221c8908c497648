"""Clusters that the tests of several packages start from."""

from typing import Final

from tests.support.clusters.simulated.cluster import SimulatedCluster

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
