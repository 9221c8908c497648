"""Since when a broker is as it is."""

from __future__ import annotations

from dataclasses import replace

from ktui.adapters.cluster.broker_registry import BrokerRegistry
from ktui.adapters.cluster.model import BrokerState
from tests.adapters.cluster.clusters import broker


def test_nobody_knows_since_when_a_broker_is_fenced_that_was_so_at_the_first_look():
    """It is called missing until it has answered itself."""
    roll, events = BrokerRegistry(), []
    for now, state in enumerate(
        (BrokerState.MISSING, BrokerState.FENCED, BrokerState.UP, BrokerState.FENCED)
    ):
        (seen,) = roll.update([broker(3, state)], {}, now)
        events.append(seen.since)
    assert events == [None, None, 2, 3]


def test_the_metadata_log_knows_since_when_one_is_away_that_was_so_at_the_first_look():
    roll, gone = BrokerRegistry(), broker(3, BrokerState.MISSING)
    assert [seen.since for seen in roll.update([gone], {}, 100.0)] == [None], "the log is not read yet"
    assert [seen.since for seen in roll.update([replace(gone, since=42.0)], {}, 101.0)] == [42.0]
