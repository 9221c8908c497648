"""Broker events that polling derives from successive broker lists."""

from dataclasses import replace

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.events.broker_changes import BrokerChangeDetector
from ktui.adapters.events.kinds import EventKind
from tests.adapters.cluster.clusters import broker


def test_timeline_reports_a_restart_if_a_broker_address_changes_between_polls() -> None:
    detector = BrokerChangeDetector()
    moved = replace(broker(4), port=9999)
    detector.update(SourceName.POLL, {4: broker(4)})

    assert detector.update(SourceName.POLL, {4: moved}) == [
        (EventKind.BROKER_RESTARTED, 4, BrokerState.UP, "address host4:9092 → host4:9999")
    ]
    assert detector.update(SourceName.POLL, {4: moved}) == []
