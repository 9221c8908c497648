"""A dead KRaft controller in dual-write mode, and the faults that resemble it."""

from __future__ import annotations

import pytest

from ktui.adapters.cluster.events import (
    ClusterIdentified,
    ControllerChanged,
    ControllersAsked,
    SourceName,
    SourceState,
    Stamp,
)
from ktui.adapters.cluster.model import REASSIGNMENTS, Controller, ControllerProbe, Migration, Mode
from ktui.adapters.common.errors import FailureKind, NoResponseError
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from tests.tui.builders import NOW

SILENCE = NoResponseError("no response").kind


@pytest.mark.parametrize(
    ("forwarding", "write_age_s", "responses", "is_lost"),
    [
        pytest.param(SILENCE, 30, (), True, id="writes-stopped"),
        pytest.param(SILENCE, None, (False,), True, id="named-controller-dead"),
        pytest.param(SILENCE, None, (), False, id="hung-broker"),
        pytest.param(SILENCE, 2, (False,), False, id="hung-broker-and-firewall"),
        pytest.param(None, 30, (False,), False, id="wrong-clock-and-firewall"),
        pytest.param(FailureKind.DENIED, 30, (False,), False, id="denied"),
    ],
)
def test_controller_is_lost_only_while_two_sources_agree(forwarding, write_age_s, responses, is_lost) -> None:
    zookeeper, poll, reducer = (
        Stamp(SourceName.ZOOKEEPER, NOW),
        Stamp(SourceName.POLL, NOW),
        SnapshotReducer(),
    )
    migration = write_age_s and Migration(101, 1, 78, NOW - write_age_s, (1, 2))

    during = reducer.apply([
        ClusterIdentified(zookeeper, "id", Mode.MIGRATING, migration=migration),
        ControllerChanged(zookeeper, Controller(101, 4, "zookeeper")),
        ControllersAsked(poll, tuple(ControllerProbe(101, "c:1", each) for each in responses)),
        SourceState(poll, REASSIGNMENTS, "cluster", forwarding and "failed", kind=forwarding),
    ])  # fmt: skip
    after = reducer.apply([SourceState(poll, REASSIGNMENTS, "cluster", None)])

    assert (during.has_no_controller, during.controller is None) == (is_lost, is_lost)
    assert (after.has_no_controller, after.controller.id) == (False, 101)
