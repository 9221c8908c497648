from collections.abc import Mapping, Sequence

from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates.sampling.idle_topics import (
    IdleCheckResult,
    IdleTopics,
    OffsetSample,
    TopicCursor,
    sample_cost_bytes,
)
from tests.adapters.rates.samples import topic

TOPICS = TopicMap.of(topic(f"t{n}", (1, 2)) for n in range(10))


def classify_sample(
    quiet: IdleTopics,
    offsets: Mapping[str, Sequence[int | None]],
    at: float,
    leaders: Sequence[int] = (1, 2),
) -> IdleCheckResult:
    topics = [topic(name, leaders) for name in offsets]
    sample = OffsetSample((each, column(each.table, Column.LEADER)) for each in topics)
    for name, values in offsets.items():
        known = [(index, value) for index, value in enumerate(values) if value is not None]
        if known:
            sample.put(name, *zip(*known, strict=True), at)
    verdict: list[IdleCheckResult] = []
    for _ in quiet.classify(sample, verdict):
        pass
    return verdict[0]


def test_idle_topic_sampling_visits_each_topic_once_per_cycle() -> None:
    walk = TopicCursor()
    seen = list[str]()
    while walk.rounds < 1:
        seen += [each.name for each in walk.next(TOPICS, {}, 3 * sample_cost_bytes(TOPICS.topic_at(0)))]
    assert seen == [f"t{n}" for n in range(10)]


def test_idle_topic_sampling_skips_topics_that_are_known_to_be_active() -> None:
    walk = TopicCursor()
    assert [each.name for each in walk.next(TOPICS, {"t0": 1, "t1": 1}, 1)] == ["t2"]
    assert TopicCursor().next(TopicMap(), {}, 1000) == []
    assert TopicCursor().next(TOPICS, dict.fromkeys((each.name for each in TOPICS), 1), 1e9) == []


def test_topics_are_classified_as_idle_active_or_unknown_from_two_offset_samples() -> None:
    quiet = IdleTopics()
    first = classify_sample(quiet, {"still": [5, 6], "moves": [5, 6], "fails": [5, 6], "cut": [5, 6]}, 100.0)
    assert not first.moved
    assert not first.still
    second = classify_sample(
        quiet, {"still": [5, 6], "moves": [5, 26], "fails": [5, None], "cut": [9, 1]}, 110.0
    )
    assert second.still == [("still", 100.0)]
    assert sorted(second.unsure) == ["cut", "fails"]
    (moved,) = second.moved
    assert moved.track.name == "moves"
    assert moved.since == 100.0
    assert moved.track.rate() == 2
    assert moved.track.moved_at == 110.0


def test_topic_was_idle_throughout_failed_samples_if_its_offsets_are_unchanged() -> None:
    quiet = IdleTopics()
    classify_sample(quiet, {"t": [5, 6]}, 100.0)
    for at in (110.0, 120.0):
        assert classify_sample(quiet, {"t": [5, None]}, at).unsure == ["t"]
    assert quiet.confirm(["t"], 130.0) is None
    assert classify_sample(quiet, {"t": [5, 6]}, 130.0).still == [("t", 100.0)]


def test_idle_topic_detection_starts_over_after_a_failed_offset_sample() -> None:
    quiet = IdleTopics()
    classify_sample(quiet, {"t": [5, 6]}, 100.0)
    classify_sample(quiet, {"t": [5, None]}, 110.0)
    assert classify_sample(quiet, {"t": [5, 900]}, 120.0) == ([], [], [])
    assert classify_sample(quiet, {"t": [5, 900]}, 130.0).still == [("t", 120.0)]


def test_leaderless_partition_is_ignored_when_classifying_a_topic_as_idle_or_active() -> None:
    quiet = IdleTopics()
    classify_sample(quiet, {"t": [5, None]}, 100.0, (1, -1))
    assert classify_sample(quiet, {"t": [5, None]}, 110.0, (1, -1)).still == [("t", 100.0)]
    (moved,) = classify_sample(quiet, {"t": [15, None]}, 120.0, (1, -1)).moved
    assert moved.track.rate() == 1


def test_idle_topic_detection_starts_over_for_a_topic_after_its_offset_sample_is_discarded() -> None:
    quiet = IdleTopics()
    classify_sample(quiet, {"t": [5, 6]}, 100.0)
    quiet.forget(["t"])
    assert classify_sample(quiet, {"t": [50, 60]}, 110.0) == ([], [], [])


def test_confirming_that_a_topic_is_still_idle_advances_its_last_sample_time() -> None:
    quiet = IdleTopics()
    classify_sample(quiet, {"a": [5, 6], "b": [7, 8]}, 100.0)
    assert quiet.confirm(["a", "b"], 110.0) == [("a", 100.0), ("b", 100.0)]
    assert classify_sample(quiet, {"a": [5, 6]}, 120.0).still == [("a", 110.0)]
    (moved,) = classify_sample(quiet, {"b": [7, 28]}, 120.0).moved
    assert moved.since == 110.0
    assert quiet.confirm(["a", "b"], 130.0) is None, "b is not among those that do not move"
