"""The records and groups of the production-like workload are as untidy as real ones."""

import json
from itertools import islice
from statistics import mean, median

import pytest

from tests.support.production.catalogue import (
    AGGREGATES,
    AUDIT,
    IDS,
    ORDERS,
    STUCK_GROUP,
    TOPICS,
    Behaviour,
    TopicSpec,
    Variant,
    groups_of,
)
from tests.support.production.contents import Contents, Record
from tests.support.production.traffic import arrivals

AT = 1_800_000_000.0
BATCH_OVERHEAD = 61
RECORD_OVERHEAD = 10


def records(topic: TopicSpec, count: int, seed: int = 0) -> list[Record]:
    contents = Contents(topic, seed)
    return [contents.record(each.entity, AT + each.at_s) for each in islice(arrivals(topic, seed), count)]


def test_one_topic_mixes_values_of_20_bytes_with_rare_ones_of_60_kb() -> None:
    sizes = [len(each.value) for each in records(AGGREGATES, 100)]
    assert (min(sizes), round(max(sizes), -3)) == (20, 60_000)
    assert median(sizes) < 200
    assert 2 <= sum(size > 50_000 for size in sizes) <= 20


def test_cloud_events_of_one_key_follow_each_order_from_new_to_shipped() -> None:
    contents = Contents(ORDERS, seed=0)
    history = [contents.record(entity, AT) for _ in range(4) for entity in (1007, 1008)]
    events = [json.loads(each.value) for each in history if each.key == b"customer-1007"]
    assert [(each["data"]["orderId"], each["data"]["status"]) for each in events] == [
        ("ord-1007-0", "NEW"),
        ("ord-1007-0", "PAID"),
        ("ord-1007-0", "SHIPPED"),
        ("ord-1007-1", "NEW"),
    ]
    assert {(each["specversion"], each["time"]) for each in events} == {("1.0", "2027-01-15T08:00:00Z")}
    assert len({each["id"] for each in events}) == len(events)


def test_cloud_events_have_headers_and_some_have_non_ascii_text() -> None:
    events = records(ORDERS, 30)
    assert {tuple(each.headers) for each in events} == {("content-type", "traceparent", "app-version")}
    assert {each.value.isascii() for each in events} == {True, False}


def test_multi_line_values_are_indented_json_or_stack_traces() -> None:
    values = [each.value.decode() for each in records(AUDIT, 30)]
    traces = [value for value in values if "\n\tat " in value]
    assert 0 < len(traces) < len(values)
    assert all('\n  "' in value and json.loads(value) for value in values if value not in traces)


def test_poison_record_follows_a_valid_record_in_its_partition() -> None:
    valid, poison = Contents(STUCK_GROUP.topic, seed=0).poisoned(AT)
    assert valid.partition == poison.partition
    assert json.loads(valid.value)
    with pytest.raises(json.JSONDecodeError):
        json.loads(poison.value)


@pytest.mark.parametrize("topic", [ORDERS, AUDIT, AGGREGATES], ids=lambda topic: topic.values.name)
def test_seed_selects_the_contents(topic: TopicSpec) -> None:
    def values(seed: int) -> list[bytes]:
        contents = Contents(topic, seed)
        return [contents.record(entity, AT).value for entity in IDS[:5]]

    assert values(1) == values(1) != values(2)


@pytest.mark.slow
def test_three_replicas_take_less_than_1_gb_per_hour() -> None:
    def bytes_per_s(topic: TopicSpec) -> float:
        overhead = RECORD_OVERHEAD + (0 if topic.is_batched else BATCH_OVERHEAD)
        sizes = (len(each.key + each.value) + len(str(each.headers or "")) for each in records(topic, 100))
        return topic.per_s * (mean(sizes) + overhead)

    assert 3 * 3_600 * sum(bytes_per_s(topic) for topic in TOPICS if topic.per_s) < 1e9


@pytest.mark.parametrize(
    ("variant", "expected"),
    [(Variant.ORDINARY, [Behaviour.SLOW, Behaviour.STUCK]), (Variant.HEALTHY, []), (Variant.IDLE, [])],
)
def test_only_the_ordinary_variant_has_a_slow_and_a_stuck_group(
    variant: Variant, expected: list[Behaviour]
) -> None:
    behaviours = [group.behaviour for group in groups_of(variant)]
    assert [each for each in behaviours if each in (Behaviour.SLOW, Behaviour.STUCK)] == expected
