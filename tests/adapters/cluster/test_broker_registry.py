"""The time at which a broker entered its current state."""

from dataclasses import replace

from ktui.adapters.cluster.broker_registry import BrokerRegistry
from ktui.adapters.cluster.model import BrokerState
from tests.adapters.cluster.clusters import broker


def test_fencing_time_is_unknown_for_a_broker_that_was_already_down_at_the_first_poll():
    """The broker counts as missing until it responds itself."""
    registry = BrokerRegistry()
    events = []
    for now, state in enumerate(
        (BrokerState.MISSING, BrokerState.FENCED, BrokerState.UP, BrokerState.FENCED)
    ):
        (seen,) = registry.update([broker(3, state)], {}, now)
        events.append(seen.since)
    assert events == [None, None, 2, 3]


def test_metadata_log_supplies_the_start_of_an_outage_that_predates_the_first_poll():
    registry = BrokerRegistry()
    gone = broker(3, BrokerState.MISSING)
    assert [seen.since for seen in registry.update([gone], {}, 100.0)] == [None], "the log is not read yet"
    assert [seen.since for seen in registry.update([replace(gone, since=42.0)], {}, 101.0)] == [42.0]
