"""A dead KRaft controller in dual-write mode, and the faults that resemble it."""

from functools import partial

import pytest

from ktui.adapters.cluster.dual_write import without_lost_controller
from ktui.adapters.cluster.events import (
    ClusterIdentified,
    ControllerChanged,
    ControllersProbed,
    SourceName,
    SourceState,
    Stamp,
)
from ktui.adapters.cluster.model import (
    REASSIGNMENTS,
    VERSIONS,
    ClusterSnapshot,
    Controller,
    ControllerProbe,
    Migration,
    Mode,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind, NoResponseError
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from tests.support.broker_faults import cluster
from tests.tui.builders import NOW, broker

SILENCE = NoResponseError("no response").kind


@pytest.mark.parametrize(
    ("forwarding", "write_age_s", "responses", "is_lost"),
    [
        pytest.param(SILENCE, 30, (), True, id="writes-stopped"),
        pytest.param(SILENCE, None, (False,), True, id="named-controller-dead"),
        pytest.param(SILENCE, 2, (False,), False, id="hung-broker-and-firewall"),
        pytest.param(None, 30, (False,), False, id="wrong-clock-and-firewall"),
        pytest.param(FailureKind.DENIED, 30, (False,), False, id="denied"),
    ],
)
def test_controller_is_lost_only_while_two_sources_agree(forwarding, write_age_s, responses, is_lost) -> None:
    zookeeper = Stamp(SourceName.ZOOKEEPER, NOW)
    poll = Stamp(SourceName.POLL, NOW)
    reducer = SnapshotReducer()
    migration = write_age_s and Migration(101, 1, 78, NOW - write_age_s, (1, 2))

    during = reducer.apply([
        ClusterIdentified(zookeeper, "id", Mode.MIGRATING, migration=migration),
        ControllerChanged(zookeeper, Controller(101, 4, "zookeeper")),
        ControllersProbed(poll, tuple(ControllerProbe(101, "c:1", each) for each in responses)),
        SourceState(poll, REASSIGNMENTS, "cluster", forwarding and "failed", kind=forwarding),
    ])  # fmt: skip
    after = reducer.apply([SourceState(poll, REASSIGNMENTS, "cluster", None)])

    assert (during.has_no_controller, during.controller is None) == (is_lost, is_lost)
    assert (after.has_no_controller, after.controller.id) == (False, 101)


def failing_to_forward(write_age_s: float | None, *faults: ReadFailure, **fields: object) -> ClusterSnapshot:
    snapshot = cluster(
        mode=Mode.MIGRATING,
        quorum=None,
        migration=write_age_s and Migration(101, 1, 78, NOW - write_age_s, (1, 2)),
        faults=(ReadFailure(REASSIGNMENTS, "cluster", "failed", NOW, kind=SILENCE), *faults),
        **fields,
    )
    return without_lost_controller(snapshot, NOW)


@pytest.mark.parametrize(("write_age_s", "option"), [(None, "-z"), (-600, "--bootstrap-controller")])
def test_unconfirmed_controller_is_unknown_with_the_option_that_reveals_it(write_age_s, option) -> None:
    snapshot = failing_to_forward(write_age_s)

    assert (snapshot.controller, snapshot.has_no_controller) == (None, False)
    assert f"pass {option}" in snapshot.controller_reason


@pytest.mark.parametrize("write_age_s", [None, 600], ids=["firewall", "wrong-clock-or-no-no-op-records"])
def test_hung_broker_explains_a_failed_request_but_a_stopped_one_does_not(write_age_s) -> None:
    check = partial(failing_to_forward, write_age_s, controllers=(ControllerProbe(101, "c:1", False),))
    fault = partial(ReadFailure, VERSIONS, "broker 2", "failed", NOW)

    assert not check(brokers=(broker(1), broker(2, silent_since=NOW))).has_no_controller
    assert not check(fault(kind=SILENCE)).has_no_controller
    assert check(fault(kind=FailureKind.REFUSED)).has_no_controller


@pytest.mark.parametrize(
    ("other", "is_lost"),
    [
        pytest.param(ControllerProbe(102, None, None), False, id="unknown-address"),
        pytest.param(ControllerProbe(102, "c:2", None), False, id="not-tried"),
        pytest.param(ControllerProbe(102, "c:2", None, is_silent=True), True, id="refused"),
    ],
)
def test_controllers_are_a_second_witness_only_if_each_has_failed_a_query(other, is_lost) -> None:
    controllers = (ControllerProbe(101, "c:1", None, is_silent=True), other)

    assert failing_to_forward(None, controllers=controllers).has_no_controller is is_lost
