"""Reads the past from a simulated controller."""

import time

from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.past.from_log import read_before
from ktui.adapters.events.past.model import EventHistory, PastQuery
from tests.adapters.events.past.controller import Controller
from tests.adapters.kraft.followers import Following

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
