"""No change does its harm because a read has failed, and few harmless changes depend on a read.

Each row runs once without a fault, which records its reads. It then runs again for each read and each way to fail.
"""

import inspect
import os
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from uuid import uuid4

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AdapterError
from tests.adapters.changes.unmeasured.cluster_rows import CLUSTER_ROWS
from tests.adapters.changes.unmeasured.failing_reads import FailingReads, Failure, Read
from tests.adapters.changes.unmeasured.record_rows import RECORD_ROWS
from tests.adapters.changes.unmeasured.row import Row, Stage
from tests.support.clusters.simulated.acls import CALLER
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.virtual_time import run_virtual
from tests.tui.builders import kraft

ROWS = CLUSTER_ROWS | RECORD_ROWS
ALWAYS_NEEDED = {ApiKey.METADATA, ApiKey.API_VERSIONS}
"""Without these, no change finds the cluster or its own topic."""


@dataclass
class Run:
    """How one change ended."""

    reads: list[Read]
    kinds: set[HarmKind]
    is_sent: bool
    is_done: bool
    is_harmed: bool
    message: str


async def run(row: Row, directory: Path, failing: tuple[Read, Failure] | None, *, is_harmful: bool) -> Run:
    """Make the change as a script does that passes only the usual confirmation."""
    cluster = SimulatedCluster()
    stage = Stage(cluster, directory / uuid4().hex, is_harmful)
    change = await row.set_up(stage)
    executor = ChangeExecutor(
        cluster.admin,
        cluster.target,
        paths=ChangePaths(stage.directory / "audit", stage.directory / "deleted"),
        patience=WaitPolicy(2.0, 1.0),
        principal=CALLER,
        snapshot=lambda: kraft(map(cluster.topic, cluster.topics)),
    )
    reads = FailingReads(cluster, failing)
    kinds = set()
    try:
        plan = await executor.plan(change)
        kinds = {harm.kind for harm in plan.harms}
        outcome = await executor.apply(
            plan, typed=operation_for(plan.change).confirmation(plan.change).expected
        )
        is_done = outcome.state is not OutcomeState.INCOMPLETE
        message = outcome.message
    except AdapterError as error:
        is_done = False
        message = str(error)
    if isinstance(change, Produce):  # A harm in the input is found only when its line is read.
        kinds |= {harm.kind for harm in change.tally.harms}
    is_sent = any(call.is_change for call in cluster.log)
    is_harmed = stage.is_harmed() if stage.is_harmed else is_done if row.is_checked_afterwards else is_sent
    return Run(list(reads.reads), kinds, is_sent, is_done, is_harmed, message)


@pytest.mark.slow
@pytest.mark.parametrize("name", ROWS)
def test_failed_read_lets_no_harm_through_and_stops_no_harmless_change_without_a_reason(
    name, tmp_path, monkeypatch
):
    monkeypatch.setattr(os, "fsync", lambda handle: None)
    row = ROWS[name]

    def attempt(failing: tuple[Read, Failure] | None = None, *, is_harmful: bool) -> Run:
        return run_virtual(run(row, tmp_path, failing, is_harmful=is_harmful), monkeypatch)

    harmful = attempt(is_harmful=True)
    harmless = attempt(is_harmful=False)
    assert not harmful.is_harmed, harmful.message
    assert row.kind is None or row.kind in harmful.kinds, harmful.message
    assert harmless.is_done, harmless.message

    # The harmless change gets further, and so shows the reads that follow a check that has passed.
    reads = dict.fromkeys((*harmful.reads, *harmless.reads))
    passed = {
        read.api if read.api in row.passes else (read.api, failure): read.request
        for read, failure in product(reads, Failure)
        if attempt((read, failure), is_harmful=True).is_harmed
    }
    stopped = {
        read.api: found.message
        for read, failure in product(harmless.reads, Failure)
        if read.request is None and read.api not in ALWAYS_NEEDED
        if not (found := attempt((read, failure), is_harmful=False)).is_sent
    }
    unlisted = [
        *(f"harm done: {key!r} {passed[key]}" for key in passed.keys() - row.passes.keys()),
        *(f"harmless change stopped: {api!r} {stopped[api]}" for api in stopped.keys() - row.needs.keys()),
        *(f"no longer so: {key!r}" for key in row.passes.keys() - passed.keys()),
        *(f"no longer needed: {api!r}" for api in row.needs.keys() - stopped.keys()),
    ]
    assert not unlisted, "\n".join(unlisted)


def test_every_kind_of_harm_has_a_row():
    assert {row.kind for row in ROWS.values()} - {None} == set(HarmKind)


@pytest.mark.slow
async def test_every_operation_with_a_harm_check_has_a_row(tmp_path):
    changes = [
        await row.set_up(Stage(SimulatedCluster(), tmp_path / name, True)) for name, row in ROWS.items()
    ]
    covered = {operation_for(change).name for change in changes}
    sources = {
        name: inspect.getsource(inspect.getmodule(type(one))) for name, one in OPERATIONS_BY_NAME.items()
    }
    assert {
        name for name, text in sources.items() if "harm_checks" in text or "late_harms" in text
    } <= covered
