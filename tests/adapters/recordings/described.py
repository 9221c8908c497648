"""Summarizes a replay's state in a form that does not depend on the version of ktui."""

from collections.abc import Callable, Iterable
from typing import Any


def described(player: Any, partitions: Callable[[bytes], Iterable[Any]]) -> dict[str, Any]:
    """Return the brokers, controller, partitions, events and topic rates."""
    snapshot = player.snapshot
    rates = player.rates()
    controller = snapshot.controller
    quorum = snapshot.quorum
    return {
        "brokers": [[broker.id, broker.state.value, broker.version] for broker in snapshot.brokers],
        "controller": None if controller is None else [controller.id, controller.epoch],
        "voters": None if quorum is None else [voter.id for voter in quorum.voters],
        "topics": {
            topic.name: [
                [partition.leader, list(partition.replicas), list(partition.isr)]
                for partition in partitions(topic.table)
            ]
            for topic in snapshot.topics
        },
        "health": {
            topic.name: [topic.health.worst.value, topic.health.under_replicated] for topic in snapshot.topics
        },
        "bytes": dict(snapshot.sizes.by_topic),
        "faults": [[fault.what, fault.where, fault.reason] for fault in snapshot.faults],
        "rates": {topic.name: rates.per_s(topic.name) for topic in snapshot.topics},
        "stories": [
            [event_group.broker, sorted((kind.value, count) for kind, count in event_group.counts.items())]
            for event_group in player.timeline()
        ],
    }
