import pytest

from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import ScriptedCluster, counts, topic, without
from tests.adapters.events.small_store import small_memory


@pytest.mark.slow
def test_timeline_drops_its_oldest_events_at_the_memory_limit_and_reports_how_many() -> None:
    scripted = small_memory()
    scripted.load(topic("a"))
    for number in range(200):
        scripted.wait(60)
        isr = (1, 3) if number % 2 == 0 else (1, 2, 3)
        scripted.apply(scripted.topics(topic("a", partition(0, isr=isr), partition(1, 2), partition(2, 3))))
    scripted.wait(60)
    view = scripted.reducer.timeline.view
    assert view.kept + view.dropped == len(scripted.entries) == 200
    assert 20 < view.kept < 60
    last = view.groups[-1].entry(0)
    assert last.seq == 200
    assert view.since is not None
    assert view.since <= view.groups[0].started_at


@pytest.mark.slow
def test_outage_that_exceeds_the_timeline_memory_limit_is_reduced_to_a_summary() -> None:
    scripted = small_memory()
    large = topic("a", *(partition(index, 2) for index in range(4_000)))
    scripted.load(large)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(large, 2)))
    scripted.wait(1)
    (event_group,) = scripted.event_groups
    assert counts(event_group) == {"broker-left": 1, "leader-moved": 4_000, "isr-shrank": 4_000}
    assert (event_group.size, event_group.dropped) == (1, 8_000)
    assert len(scripted.entries) == 8_001


def test_timeline_snapshot_is_not_rebuilt_if_a_poll_finds_no_changes() -> None:
    scripted = ScriptedCluster()
    scripted.load(topic("a"))
    before = scripted.reducer.timeline.view
    scripted.wait(10)
    scripted.apply(scripted.brokers(1, 2, 3), scripted.topics(topic("a"), is_complete=True))
    assert scripted.reducer.timeline.view is before
    assert scripted.reducer.timeline.due is None


@pytest.mark.slow
def test_event_group_without_a_known_cause_is_dropped_if_it_exceeds_the_memory_limit() -> None:
    scripted = small_memory()
    large = topic("a", *(partition(index, 2) for index in range(4_000)))
    scripted.load(large)
    scripted.apply(scripted.topics(topic("a", *(partition(index, 1) for index in range(4_000)))))
    scripted.wait(5)
    view = scripted.reducer.timeline.view
    assert (view.groups, view.kept, view.dropped, len(scripted.entries)) == ((), 0, 4_000, 4_000)
    scripted.apply(scripted.topics(large))
    assert counts(scripted.event_groups[0]) == {"leader-moved": 4_000}
