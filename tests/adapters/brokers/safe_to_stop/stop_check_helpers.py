"""Builds snapshots and runs safe-to-stop checks."""

from ktui.adapters.brokers.safe_to_stop.stop_check import StopCheck
from ktui.adapters.cluster.model import ClusterSnapshot
from tests.adapters.brokers.safe_to_stop.fake_brokers import FakeBrokers
from tests.adapters.client.requests.metadata.responses import topic
from tests.tui.builders import kraft
from tests.tui.builders import topic as known_topic

HEALTHY_TOPICS = (topic("orders", 2),)


def snapshot() -> ClusterSnapshot:
    return kraft([known_topic("orders", 2, id=HEALTHY_TOPICS[0].id.bytes if HEALTHY_TOPICS[0].id else None)])


def check(brokers: FakeBrokers, *nodes: int, known: ClusterSnapshot | None = None) -> StopCheck:
    held = snapshot() if known is None else known
    return StopCheck(brokers.pool, lambda: held, nodes or None, timeout_s=5)
