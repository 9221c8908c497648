"""Serves the recording that `tests/tools/group_recording.py` made of real consumers, on virtual time."""

import json
import lzma
import re
import time
from array import array
from bisect import bisect_left, bisect_right
from dataclasses import replace
from functools import cache
from itertools import dropwhile
from operator import itemgetter
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.requests.offsets.wire import EARLIEST
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.history import commit_patterns
from ktui.adapters.groups.history.commit_patterns import GroupCommitPatterns
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.generations import GroupMetadataRecord, build_generations
from ktui.adapters.groups.history.model import Generation, GroupLog
from ktui.adapters.groups.model import (
    Committed,
    GroupDescription,
    GroupListing,
    GroupType,
    Member,
    PartitionOffset,
)
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.topology import Topology
from ktui.adapters.groups.unread import FirstRecord
from tests.support.broker_faults import cluster
from tests.support.pager.real_cases import CASES
from tests.support.pager.world import BROKERS, EPOCH, WatcherRun
from tests.tui.builders import partition, topic

FILE: Final = Path(__file__).with_name("real_consumers.json.xz")
WARM_UP_S: Final = 90
_OTHER_TOPIC: Final = re.compile(r"\.other|-counts-repartition")
_STATES: Final = {
    "PREPARING_REBALANCING": "PreparingRebalance",
    "COMPLETING_REBALANCING": "CompletingRebalance",
    "UNKNOWN": "Reconciling",  # librdkafka has no names for the transient states of KIP-848.
}


def _key(text: str) -> TopicPartition:
    name, index = text.split("/")
    return name, int(index)


@cache
def _load() -> dict[str, dict[Any, list[Any]]]:
    return {
        kind: {_key(key) if "/" in key else key: each for key, each in series.items()}
        for kind, series in json.loads(lzma.decompress(FILE.read_bytes())).items()
    }


def _state(recorded: str) -> str:
    """Return Kafka's name for a state. librdkafka's names are in capitals."""
    return _STATES.get(recorded, recorded.title()) if recorded.isupper() else recorded


