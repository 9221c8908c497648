"""Decides which operations this cluster also allows through an ACL on another resource.

Kafka accepts either permission, so a Deny on one resource does not override an Allow on the other.

- Create on Cluster creates any topic, in every release.
- Delete on Cluster deletes any topic on a KRaft controller (`ControllerApis`), but not on a ZooKeeper broker.
- Write on any topic replaces IdempotentWrite on Cluster since Kafka 2.8 (KIP-679).
"""

from typing import Final

from ktui.adapters.acls.releases import are_at_least
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.frozen import frozen


@frozen
class IndirectGrants:
    """The grants that depend on the cluster's mode or release. Each is None if that is unknown."""

    topic_deletion: bool | None = None
    idempotent_write: bool | None = None


UNKNOWN_GRANTS: Final = IndirectGrants()


def indirect_grants(snapshot: ClusterSnapshot) -> IndirectGrants:
    """Return the indirect grants that the cluster honours."""
    if snapshot.is_compatible_server:
        return UNKNOWN_GRANTS
    if snapshot.mode is Mode.KRAFT:
        return IndirectGrants(topic_deletion=True, idempotent_write=True)
    releases = (broker.version for broker in snapshot.brokers if broker.state is BrokerState.UP)
    return IndirectGrants(
        # During a migration, it depends on whether the KRaft controller has taken over yet.
        topic_deletion=False if snapshot.mode is Mode.ZOOKEEPER else None,
        idempotent_write=are_at_least((2, 8), releases),
    )
