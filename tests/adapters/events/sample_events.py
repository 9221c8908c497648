"""Builds timeline events."""

from dataclasses import replace

from ktui.adapters.cluster.events import (
    TopicState,
)
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import topic


def one(leader: int, isr: tuple[int, ...], epoch: int, version: int) -> TopicState:
    row = replace(partition(0, leader, isr=isr, epoch=epoch), version=version)
    return topic("a", row)