class RecordedCluster:
    """The recorded groups, or only those in `names`. Broker 1 coordinates and leads everything."""

    def __init__(self, *names: str) -> None:
        self._series = _load()
        self.names = names or tuple(self._series["groups"])
        self._keys = {
            name: [key for key in self._series["commits"] if _OTHER_TOPIC.sub("", key[0]) == name]
            for name in self.names
        }
        self._snapshots: dict[object, ClusterSnapshot] = {}

    def _past(self, kind: str, key: object) -> list[Any]:
        series = self._series.get(kind, {}).get(key, [])
        return series[: bisect_right(series, time.monotonic(), key=itemgetter(0))]

    def _latest(self, kind: str, key: object) -> Any:
        return self._past(kind, key)[-1][1]

    def metadata(self, run: WatcherRun) -> ClusterSnapshot:
        now = time.monotonic()
        keys = tuple(key for key, series in self._series["ends"].items() if series[0][0] <= now)
        if keys not in self._snapshots:
            topics = (
                topic(
                    name,
                    [partition(i, BROKERS, BROKERS, leader=1) for i in range(last + 1)],
                    id=None,
                    settings=TopicSettings(min_isr=2),
                )
                for name, last in dict(sorted(keys)).items()
            )
            self._snapshots[keys] = cluster(*topics, states={})
        return self._snapshots[keys]

    def listing(self, broker: int) -> tuple[GroupListing, ...]:
        groups = (
            (name, *self._latest("groups", name))
            for name in self.names
            if broker == 1 and self._past("groups", name)
        )
        return tuple(
            GroupListing(
                name, 1, GroupType[kind], "consumer" if self._manned_samples(name) else "", _state(state)
            )
            for name, kind, state, _ in groups
        )

    def report(self, broker: int, name: str) -> GroupReport:
        _, state, assignments = self._latest("groups", name)
        topology = Topology(*map(tuple, past[-1][1])) if (past := self._past("topologies", name)) else None
        members = []
        for member, texts in assignments.items():
            keys = list(map(_key, texts))
            assigned = {topic: tuple(index for each, index in keys if each == topic) for topic, _ in keys}
            members.append(
                Member(member, None, "client", "host", assigned, subscribed=topology and topology.sources)
            )
        offsets = {
            key: Committed(
                past[-1][1], next((lag for _, lag in self._past("lags", key)[-1:] if lag >= 0), None)
            )
            for key in self._keys[name]
            if (past := self._past("commits", key))
        }
        return GroupReport(GroupDescription(name, _state(state), tuple(members), "", topology), offsets)

    def offset(self, key: TopicPartition, timestamp: int) -> int:
        return self._latest("starts" if timestamp == EARLIEST else "ends", key)

    def stable_end(self, key: TopicPartition) -> int:
        return self._latest("stable_ends", key)

    def offset_at(self, key: TopicPartition, at: float) -> int | None:
        """Return the offset of the first record with a timestamp of `at` or later, if there is one."""
        records = self._past("records", key)
        index = bisect_left(records, at - EPOCH, key=itemgetter(0))
        return records[index][1] if index < len(records) else None

    def retention_s(self, name: str) -> float:
        return int(CASES[name].config.get("retention.ms", 604_800_000)) / 1000

    def first_record(self, at: PartitionOffset) -> FirstRecord:
        """Return the next record that a `read_committed` consumer gets."""
        records = self._series["records"].get(at[:2], [])
        stable = self.stable_end(at[:2])
        index = bisect_left(records, at.offset, key=itemgetter(1))
        if index < len(records) and records[index][1] < stable:
            return FirstRecord(records[index][1], 1000 * (EPOCH + records[index][0]), stable)
        return FirstRecord(max(at.offset, stable), None, stable)

    def group_log(self, name: str) -> GroupLog:
        """Return what `__consumer_offsets` holds. It has no offsets of share groups."""
        commits = {
            key: Commits(
                array("q", (1000 * (EPOCH + at) for at, _ in past)), array("q", map(itemgetter(1), past))
            )
            for key in self._keys[name]
            if (past := self._past("commits", key)) and not self._past("lags", key)
        }
        start_ms = 1000 * (EPOCH - WARM_UP_S)
        return GroupLog(name, commits, self._generations(name), start_ms, round(1000 * time.time()))

    def _manned_samples(self, name: str) -> list[Any]:
        """Return the samples of a group from its first member on."""
        return list(dropwhile(lambda sample: not sample[1][2], self._past("groups", name)))

    def _generations(self, name: str) -> tuple[Generation, ...]:
        if name not in self._series.get("membership", ()):  # The older cases have only samples.
            return tuple(
                Generation(
                    1000 * (EPOCH + at),
                    number,
                    tuple(Member(each, None, "client", "host", {}) for each in ids),
                )
                for number, (at, (_, _, ids)) in enumerate(self._manned_samples(name), 1)
            )
        records = (
            GroupMetadataRecord(
                offset, 1000 * (EPOCH + at), bytes.fromhex(key), value and bytes.fromhex(value)
            )
            for offset, (at, (key, value)) in enumerate(self._past("membership", name))
        )
        logged = run_steps_sync(build_generations(records, 0, {}, is_complete=True)).generations
        # The samples have only the end of each member ID.
        return tuple(
            each._replace(members=tuple(replace(member, id=member.id[-8:]) for member in each.members or ()))
            for each in logged
        )

    async def commit_log(self, name: str) -> GroupCommitPatterns:
        log = self.group_log(name)
        return GroupCommitPatterns(
            commit_patterns.commit_patterns_by_partition(log),
            last_active=commit_patterns.last_active(log),
            returns=commit_patterns._return_times(log),
        )
