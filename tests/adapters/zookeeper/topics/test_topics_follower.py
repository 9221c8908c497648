import pytest

from ktui.adapters.zookeeper.topics.topics_follower import ChangedTopics

STATE = "/brokers/topics/{}/partitions/{}/state"


def test_changed_znode_paths_are_grouped_by_topic_without_duplicates() -> None:
    changed = ChangedTopics()
    for topic, partition in (("b", 2), ("a", 0), ("b", 0), ("b", 2)):
        assert changed.add_path(STATE.format(topic, partition))
    assert changed.add_path("/brokers/topics/c")
    assert changed.take(100) == {"b": {0, 2}, "a": {0}, "c": set()}
    assert not changed
    assert changed.take(100) == {}


@pytest.mark.parametrize(
    "path",
    [
        "/brokers/topics", "/brokers/topics/a/partitions", "/brokers/topics/a/partitions/0",
        "/brokers/topics/a/partitions/x/state", "/brokers/topics/a/partitions/0/other", "/admin/delete_topics/a", "/",
    ],
)  # fmt: skip
def test_topic_change_tracking_ignores_unrelated_znode_paths(path: str) -> None:
    changed = ChangedTopics()
    assert not changed.add_path(path)
    assert not changed


def test_changed_topics_are_dequeued_oldest_first_in_batches_of_limited_size() -> None:
    changed = ChangedTopics()
    for number in range(100):
        changed.add_path(STATE.format(f"t{number}", number))
    assert list(changed.take(10)) == [f"t{number}" for number in range(5)]
    assert changed
    assert len(changed.take(1_000)) == 95
