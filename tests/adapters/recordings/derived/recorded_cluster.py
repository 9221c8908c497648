"""Builds groups and connectors, and feeds them to a recorder."""

import random
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

from ktui.adapters.cluster.events import ControllerChanged, SourceName, Stamp
from ktui.adapters.cluster.model import Controller
from ktui.adapters.connectors.model import (
    FAILED,
    RUNNING,
    SINK,
    Connector,
    ConnectorsSnapshot,
    ConnectorTask,
)
from ktui.adapters.groups.model import (
    GroupDescription,
    GroupDetail,
    GroupListing,
    GroupPartition,
    GroupThroughput,
    GroupType,
    LagStatus,
    Member,
    Stall,
)
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.recordings.documents import SourceHealth
from tests.adapters.recordings.studio import Studio


def group(name: str, at: float, *, partitions: int = 2, is_stuck: bool = False) -> GroupDetail:
    """Build a group with one member that consumes topic-1. Its numbers depend on the time."""
    rng = random.Random(f"{name} {at}")
    member = Member(f"{name}-1", None, f"{name}-client", "/10.0.0.7", {"topic-1": tuple(range(partitions))})
    parts = []
    for index in range(partitions):
        committed = rng.randrange(10**9)
        lag = 4_321 if is_stuck else rng.randrange(500)
        pace = GroupThroughput(0.0 if is_stuck else rng.uniform(0, 900), rng.uniform(0, 900))
        parts.append(
            GroupPartition(
                "topic-1", index, committed, committed + lag, member, pace.written - pace.read,
                LagStatus.STALLED if is_stuck else LagStatus.OK, lag, 0, 0, 400.0 if is_stuck else rng.random(), pace,
                stall=Stall(400.0, 5.0) if is_stuck else None,
            )
        )  # fmt: skip
    seen = GroupDescription(name, "Stable", (member,), "range")
    return GroupDetail(name, seen, tuple(parts), None, at, ((int(at // 20), 7),), False, at - 900, at)


def groups(*details: GroupDetail) -> GroupsSnapshot:
    names = sorted(detail.name for detail in details)
    listed = tuple(GroupListing(name, 1, GroupType.CLASSIC, "consumer", "Stable") for name in names)
    by_name = {each.name: each for each in listed}
    return GroupsSnapshot(1, True, listed, by_name, {detail.name: detail for detail in details})


def connectors(*, has_failed: bool) -> ConnectorsSnapshot:
    trace = "org.apache.kafka.connect.errors.DataException: no JSON" if has_failed else None
    task = ConnectorTask(0, FAILED if has_failed else RUNNING, "worker:8083", trace)
    sink = Connector("warehouse", SINK, RUNNING, "worker:8083", (task,), "JdbcSink", ("topic-1",))
    return ConnectorsSnapshot((replace(sink, group="connect-warehouse", connect="http://worker:8083"),))


def comparable(view: GroupsSnapshot) -> dict[str, Any]:
    """Return a comparable form of a view. Views and details compare by identity."""
    details = [[getattr(one, field.name) for field in fields(one)] for _, one in sorted(view.details.items())]
    heads = (view.is_listed, view.faults, view.stale_coordinators)
    return {"heads": heads, "listed": view.listed, "by_name": dict(view.by_name), "details": details}


class RecordedCluster:
    """A healthy cluster whose groups and connectors the test sets."""

    def __init__(self, path: Path, **more: Any) -> None:
        self.studio = studio = Studio(path, **more)
        elected = ControllerChanged(Stamp(SourceName.POLL, studio.now), Controller(101, 1, "quorum"))
        studio.reducer.apply([*studio.first_batch, elected])
        self.judge = ProblemDetector()
        self.state = ClusterState()
        self.lived: list[tuple[float, ClusterState]] = []

    @property
    def now(self) -> float:
        return self.studio.now

    def second(self, **views: Any) -> None:
        """Record one second, with `groups` and `connectors` if they have changed."""
        studio = self.studio
        state = replace(self.state, snapshot=studio.reducer.snapshot, **views)
        problems = self.judge.check(state.snapshot, state.groups, state.connectors, now=studio.now)
        self.state = replace(state, problems=problems)
        studio.recorder.on_state(self.state)
        studio.recorder.tick(SourceHealth(0.1))
        self.lived.append((studio.now, self.state))
        studio.now += 1

    def close(self) -> None:
        self.studio.recorder.close()


def incident(path: Path, **more: Any) -> RecordedCluster:
    """Record an incident: `reports` is stuck from second 20 to 60, and `warehouse`'s task fails from 40 to 70."""
    cluster = RecordedCluster(path, **more)
    for second in range(80):
        view = groups(
            group("reports", cluster.now, is_stuck=20 <= second < 60), group("shipping", cluster.now)
        )
        cluster.second(groups=view, connectors=connectors(has_failed=40 <= second < 70))
    cluster.close()
    return cluster
