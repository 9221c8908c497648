"""Fills a fake topic with keyed records."""

from __future__ import annotations

from collections.abc import Callable

from aiokafka.partitioner import murmur2

from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_dead_letters import InMemoryDeadLetters

KEYS = [b"k%d" % number for number in range(30)]


def java(key: bytes) -> int:
    return int(murmur2(key)) & 0x7FFFFFFF


def fill(
    admin: FakeAdmin,
    place: Callable[[bytes], int],
    policy: str = "compact",
    keys: int = 30,
    topic: str = "users",
) -> None:
    logs = InMemoryDeadLetters(admin)
    logs.make(topic, 6)
    for key in KEYS[:keys]:
        logs.put((topic, place(key) % 6), key, b"v")
    configs = [{"name": "cleanup.policy", "value": policy}]
    result = {"resource_type": 2, "resource_name": topic, "configs": configs}
    admin.link.set_handler(ApiKey.DESCRIBE_CONFIGS, lambda _: {"results": [result]})
