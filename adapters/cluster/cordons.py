"""Decides whether a broker is cordoned (`cordoned.log.dirs`, Kafka 4.3), so that it accepts no new replicas."""

from collections.abc import Sequence

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, LogDirUsage


def is_cordoned(directories: Sequence[LogDirUsage]) -> bool:
    """Return whether cordons leave a broker no log directory for a new replica."""
    has_cordon = any(directory.is_cordoned for directory in directories)
    return has_cordon and all(each.is_cordoned or each.error is not None for each in directories)


def is_broker_cordoned(snapshot: ClusterSnapshot, broker_id: int) -> bool | None:
    """Return whether a broker is cordoned, or None if it is not up or has not reported its log directories."""
    broker = snapshot.broker(broker_id)
    directories = snapshot.sizes.directories.get(broker_id)
    return is_cordoned(directories) if directories and broker and broker.state is BrokerState.UP else None
