"""Which source decides in each phase of a migration to KRaft."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.cluster.events import BrokersChanged, ClusterIdentified, ControllerChanged, SourceState
from ktui.adapters.cluster.model import LEFT_ZOOKEEPER, NO_ZOOKEEPER, Controller, Mode
from ktui.adapters.live.config_source_poller import ConfigSourcePoller
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from ktui.adapters.polling import controller
from ktui.adapters.zookeeper.decode import ControllerNode
from ktui.adapters.zookeeper.reporter import zookeeper_stamp
from tests.adapters.polling.poll_states import state
from tests.support.broker_faults import cluster


async def test_broker_named_in_metadata_is_the_controller_only_if_kraft_has_not_taken_over(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    polled, _ = state(Mode.ZOOKEEPER)
    reducer = SnapshotReducer()
    polled.sink = reducer.apply
    polled.is_migration_enabled = True
    monkeypatch.setattr(controller, "fetch_metadata", AsyncMock(return_value=b"unchanged"))
    monkeypatch.setattr(controller, "MetadataDecoder", Mock())
    decoded = SimpleNamespace(header=SimpleNamespace(controller_id=2))
    monkeypatch.setattr(controller, "run_steps", AsyncMock(return_value=decoded))
    poller = controller.ControllerPoller(polled)
    seen = []

    for znode in (ControllerNode(2), ControllerNode(3000, 1), None, ControllerNode(2)):
        poller._read_znode = AsyncMock(return_value=znode)
        await poller.poll()
        seen.append((reducer.snapshot.mode, reducer.snapshot.controller and reducer.snapshot.controller.id))

    assert seen == [("zookeeper", 2), ("migrating", 3000), ("migrating", None), ("zookeeper", 2)]


def test_zookeeper_supplies_nothing_once_the_brokers_have_left_it() -> None:
    stamp = zookeeper_stamp()

    snapshot = SnapshotReducer().apply([
        ControllerChanged(stamp, Controller(3000, 7, "zookeeper")),
        SourceState(stamp, *LEFT_ZOOKEEPER, "migrated", blocks=True),
        BrokersChanged(stamp, []),
        SourceState(stamp, *NO_ZOOKEEPER, "shut down", blocks=True),
    ])  # fmt: skip

    assert (snapshot.brokers_loaded, snapshot.controller, snapshot.faults, snapshot.sources) == (
        False,
        None,
        (),
        (),
    )


def test_migration_ends_even_if_zookeeper_was_lost_before_the_last_broker_moved() -> None:
    snapshot = SnapshotReducer().apply([
        ClusterIdentified(zookeeper_stamp(), "id", Mode.MIGRATING),
        SourceState(zookeeper_stamp(), *NO_ZOOKEEPER, "shut down", blocks=True),
        ClusterIdentified(state()[0].stamp(), "id", Mode.KRAFT),
    ])  # fmt: skip

    assert (snapshot.mode, snapshot.is_metadata_frozen) == (Mode.KRAFT, False)


async def test_lost_zookeeper_hides_the_controller_without_advice_to_pass_it_again(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    polled, _ = state(Mode.ZOOKEEPER)
    reducer = SnapshotReducer()
    polled.sink = reducer.apply
    polled.is_migration_enabled = True
    polled.target = replace(polled.target, zookeeper="127.0.0.1:1")
    monkeypatch.setattr(controller.ControllerPoller, "_poll_metadata", AsyncMock())
    reducer.apply([
        ClusterIdentified(zookeeper_stamp(), "id", Mode.MIGRATING),
        ControllerChanged(zookeeper_stamp(), Controller(3000, 7, "zookeeper")),
        SourceState(zookeeper_stamp(), *NO_ZOOKEEPER, "shut down", blocks=True),
    ])  # fmt: skip

    await controller.ControllerPoller(polled).poll()

    assert reducer.snapshot.controller is None
    assert "pass --bootstrap-controller" in reducer.snapshot.controller_reason


@pytest.mark.parametrize(
    ("mode", "suspects_outage", "is_unknown"),
    [
        (Mode.ZOOKEEPER, True, True),
        (Mode.ZOOKEEPER, False, False),
        (Mode.MIGRATING, True, True),
        (Mode.MIGRATING, False, False),
        (Mode.KRAFT, True, False),
    ],
)
def test_command_reports_a_lost_discovered_ensemble_as_unknown(mode, suspects_outage, is_unknown) -> None:
    readers = Mock(current=SimpleNamespace(suspects_outage=suspects_outage, discovered=None))
    source = ConfigSourcePoller(state(Mode.ZOOKEEPER)[0], readers, Mock(), Mock())

    problems = ProblemDetector().check(source.with_outage(cluster(mode=mode)), now=0)

    assert ("ZooKeeper" in problems.not_known) is is_unknown
    assert not problems.counted_problems
