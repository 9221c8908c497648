"""Builders of the events from before a console opened."""

from dataclasses import replace

from ktui.adapters.events.past.model import EventHistory, PastSource
from tests.adapters.events.scripted_cluster import LOG, ScriptedCluster, topic, without
from tests.tui.builders import NOW

ORDERS = topic("orders")
QUIET = EventHistory(PastSource.METADATA_LOG, NOW - 3600, NOW, unknown=("old values",))


def outage(*, heals: bool = True) -> EventHistory:
    """Return a past in which broker 2 was down from ten to five minutes ago."""
    cluster = ScriptedCluster(LOG)
    cluster.now = NOW - 600
    cluster.load(ORDERS)
    cluster.apply(cluster.brokers(1, 3), cluster.topics(without(ORDERS, 2)))
    cluster.wait(300)
    if heals:
        cluster.apply(cluster.brokers(1, 2, 3), cluster.topics(ORDERS))
    cluster.wait(10)
    return replace(QUIET, groups=cluster.event_groups)
