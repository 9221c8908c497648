import pytest

from ktui.adapters.cluster.disk_sizes import SizeStore
from ktui.adapters.cluster.events import LogDirsObserved
from ktui.adapters.cluster.topics import Topic, TopicMap
from tests.adapters.cluster.clusters import stamp, topic


def observed(broker: int, **sizes: int) -> LogDirsObserved:
    return LogDirsObserved(stamp(), broker, (), {name: {0: size} for name, size in sizes.items()})


def test_topic_size_is_the_sum_of_its_leader_replicas() -> None:
    store = SizeStore()
    topics = TopicMap.of([topic("a"), topic("b")])
    store.take(observed(1, a=100, b=0))
    store.take(observed(2, a=999, b=999))
    assert store.follow(topics).by_topic == {"a": 100, "b": 0}


def test_topic_size_is_unknown_if_the_size_of_one_partition_is_missing() -> None:
    store = SizeStore()
    topics = TopicMap.of([topic("a", 2)])
    store.take(observed(1, a=100))
    assert store.follow(topics).by_topic == {}


def test_unchanged_topic_sizes_reuse_the_cached_size_map() -> None:
    store = SizeStore()
    topics = TopicMap.of([topic("a")])
    store.take(observed(1, a=100))
    first = store.follow(topics)
    store.take(observed(1, a=100))
    assert store.follow(topics) is first
    store.take(observed(1, a=101))
    assert store.follow(topics).revision == first.revision + 1


def test_topic_size_is_known_even_if_log_dirs_arrive_before_the_topic_metadata() -> None:
    store = SizeStore()
    store.take(observed(1, a=100))
    assert store.follow(TopicMap()).by_topic == {}
    assert store.follow(TopicMap.of([topic("a")])).by_topic == {"a": 100}


def test_adding_or_removing_a_topic_does_not_recompute_other_sizes(monkeypatch: pytest.MonkeyPatch) -> None:
    store = SizeStore()
    topics = TopicMap.of([topic("a"), topic("b")])
    store.take(observed(1, a=100, b=7, c=5))
    store.follow(topics)
    summed = list[str]()
    original = SizeStore._topic_bytes

    def counted(self: SizeStore, of: Topic) -> int | None:
        summed.append(of.name)
        return original(self, of)

    monkeypatch.setattr(SizeStore, "_topic_bytes", counted)
    topics = topics.updated([topic("c"), topic("unknown")])
    assert store.follow(topics).by_topic == {"a": 100, "b": 7, "c": 5}
    assert summed == ["c", "unknown"]
    assert store.follow(topics.updated(removed=["a"])).by_topic == {"b": 7, "c": 5}
    assert summed == ["c", "unknown"]
