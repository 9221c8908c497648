"""Fills a simulated topic with keyed records."""

from collections.abc import Callable

from aiokafka.partitioner import murmur2

from tests.support.clusters.simulated.cluster import SimulatedCluster

KEYS = [b"k%d" % number for number in range(30)]


def java(key: bytes) -> int:
    return int(murmur2(key)) & 0x7FFFFFFF


def fill(
    cluster: SimulatedCluster,
    place: Callable[[bytes], int],
    policy: str = "compact",
    keys: int = 30,
    topic: str = "users",
) -> None:
    cluster.put(topic, ((1,),) * 6)
    for key in KEYS[:keys]:
        cluster.append((topic, place(key) % 6), key, b"v")
    cluster.configs[topic]["cleanup.policy"] = policy
