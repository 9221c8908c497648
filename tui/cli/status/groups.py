"""The consumer group checks of `ktui status --groups`, which read all groups and observe the lagging ones for a
while.
"""

import time
from collections.abc import Iterable
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.common.formats import counted
from ktui.adapters.groups.health import FAR_BEHIND_S, stopped_before_monitoring
from ktui.adapters.groups.history.commit_patterns import MAX_STOPPED_GROUPS, CommitPatternReader
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.cli.exits import print_note
from ktui.tui.text.formats import age
lazy from ktui.adapters.cluster.model import ClusterSnapshot
lazy from ktui.adapters.live.oneshot import OpenCluster
lazy from ktui.adapters.mirror.checkpoints import mark_standby_groups

DEFAULT_OBSERVATION_S: Final = 30.0
"""The default time to observe lagging groups. Less than 20 seconds is too short to judge them."""
_LAST_ACTIVE_BUDGET_S: Final = 5.0
"""The maximum time spent looking up when stopped groups were last active."""


def _needs_observation(detail: GroupDetail) -> bool:
    """Return whether one sample is not enough to judge the group, as when it has consumers and is lagging."""
    if detail.status is LagStatus.OK or (
        detail.last_member_at is None and detail.status is LagStatus.STOPPED
    ):
        return bool(detail.lost)
    return any(part.lag or part.status is LagStatus.BEYOND_END for part in detail.partitions or ())


def _stopped_groups(details: Iterable[GroupDetail]) -> list[GroupDetail]:
    """Return the groups whose last activity is needed. Those that can be losing records come first."""
    older = []
    recent = []
    for detail in details:
        is_stopped = detail.last_member_at is None and detail.status is LagStatus.STOPPED
        if stopped_before_monitoring(detail):
            older.append(detail)
        elif is_stopped and (detail.behind_s or 0.0) >= FAR_BEHIND_S:
            recent.append(detail)
    return older + recent


async def check_groups(
    cluster: OpenCluster, snapshot: ClusterSnapshot, seconds: float = DEFAULT_OBSERVATION_S
) -> GroupsSnapshot:
    """Read all consumer groups and return a snapshot for problem detection.

    This takes `seconds` if any group is lagging, and a few more to find when stopped groups were last active.
    """
    habits = CommitPatternReader(cluster.pool, lambda: snapshot)
    reader = GroupReader(cluster.pool, snapshot, timeout_s=cluster.target.timeout_s, read_habits=habits)
    by_name = await reader.list_patiently()
    details = dict(await reader.details_patiently(list(by_name.values())))
    lagging = [by_name[name] for name, detail in details.items() if _needs_observation(detail)]
    if lagging:
        where = f" on {cluster.target.name}" if cluster.target.name else ""
        print_note(f"observing {counted(len(lagging), 'lagging group')}{where} for {age(seconds)}")
        details |= await reader.details(lagging, over_s=seconds)
    deadline = time.monotonic() + _LAST_ACTIVE_BUDGET_S
    for detail in _stopped_groups(details.values())[:MAX_STOPPED_GROUPS]:
        if detail.stopped_at is None and time.monotonic() < deadline:
            details[detail.name] = (await habits(detail.name)).date(detail)
    client = KafkaClient(cluster.pool, timeout_s=cluster.target.timeout_s)
    return GroupsSnapshot(
        is_listed=not reader.faults,
        listed=tuple(by_name.values()),
        by_name=by_name,
        details=await mark_standby_groups(client, snapshot.topics, by_name, details),
        faults=tuple(dict.fromkeys((*reader.faults, *reader.unread.values()))),
        watched_s=seconds,
    )
