"""Serves the recording that `tests/tools/group_recording.py` made of real consumers, on virtual time."""

from __future__ import annotations

import json
import lzma
import time
from array import array
from bisect import bisect_left, bisect_right
from itertools import pairwise
from operator import itemgetter
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.requests.offsets.wire import EARLIEST
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.groups.history.commit_patterns import (
    GroupCommitPatterns,
    commit_patterns_by_partition,
    last_active,
)
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import (
    Committed,
    GroupDescription,
    GroupListing,
    GroupType,
    Member,
    PartitionOffset,
)
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.unread import FirstRecord
from tests.support.broker_faults import cluster
from tests.support.pager.world import BROKERS, EPOCH, WatcherRun
from tests.tui.builders import partition, topic

FILE: Final = Path(__file__).with_name("real_consumers.json.xz")
_STATES: Final = {
    "PREPARING_REBALANCING": "PreparingRebalance",
    "COMPLETING_REBALANCING": "CompletingRebalance",
    "UNKNOWN": "Reconciling",  # librdkafka has no names for the transient states of KIP-848.
}


def _key(text: str) -> TopicPartition:
    name, index = text.split("/")
    return name, int(index)


class RecordedCluster:
    """The recorded groups, or only those in `names`. Broker 1 coordinates and leads everything."""

    def __init__(self, *names: str) -> None:
        stored = json.loads(lzma.decompress(FILE.read_bytes()))
        self.names = names or tuple(stored["groups"])
        self._series = {
            kind: {key if kind == "groups" else _key(key): each for key, each in series.items()}
            for kind, series in stored.items()
        }
        self._keys = {
            name: [key for key in self._series["commits"] if key[0].split(".")[0] == name]
            for name in self.names
        }
        self._snapshots: dict[object, ClusterSnapshot] = {}

    def _past(self, kind: str, key: object) -> list[Any]:
        series = self._series[kind][key]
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
        groups = ((name, *self._latest("groups", name)) for name in self.names if broker == 1)
        return tuple(
            GroupListing(name, 1, GroupType[kind], "consumer", _STATES.get(state, state.title()))
            for name, kind, state, _ in groups
        )

    def report(self, broker: int, name: str) -> GroupReport:
        _, state, assignments = self._latest("groups", name)
        members = []
        for member, texts in assignments.items():
            keys = list(map(_key, texts))
            assigned = {topic: tuple(index for each, index in keys if each == topic) for topic, _ in keys}
            members.append(Member(member, None, "client", "host", assigned))
        offsets = {
            key: Committed(past[-1][1]) for key in self._keys[name] if (past := self._past("commits", key))
        }
        return GroupReport(
            GroupDescription(name, _STATES.get(state, state.title()), tuple(members), ""), offsets
        )

    def offset(self, key: TopicPartition, timestamp: int) -> int:
        return self._latest("starts" if timestamp == EARLIEST else "ends", key)

    def first_record(self, at: PartitionOffset) -> FirstRecord:
        """Return the next record that is not transactional. The recorded transactions were never committed."""
        records, stable = self._series["records"][at[:2]], self._latest("stable_ends", at[:2])
        index = bisect_left(records, at.offset, key=itemgetter(1))
        if index < len(records) and records[index][1] < stable:
            return FirstRecord(records[index][1], 1000 * (EPOCH + records[index][0]), stable)
        return FirstRecord(max(at.offset, stable), None, stable)

    async def commit_log(self, name: str) -> GroupCommitPatterns:
        commits = {
            key: Commits(
                array("q", (1000 * (EPOCH + at) for at, _ in past)), array("q", map(itemgetter(1), past))
            )
            for key in self._keys[name]
            if (past := self._past("commits", key))
        }
        log = GroupLog(name, commits, whole_from=0, read_at=round(1000 * time.time()))
        changes = pairwise(self._past("groups", name))
        returns = tuple(
            EPOCH + at for (_, before), (at, after) in changes if after[2] and not before[2] and at > 0
        )
        return GroupCommitPatterns(
            commit_patterns_by_partition(log), last_active=last_active(log), returns=returns
        )
