from collections.abc import Collection

from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.rates.sampling.busy_topics import IDLE_S, SMALL_CLUSTER_PARTITIONS, BusyTopics
from ktui.adapters.rates.tracker import TopicRateTracker
from tests.adapters.rates.samples import topic


def names(tracks: Collection[TopicRateTracker]) -> list[str]:
    return sorted(track.name for track in tracks)


def follow(hot: BusyTopics, topics: TopicMap, watched: Collection[str] = ()) -> set[str]:
    gone: set[str] = set()
    for _ in hot.update_metadata(topics, watched, gone):
        pass
    return gone


LARGE = [topic(f"large-{n:04}", (1, 2, 3)) for n in range(SMALL_CLUSTER_PARTITIONS // 3 + 1)]


def moved(of: Topic, at: float) -> TopicRateTracker:
    track = TopicRateTracker(of)
    track.moved_at = at
    return track


def test_all_topics_of_a_small_cluster_are_tracked_for_rates() -> None:
    hot = BusyTopics(1e6)
    follow(hot, TopicMap.of([topic("a"), topic("b")]))
    assert names(hot.tracks.values()) == ["a", "b"]
    assert hot.drop_idle(1e9) == []
    gone = follow(hot, TopicMap.of([topic("b"), topic("c")]))
    assert gone == {"a"}
    assert names(hot.tracks.values()) == ["b", "c"]


def test_only_on_screen_and_active_topics_are_tracked_for_rates_on_a_large_cluster() -> None:
    hot = BusyTopics(1e6)
    topics = TopicMap.of(LARGE)
    follow(hot, topics, ["large-0007", "not there"])
    assert names(hot.tracks.values()) == ["large-0007"]
    hot.put(moved(LARGE[9], 1000.0))
    assert hot.drop_idle(1000.0 + IDLE_S) == []
    assert names(hot.drop_idle(1001.0 + IDLE_S)) == ["large-0009"]
    follow(hot, topics)
    assert names(hot.drop_idle(1001.0 + IDLE_S)) == ["large-0007"]
    assert not hot.tracks


def test_rate_sampling_schedule_needs_rebuilding_only_after_a_leader_change() -> None:
    hot = BusyTopics(1e6)
    topics = TopicMap.of([topic("a", (1, 2))])
    follow(hot, topics)
    hot.build_schedule()
    follow(hot, topics)
    assert not hot.is_changed
    follow(hot, topics.updated([topic("a", (1, 2))]))
    assert not hot.is_changed
    follow(hot, topics.updated([topic("a", (2, 2))]))
    assert hot.is_changed


def test_rate_tracking_starts_over_when_a_topic_is_recreated() -> None:
    hot = BusyTopics(1e6)
    follow(hot, TopicMap.of([topic("a")]))
    assert follow(hot, TopicMap.of([topic("a", id_=b"2" * 16)])) == {"a"}
    assert "a" in hot.tracks


def test_off_screen_topics_are_sampled_in_turns_if_the_bandwidth_budget_is_exceeded() -> None:
    cost = TopicRateTracker(LARGE[0]).cost_bytes
    hot = BusyTopics(10 * cost)
    follow(hot, TopicMap.of(LARGE), ["large-0000"])
    for each in LARGE[1:28]:
        hot.put(moved(each, 1000.0))
    every, *turns = hot.build_schedule()
    assert names(every) == ["large-0000"]
    assert hot.turns == len(turns) == 3
    assert names(track for turn in turns for track in turn) == [each.name for each in LARGE[1:28]]
    assert max(map(len, turns)) == 9
    assert hot.is_sampled_every_tick(hot.tracks["large-0000"])
    assert not hot.is_sampled_every_tick(hot.tracks["large-0001"])
    assert hot.bytes_per_tick <= 10 * cost


def test_every_poll_samples_all_topics_if_the_bandwidth_budget_allows() -> None:
    hot = BusyTopics(1e6)
    follow(hot, TopicMap.of([topic("a"), topic("b")]), ["a"])
    assert [names(tracks) for tracks in hot.build_schedule()] == [["a", "b"], []]
