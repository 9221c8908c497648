from dataclasses import replace

import pytest

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.topics.create_fields import BROKERS_DEFAULT, parse_duration
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConfigError
from ktui.tui.views.topics import create_topic
from ktui.tui.views.topics.new_topic import check, parse_topic_form
from tests.tui.builders import kraft, small, topic, without_broker_2

GOOD = {
    "name": "fresh", "partitions": "6", "replication_factor": "3", "min_isr": "2", "retention": "",
    "cleanup": BROKERS_DEFAULT, "configs": "", "assignment": "",
}  # fmt: skip


def errors(**values: str) -> dict[str, str]:
    return check({**GOOD, **values}, small())


def test_valid_topic_form_is_parsed_without_errors() -> None:
    assert errors() == {}
    spec = parse_topic_form(GOOD, default_min_isr=2)
    assert (spec.name, spec.partitions, spec.replication_factor, dict(spec.configs)) == ("fresh", 6, 3, {})


def test_topic_form_sends_the_configs_that_differ_from_the_defaults() -> None:
    values = {
        **GOOD, "min_isr": "3", "retention": "36h", "cleanup": "compact,delete", "partitions": "",
        "configs": "max.message.bytes=9\n\n a = b ",
    }  # fmt: skip
    spec = parse_topic_form(values, default_min_isr=2)
    assert spec.partitions is None
    assert dict(spec.configs) == {
        "min.insync.replicas": "3", "retention.ms": "129600000", "cleanup.policy": "compact,delete",
        "max.message.bytes": "9", "a": "b",
    }  # fmt: skip


@pytest.mark.parametrize(
    ("values", "field", "part"),
    [
        ({"name": "no space"}, "name", "only ASCII letters"),
        ({"name": "orders"}, "name", "already"),
        ({"name": "audit_log"}, "name", "collides with existing topic audit.log"),
        ({"partitions": "0"}, "partitions", "at least 1"),
        ({"replication_factor": "-1"}, "replication_factor", "at least 1"),
        ({"replication_factor": "4", "min_isr": "1"}, "replication_factor", "only 3 brokers are up"),
        ({"retention": "soon"}, "retention", "expected a duration such as 7d"),
        ({"configs": "nonsense"}, "configs", "NAME=VALUE"),
        ({"configs": "a=1\na=2"}, "configs", "specified twice"),
        ({"configs": "min.insync.replicas=1"}, "configs", "in its own field"),
        ({"configs": "cleanup.policy=compact", "cleanup": "delete"}, "configs", "in its own field"),
    ],
)
def test_each_topic_form_error_is_reported_at_its_field(
    values: dict[str, str], field: str, part: str
) -> None:
    found = errors(**values)
    assert set(found) == {field}
    assert part in found[field]


def test_min_isr_that_stops_writes_is_no_field_error_because_it_can_be_confirmed() -> None:
    snapshot = small()
    brokers = tuple(replace(broker, version="3.6") for broker in snapshot.brokers)
    assert check({**GOOD, "replication_factor": "1"}, replace(snapshot, brokers=brokers)) == {}


def test_topic_form_rejects_a_replication_factor_above_the_number_of_registered_brokers() -> None:
    degraded = without_broker_2(small())
    assert check(GOOD, degraded) == {}
    assert set(check({**GOOD, "replication_factor": "4"}, degraded)) == {"replication_factor"}
    assert (
        "only 2 brokers are up" in check(GOOD, replace(degraded, mode=Mode.ZOOKEEPER))["replication_factor"]
    )
    assert check({**GOOD, "replication_factor": "9"}, kraft([], brokers_loaded=False)) == {}


@pytest.mark.parametrize(
    ("text", "milliseconds"),
    [
        ("7d", "604800000"),
        ("36H", "129600000"),
        ("90m", "5400000"),
        ("10s", "10000"),
        ("5ms", "5"),
        ("2 weeks", "1209600000"),
        ("forever", "-1"),
    ],
)
def test_duration_parser_converts_units_to_milliseconds(text: str, milliseconds: str) -> None:
    assert parse_duration(text) == milliseconds


@pytest.mark.parametrize("text", ["", "7", "d", "7x", "-7d", "\u0667d"])
def test_duration_parser_refuses_invalid_text(text: str) -> None:
    with pytest.raises(ValueError, match="expected a duration such as 7d"):
        parse_duration(text)


def test_duration_parser_rejects_a_capital_m_as_ambiguous_between_months_and_minutes() -> None:
    with pytest.raises(ValueError, match="use 5m for five minutes, or 30d for a month"):
        parse_duration("6M")


def test_parsing_the_topic_form_fails_on_a_config_line_without_an_equals_sign() -> None:
    with pytest.raises(ConfigError):
        parse_topic_form({**GOOD, "configs": "nonsense"})


def test_topic_form_detects_a_period_versus_underscore_name_collision_among_1_000_topics() -> None:
    snapshot = kraft([topic(f"some.{i:05d}", 1) for i in range(1_000)])
    assert "collides" in check({**GOOD, "name": "some_00007"}, snapshot)["name"]


def test_partition_count_and_replication_factor_are_ignored_if_replicas_are_assigned_by_hand() -> None:
    spec = parse_topic_form({**GOOD, "assignment": "1:2, 2:3"})
    assert (spec.assignment, spec.partitions, spec.replication_factor) == (((1, 2), (2, 3)), None, None)
    assert errors(assignment="1:2") == {}
    assert "is not a broker ID" in errors(assignment="1:x")["assignment"]
    assert "twice" in errors(assignment="1:1")["assignment"]
    assert errors(assignment="1:77") == {"assignment": "broker 77 does not exist"}


def test_topic_form_prefills_min_isr_2_only_if_it_also_prefills_three_replicas() -> None:
    defaults = TopicDefaults(partitions=1, replication_factor=1, min_isr=1)
    offered = {up: create_topic._InitialValues.choose(defaults, up, None, None) for up in (1, 2, 3)}
    assert [(offer.replicas, dict(offer.overrides)) for offer in offered.values()] == [
        (1, {}),
        (2, {}),
        (3, {"min.insync.replicas": "2"}),
    ]
