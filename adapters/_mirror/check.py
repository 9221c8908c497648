"""Checks the flows from one cluster into another: whether they run, their lag, and the readiness of the groups."""

from __future__ import annotations

import time
from typing import Final

from ktui.adapters._mirror.evidence import EvidenceReader
from ktui.adapters._mirror.groups import ClusterGroups, read_cluster_groups
from ktui.adapters._mirror.incoming import STOPPED_AFTER_S
from ktui.adapters._mirror.model import Flow, MirrorReport
from ktui.adapters._mirror.pairing import PairedFlow, flows_between, flows_into
from ktui.adapters._mirror.readiness import FailoverForecast
from ktui.adapters._mirror.topics import read_progress
from ktui.adapters._topic_diff.side import Side
from ktui.adapters._topic_diff.unchecked import Unchecked
from ktui.adapters.cluster._mirror_topics import worker_group_alias
from ktui.adapters.common.concurrency import gather_pair

_STOPPED_WITHOUT_WORKERS_AFTER_S: Final = 5.0


class MirrorCheck:
    """A check of one direction between two clusters. Running it again reads only the new internal records."""

    def __init__(self) -> None:
        self._source_reader = EvidenceReader()
        self._target_reader = EvidenceReader()

    async def run(self, source: Side | None, target: Side) -> MirrorReport:
        """Return the flows from the source into the target, or without a source, all that the target can show."""
        unchecked = Unchecked()
        paired = await self._find_flows(source, target, unchecked)
        if not paired:
            return MirrorReport((), unchecked.lines())
        # The target comes first: MirrorMaker could otherwise sync a commit that is newer than the one read here.
        on_target = await read_cluster_groups(target, unchecked)
        on_source = None if source is None else await read_cluster_groups(source, unchecked)
        flows = []
        for flow in paired:
            progress = await read_progress(source, target, flow, unchecked)
            is_running = _is_running(flow, on_target)
            if is_running is None:
                unchecked.add("heartbeats", target.name, f"none has arrived from {flow.alias}")
            forecast = FailoverForecast(flow, progress, on_target, is_running=bool(is_running))
            flows.append(
                Flow(
                    flow.alias,
                    flow.target_alias or target.name,
                    is_running,
                    flow.incoming.heartbeat_age_s,
                    progress.topics,
                    tuple(forecast.groups(on_source)),
                    has_source=source is not None,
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


def _is_running(flow: PairedFlow, on_target: ClusterGroups) -> bool | None:
    """Judge by the copied heartbeats and the newest sync. Task states stay RUNNING after a crash, and prove nothing."""
    heartbeat_age_s = flow.incoming.heartbeat_age_s
    ages = [time.time() - synced.timestamp_ms / 1000 for synced in flow.syncs.values()]
    ages += [] if heartbeat_age_s is None else [heartbeat_age_s]
    has_no_workers = flow.alias in map(worker_group_alias, on_target.idle_workers)
    if ages and min(ages) <= (_STOPPED_WITHOUT_WORKERS_AFTER_S if has_no_workers else STOPPED_AFTER_S):
        return True
    return False if has_no_workers or heartbeat_age_s is not None else None
