"""Checks the flows from one cluster into another: whether they run, their lag, and the readiness of the groups."""

import asyncio
import time
from contextlib import suppress
from math import inf
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.cluster.mirror_topics import worker_group_alias
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.mirror.evidence import EvidenceReader
from ktui.adapters.mirror.groups import ClusterGroups, read_cluster_groups
from ktui.adapters.mirror.heartbeats import follow_heartbeats
from ktui.adapters.mirror.incoming import CLOCK_TOLERANCE_S, STOPPED_AFTER_S, FlowHeartbeat
from ktui.adapters.mirror.model import Flow, MirrorReport
from ktui.adapters.mirror.pairing import PairedFlow, flows_between, flows_into
from ktui.adapters.mirror.reach import read_shortfalls
from ktui.adapters.mirror.readiness import FailoverForecast
from ktui.adapters.mirror.topics import read_progress
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.diff.unchecked import Unchecked

_STOPPED_WITHOUT_WORKERS_AFTER_S: Final = 5.0
_SECOND_READ_AFTER_S: Final = 2.0
"""The time between two reads of doubtful heartbeats. By default, one is due every second."""


class MirrorCheck:
    """A check of one direction between two clusters. Running it again reads only the new internal records."""

    def __init__(self) -> None:
        self._source_reader = EvidenceReader()
        self._target_reader = EvidenceReader()

    async def run(self, source: Side | None, target: Side) -> MirrorReport:
        """Return the flows from the source into the target, or without a source, all that the target can show."""
        unchecked = Unchecked()
        if source is not None and source.is_same_cluster(target):
            unchecked.add_same_cluster(source.name, target.name)
            source = None
        paired = await self._find_flows(source, target, unchecked)
        if not paired:
            return MirrorReport((), unchecked.lines())
        # The target comes first: MirrorMaker could otherwise sync a commit that is newer than the one read here.
        on_target = await read_cluster_groups(target, unchecked)
        on_source = None if source is None else await read_cluster_groups(source, unchecked)
        flows = []
        for flow in paired:
            checkpointed = {checkpoint.topic for checkpoint in flow.incoming.checkpoints or ()}
            if any(map(target.topics.get, checkpointed)) and not any(
                map(target.topics.get, flow.copies.values())
            ):
                unchecked.add(
                    "the copies", target.name, f"the replication policy of {flow.alias} is not recognized"
                )
            progress = await read_progress(source, target, flow, unchecked)
            is_running, heartbeat = await check_running(target.client, flow, on_target)
            if is_running is None:
                clock = "" if heartbeat is None else " just now, and MirrorMaker's clock or this one is wrong"
                unchecked.add("heartbeats", target.name, f"none has arrived from {flow.alias}{clock}")
            shortfalls = await read_shortfalls(flow.copies, progress, on_source, on_target)
            forecast = FailoverForecast(flow, progress, on_target, shortfalls, is_running=bool(is_running))
            flows.append(
                Flow(
                    source=flow.alias,
                    target=flow.target_alias or target.name,
                    is_running=is_running,
                    heartbeat_age_s=None if heartbeat is None or is_running is None else heartbeat.age_s,
                    topics=progress.topics,
                    groups=tuple(forecast.groups(on_source)),
                    has_source=source is not None,
                    failures=flow.incoming.failures,
                    are_tasks_unreadable=flow.incoming.are_tasks_unreadable,
                )
            )
        return MirrorReport(tuple(flows), unchecked.lines())

    async def _find_flows(self, source: Side | None, target: Side, unchecked: Unchecked) -> list[PairedFlow]:
        reading = self._target_reader.read(target, unchecked, is_target=True)
        if source is None:
            return flows_into(target, await reading)
        at_source, at_target = await gather_pair(
            self._source_reader.read(source, unchecked, is_target=False), reading
        )
        return await flows_between(source, target, at_source, at_target)


async def check_running(
    client: KafkaClient, flow: PairedFlow, on_target: ClusterGroups
) -> tuple[bool | None, FlowHeartbeat | None]:
    """Judge by the copied heartbeats and the newest sync. Task states stay RUNNING after a crash, and prove nothing.

    A timestamp that is old or in the future may come from a wrong clock, so a second read looks for a newer heartbeat.
    """
    heartbeat = flow.incoming.heartbeat
    has_no_workers = flow.alias in map(worker_group_alias, on_target.idle_workers)
    limit_s = _STOPPED_WITHOUT_WORKERS_AFTER_S if has_no_workers else STOPPED_AFTER_S
    if heartbeat is not None and heartbeat.has_arrived_within(limit_s):
        return True, heartbeat
    is_clock_ahead = heartbeat is not None and not heartbeat.age_s
    sync_ages = (time.time() - synced.timestamp_ms / 1000 for synced in flow.syncs.values())
    if not is_clock_ahead and -CLOCK_TOLERANCE_S <= min(sync_ages, default=inf) <= limit_s:
        return True, heartbeat
    if heartbeat is not None:
        await asyncio.sleep(heartbeat.read_at + _SECOND_READ_AFTER_S - time.time())
        with suppress(AdapterError):
            heartbeat = await follow_heartbeats(client, heartbeat) or heartbeat
        if heartbeat.arrived_at is not None:
            return True, heartbeat
    return False if has_no_workers or (heartbeat is not None and not is_clock_ahead) else None, heartbeat
