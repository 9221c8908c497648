"""Reads the past from a simulated controller."""

from __future__ import annotations

import time

from ktui.adapters.past.from_log import read_before
from ktui.adapters.past.model import EventHistory, PastQuery
from ktui.adapters.timeline.entries import TimelineEntry
from tests.adapters.metadata_log.followers import Following
from tests.adapters.past.controller import Controller

HOUR = 3600


async def connected(controller: Controller) -> Following:
    controller.catch_up()
    following = Following(controller.quorum)
    await following.load()
    return following


async def read(following: Following) -> EventHistory:
    return await read_before(following.follower, PastQuery(time.time()))


def entries(past: EventHistory) -> list[TimelineEntry]:
    return [group.entry(index) for group in past.groups for index in range(group.size)]
