"""The metadata log alongside polling: which source takes precedence."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ControllerChanged,
    MovingChanged,
    SourceName,
    SourceState,
    TopicsReplaced,
)
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Controller
from ktui.adapters.live.reducer import TimelineReducer
from tests.adapters.cluster.clusters import broker, stamp, state, table

LOG = SourceName.METADATA_LOG


def names(snapshot: ClusterSnapshot) -> list[str]:
    return [topic.name for topic in snapshot.topics]


def polled_then_logged(*names_: str) -> TimelineReducer:
    """Return a reducer that received polled topics first and the log's topics afterwards."""
    reducer = TimelineReducer()
    reducer.apply([TopicsReplaced(stamp(), [state("polled")], is_complete=True)])
    reducer.apply([TopicsReplaced(stamp(source=LOG), [state(name) for name in names_], is_complete=True)])
    return reducer


def lost(reason: str | None = "no controller answers") -> SourceState:
    return SourceState(stamp(source=LOG), "metadata log", "controllers", reason, blocks=True)


def test_topic_list_from_the_metadata_log_takes_precedence_over_the_polled_list() -> None:
    assert names(polled_then_logged("logged").snapshot) == ["logged"]


def test_topic_list_does_not_revert_to_an_outdated_poll_if_the_metadata_log_becomes_unreadable() -> None:
    """A poll from before the log became available is out of date."""
    reducer = polled_then_logged("logged")
    assert names(reducer.apply([lost()])) == ["logged"]
    fresh = TopicsReplaced(stamp(), [state("fresh")], is_complete=True)
    assert names(reducer.apply([fresh])) == ["fresh"]
    back = TopicsReplaced(stamp(source=LOG), [], is_complete=True)
    assert names(reducer.apply([lost(None), back])) == ["logged"]


@pytest.mark.parametrize("can_poll_topics", [True, False])
def test_fallback_keeps_the_brokers_of_the_log_until_topics_are_polled_or_that_fails(
    can_poll_topics: bool,
) -> None:
    """The log's topics would look offline beside the polled brokers."""
    reducer = polled_then_logged("logged")
    reducer.apply([BrokersChanged(stamp(source=LOG), [broker(1), broker(2), broker(3)])])
    snapshot = reducer.apply([BrokersChanged(stamp(), [broker(2), broker(3)]), lost()])
    assert (snapshot.brokers[0].state, snapshot.topics.health.offline) == (BrokerState.UP, 0)
    polled = TopicsReplaced(stamp(), [state("fresh")], is_complete=True)
    failed = SourceState(stamp(), "topics", "cluster", "timed out")
    assert reducer.apply([polled if can_poll_topics else failed]).brokers[0].state is BrokerState.MISSING


def test_polled_topic_list_is_used_again_after_a_failed_reload_of_the_metadata_log() -> None:
    """Polls report only what changed."""
    reducer = TimelineReducer()
    reducer.apply([lost(), TopicsReplaced(stamp(), [state("polled")], is_complete=True)])
    reducer.apply([TopicsReplaced(stamp(source=LOG), [state("logged")], is_complete=True)])
    nothing_new = TopicsReplaced(stamp(), [], is_complete=True)
    assert names(reducer.apply([nothing_new])) == ["polled"]
    assert names(TimelineReducer.from_checkpoint(reducer.checkpoint()).apply([nothing_new])) == ["polled"]


def test_polled_reassignments_do_not_override_the_metadata_log() -> None:
    reducer = TimelineReducer()
    moving = replace(state("a", table(3)), moving=(1,))
    reducer.apply([TopicsReplaced(stamp(source=LOG), [moving], is_complete=True)])
    snapshot = reducer.apply([MovingChanged(stamp(), {"a": (0,)}), MovingChanged(stamp(), {})])
    assert snapshot.topics.get("a").moving == (1,)  # type: ignore[union-attr]


def test_broker_list_combines_racks_from_the_metadata_log_with_polled_addresses_and_states() -> None:
    reducer = TimelineReducer()
    inside = [
        replace(broker(node), host="inside", port=1, rack="r", state=state_)
        for node, state_ in (
            (1, BrokerState.UP),
            (2, BrokerState.FENCED),
            (3, BrokerState.FENCED),
            (4, BrokerState.FENCED),
            (5, BrokerState.SHUTTING_DOWN),
        )
    ]
    snapshot = reducer.apply([BrokersChanged(stamp(source=LOG), inside)])
    assert [b.host for b in snapshot.brokers] == ["inside"] * 5
    outside = [
        broker(1),
        replace(broker(2), state=BrokerState.FENCED),
        replace(broker(3), state=BrokerState.MISSING),
        broker(5),
    ]
    snapshot = reducer.apply([BrokersChanged(stamp(), outside)])
    assert [(b.id, b.state) for b in snapshot.brokers] == [
        (1, BrokerState.UP),
        (2, BrokerState.FENCED),
        (3, BrokerState.MISSING),
        (4, BrokerState.MISSING),
        (5, BrokerState.SHUTTING_DOWN),
    ]
    assert [b.host for b in snapshot.brokers] == ["host1", "host2", "host3", "inside", "host5"]
    assert {b.rack for b in snapshot.brokers} == {"r"}


def test_controller_update_from_an_older_epoch_is_ignored() -> None:
    reducer = TimelineReducer()
    for source, node, epoch in ((LOG, 101, 7), (SourceName.POLL, 102, 6)):
        reducer.apply([ControllerChanged(stamp(source=source), Controller(node, epoch, "quorum"))])
    assert reducer.snapshot.controller is not None
    assert reducer.snapshot.controller.id == 101
    reducer.apply([ControllerChanged(stamp(), None, "no quorum leader", is_absent=True)])
    assert reducer.snapshot.controller is None
