"""A cluster of 200,000 partitions, 1,000 groups and 500 connectors, before and after one of 30 brokers dies."""

from __future__ import annotations

import random
import struct
from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterIdentified,
    ControllerChanged,
    LogDirsObserved,
    SettingsChanged,
    SourceName,
    Stamp,
)
from ktui.adapters.cluster.model import Broker, BrokerState, Controller, Mode
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot, ConnectorTask
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupType, LagStatus
from ktui.adapters.groups.snapshot import GroupsSnapshot
from tests.adapters.groups.problem_builders import detail, part

TOPICS: Final = 10_000
PARTITIONS: Final = 20
GROUPS: Final = 1_000
CONNECTORS: Final = 500
TASKS: Final = 4
BROKERS: Final = range(30)
DEAD: Final = 5
_SETS: Final = 3_000
_EPOCH: Final = 7


def metadata(dead: int | None = None) -> RawMetadata:
    """Return the metadata of all topics, with the dead broker's partitions led by other brokers."""
    choose = random.Random(1)
    sets = [tuple(choose.sample(BROKERS, 3)) for _ in range(_SETS)]
    body = [bytes(4), b"\x01", b"\x08cluster", struct.pack(">i", 1), uvarint_bytes(TOPICS + 1)]
    for number in range(TOPICS):
        name = topic_name(number).encode()
        body += (b"\0\0", uvarint_bytes(len(name) + 1), name, struct.pack(">qq", 0, number + 1), b"\0")
        body.append(uvarint_bytes(PARTITIONS + 1))
        body += (_partition(index, choose.choice(sets), dead) for index in range(PARTITIONS))
        body += (struct.pack(">i", -(2**31)), b"\0")
    return RawMetadata(12, b"".join((*body, b"\0")))


def topic_name(number: int) -> str:
    return f"topic-{number:06}"


def _partition(index: int, replicas: tuple[int, ...], dead: int | None) -> bytes:
    isr, gone = [each for each in replicas if each != dead], [each for each in replicas if each == dead]
    epoch = _EPOCH + (isr[0] != replicas[0])
    arrays = (bytes([len(each) + 1]) + struct.pack(f">{len(each)}i", *each) for each in (replicas, isr, gone))
    return struct.pack(">hiii", 0, index, isr[0], epoch) + b"".join(arrays) + b"\0"


def stamp(at: float) -> Stamp:
    return Stamp(SourceName.POLL, at)


def brokers(at: float, dead: int | None = None) -> BrokersChanged:
    up = [Broker(each, f"kafka-{each}", 9092, None, BrokerState.UP) for each in BROKERS if each != dead]
    return BrokersChanged(stamp(at), up)


def beginning(
    at: float,
) -> Iterator[ClusterIdentified | BrokersChanged | ControllerChanged | SettingsChanged]:
    """Yield the initial events, except those of topics."""
    yield ClusterIdentified(stamp(at), "id", Mode.KRAFT)
    yield brokers(at)
    yield ControllerChanged(stamp(at), Controller(101, 1, "quorum"))
    rule = TopicSettings(2, 604_800_000, -1, "delete")
    yield SettingsChanged(stamp(at), {topic_name(number): rule for number in range(TOPICS)})


def log_dirs(at: float, broker: int) -> LogDirsObserved:
    return LogDirsObserved(stamp(at), broker, (), {})


def groups(*, are_stuck: bool) -> GroupsSnapshot:
    return groups_of({f"group-{number:04}": group(number, is_stuck=are_stuck) for number in range(GROUPS)})


def groups_of(details: Mapping[str, GroupDetail]) -> GroupsSnapshot:
    listed = {name: GroupListing(name, 1, GroupType.CLASSIC, "consumer", "Stable") for name in details}
    return GroupsSnapshot(is_listed=True, listed=tuple(listed.values()), by_name=listed, details=details)


def group(number: int, *, is_stuck: bool) -> GroupDetail:
    """Build a group with ten partitions. One group in ten is always stuck."""
    if is_stuck or not number % 10:
        return detail(f"group-{number:04}", *(part(index) for index in range(10)))
    well = (part(index, LagStatus.OK, lag=0, standing=None, behind_s=0.0) for index in range(10))
    return detail(f"group-{number:04}", *well)


def connectors(*, have_failed: bool) -> ConnectorsSnapshot:
    state, trace = (
        ("FAILED", "java.net.ConnectException: refused\n\tat a.b.C") if have_failed else ("RUNNING", None)
    )
    return ConnectorsSnapshot(
        tuple(
            Connector(
                f"connector-{number:03}", "sink", "RUNNING", "w:8083",
                tuple(ConnectorTask(task, state, "w:8083", trace, 500.0) for task in range(TASKS)),
                group=f"group-{number:04}",
            )
            for number in range(CONNECTORS)
        )
    )  # fmt: skip
