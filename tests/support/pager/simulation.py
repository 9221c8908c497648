"""Runs the real group poller, problem detector and watcher through a schedule, on a virtual clock.

Each run of the watcher starts from nothing but the state directory of the previous one, as after `kill -9`.
"""

import asyncio
import os
import time
from collections.abc import Mapping
from functools import partial
from math import inf
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from ktui.adapters.common.addresses import Address
from ktui.adapters.groups.poller import GroupPoller
from ktui.adapters.groups.snapshot import GroupInterest, GroupsSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.watch.alerts.model import Alert
from ktui.adapters.watch.watcher import ClusterWatcher, WatchConfig
from tests.adapters.client.connections.stub import running
from tests.adapters.groups.coordinators import pool_of
from tests.adapters.watch.scripted_watcher import ScriptedSupervisor
from tests.support.pager.brokers import (
    SimulatedBroker,
    WorldCluster,
    bypass_sockets,
)
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.verdict import Page
from tests.support.pager.world import BROKERS, EPOCH, WatcherRun, World
from tests.support.virtual_time import run_virtual


def simulate(world: World, state_directory: Path, *, uses_sockets: bool) -> list[Page]:
    """Return the alerts that the world causes."""
    allowed = (group for group in world.groups.values() if group.allowance_s)
    limits = ProblemLimits(tuple((group.name, group.allowance_s) for group in allowed))
    return _run(_Simulation(world, WorldCluster(world), limits), state_directory, uses_sockets=uses_sockets)


def replay(
    source: RecordedCluster, limits: ProblemLimits, state_directory: Path, *runs: WatcherRun
) -> tuple[list[Page], ClusterState]:
    """Return the alerts that recorded consumers cause, and the last state."""
    simulation = _Simulation(World(runs=list(runs)), source, limits)
    return _run(simulation, state_directory, uses_sockets=False), simulation.state


def _run(simulation: _Simulation, state_directory: Path, *, uses_sockets: bool) -> list[Page]:
    world = simulation.world
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(state_directory))
        patch.setattr(time, "time", lambda: EPOCH + world.clock_skew_s + time.monotonic())
        patch.setattr(
            "ktui.adapters.watch.state_store.write_private", lambda path, data, sync: path.write_bytes(data)
        )
        patch.setattr("ktui.adapters.watch.day.SAVE_INTERVAL_S", inf)
        no_exporter = SimpleNamespace(run=lambda: asyncio.Event().wait(), not_known=())
        patch.setattr("ktui.adapters.watch.watcher.MetricsExporter", lambda *_, **__: no_exporter)
        if not uses_sockets:
            bypass_sockets(simulation.source, patch)
        return run_virtual(simulation.run(patch), patch)


class _Simulation:
    def __init__(self, world: World, source: WorldCluster | RecordedCluster, limits: ProblemLimits) -> None:
        self.world = world
        self.source = source
        self._limits = limits
        self.state = ClusterState()
        self._pages: list[Page] = []

    async def run(self, patch: pytest.MonkeyPatch) -> list[Page]:
        stubs = {broker: SimulatedBroker(self.world, broker) for broker in BROKERS}
        async with running(*stubs.values()):
            for run in self.world.runs:
                await asyncio.sleep(run.start - time.monotonic())
                patch.setattr("ktui.adapters.groups.poller.IDLE_STEP_S", run.tick_s)
                patch.setattr("ktui.adapters.watch.active_groups.UPDATE_INTERVAL_S", run.tick_s)
                await self._watch(run, {broker: stub.address for broker, stub in stubs.items()})
        return self._pages

    async def _watch(self, run: WatcherRun, addresses: Mapping[int, Address]) -> None:
        pool = pool_of(addresses)
        groups = GroupsSnapshot()

        def publish(view: GroupsSnapshot) -> None:
            nonlocal groups
            if view.by_name.keys() != groups.by_name.keys():
                poller.set_interest(GroupInterest(has_list=True, groups=frozenset(view.by_name)))
            groups = view

        commit_log = self.source.commit_log if run.reads_commit_log else None
        poller = GroupPoller(pool, partial(self.source.metadata, run), publish, commit_log)
        poller.set_interest(GroupInterest(has_list=True))
        detector = ProblemDetector()
        supervisor = ScriptedSupervisor(self._limits)
        config = WatchConfig(
            "prod", cast(Any, None), (), lambda problem: {}, lambda text: None, self._receive
        )
        watcher = ClusterWatcher(config)
        poller.cycle_s = run.interval_s
        detector.limits = self._limits
        watcher.supervisor = cast(Any, supervisor)
        cluster = cast(Any, SimpleNamespace(groups=poller, publisher=supervisor))
        async with asyncio.TaskGroup() as group:
            tasks = [
                group.create_task(work) for work in (watcher._run_companion_tasks(cluster), poller.run())
            ]
            while time.monotonic() < run.end:
                problems = detector.check(snapshot := poller.snapshot(), groups, now=time.time())
                supervisor.state = self.state = ClusterState(snapshot, groups=groups, problems=problems)
                watcher.tick(time.time())
                await asyncio.sleep(min(run.tick_s, run.end - time.monotonic() + 0.001))
            for task in tasks:
                task.cancel()
        os.close(watcher.lock)
        await pool.close()

    def _receive(self, alert: Alert) -> None:
        labels = (alert.key, str(alert.severity))
        now = time.monotonic()
        if alert.ends_at is None:
            self._pages.append(Page(*labels, now))
        else:
            next(
                page for page in reversed(self._pages) if (page.key, page.severity) == labels
            ).resolved_at = now
