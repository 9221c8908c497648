"""Decides which operations this cluster also allows through an ACL on another resource.

Kafka accepts either permission, so a Deny on one resource does not override an Allow on the other.

- Create on Cluster creates any topic, in every release.
- Delete on Cluster deletes any topic on a KRaft controller (`ControllerApis`), but not on a ZooKeeper broker.
- Write on any topic replaces IdempotentWrite on Cluster since Kafka 2.8 (KIP-679).
"""

from __future__ import annotations

import re
from typing import Final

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
    running = (broker for broker in snapshot.brokers if broker.state is BrokerState.UP)
    results = {_accepts_topic_write(broker.version) for broker in running}
    return IndirectGrants(
        # During a migration, it depends on whether the KRaft controller has taken over yet.
        topic_deletion=False if snapshot.mode is Mode.ZOOKEEPER else None,
        idempotent_write=results.pop() if len(results) == 1 else None,
    )


def _accepts_topic_write(release: str | None) -> bool | None:
    found = re.search(r"(\d+)\.(\d+)", release or "")
    return None if found is None else (int(found[1]), int(found[2])) >= (2, 8)
