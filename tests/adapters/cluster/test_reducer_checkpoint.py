import pytest

from ktui.adapters.live.reducer import TimelineReducer
from tests.adapters.cluster.histories import history, snapshot_content

CHECKPOINTED = {
    "snapshot", "_sources", "_settings", "_moving", "_adding",
    "_controllers", "last_controller", "_is_min_isr_strict", "_modes",
    "brokers", "_sizes", "problems", "_candidates",
}  # fmt: skip
RESET_ON_RESTORE = {"timeline", "_observer", "_may_have_missed_election"}
"""Past events are not part of a checkpoint, and neither is how exact a controller's start is."""
DERIVED = {"_served"}
"""Derived from the other fields."""


@pytest.mark.slow
def test_event_timeline_starts_empty_after_the_cluster_state_is_restored_from_a_checkpoint() -> None:
    reducer = TimelineReducer()
    for batch in history(3):
        reducer.apply(batch)
    assert reducer.timeline.view.kept > 0
    other = TimelineReducer.from_checkpoint(reducer.checkpoint())
    assert (other.timeline.view.kept, other.timeline.due) == (0, None)
    assert other.timeline.view.since == reducer.snapshot.taken_at


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_cluster_state_restored_from_a_checkpoint_processes_events_like_the_original(seed: int) -> None:
    batches = list(history(seed))
    reducer = TimelineReducer()
    for batch in batches[: 10 + seed]:
        reducer.apply(batch)
    other = TimelineReducer.from_checkpoint(reducer.checkpoint())
    assert snapshot_content(other.snapshot) == snapshot_content(reducer.snapshot)
    for batch in batches[10 + seed :]:
        assert snapshot_content(other.apply(batch)) == snapshot_content(reducer.apply(batch))


def test_every_cluster_state_field_is_either_checkpointed_or_explicitly_excluded() -> None:
    """Add a new field to `TimelineReducer.checkpoint` and `TimelineReducer.from_checkpoint`,
    then to this list.
    """
    assert set(vars(TimelineReducer())) == CHECKPOINTED | RESET_ON_RESTORE | DERIVED


def test_empty_cluster_state_round_trips_through_a_checkpoint() -> None:
    assert snapshot_content(
        TimelineReducer.from_checkpoint(TimelineReducer().checkpoint()).snapshot
    ) == snapshot_content(TimelineReducer().snapshot)
