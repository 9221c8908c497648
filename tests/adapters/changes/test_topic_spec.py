import pytest

from ktui.adapters.changes.topic_spec import (
    CreateTopic,
    format_assignment,
    parse_assignment,
    parse_configs,
    validate_create_topic,
)
from ktui.adapters.common.errors import ConfigError


def test_create_topic_with_only_a_name_is_valid() -> None:
    validate_create_topic(CreateTopic("orders"))


@pytest.mark.parametrize(
    ("spec", "part"),
    [
        (CreateTopic("a b"), "Found: space"),
        (CreateTopic("a", 0), "not 0"),
        (CreateTopic("a", -3), "not -3"),
        (CreateTopic("a", 2**31), "2,147,483,648"),
        (CreateTopic("a", 1, 0), "replication factor must be"),
        (CreateTopic("a", 1, 32768), "32,768"),
        (CreateTopic("a", 1, assignment=((1,),)), "cannot be combined with a partition count"),
        (CreateTopic("a", assignment=()), "at least one"),
        (CreateTopic("a", assignment=((1,), ())), "at least one broker"),
        (CreateTopic("a", assignment=((1, 1),)), "twice for partition 0"),
        (CreateTopic("a", assignment=((1, 2), (3,))), "partition 1 has 1"),
        (CreateTopic("a", assignment=((2**31,),)), "invalid broker ID"),
        (CreateTopic("a", configs={"": "1"}), "name is missing"),
        (CreateTopic("a", configs={"k": "\udc80"}), "not valid UTF-8"),
    ],
)
def test_create_topic_validation_names_the_invalid_value(spec: CreateTopic, part: str) -> None:
    with pytest.raises(ConfigError) as caught:
        validate_create_topic(spec)
    assert part in str(caught.value)


def test_replica_assignment_uses_the_kafka_topics_format() -> None:
    assert parse_assignment("1:2, 2:3") == ((1, 2), (2, 3))
    assert format_assignment(((1, 2), (2, 3))) == "1:2,2:3"


@pytest.mark.parametrize("text", ["", "1:", "1;2", "1:2,,3", "a", "-1", "²"])
def test_malformed_replica_assignment_error_explains_the_format(text: str) -> None:
    with pytest.raises(ConfigError, match="Separate brokers with colons"):
        parse_assignment(text)


def test_parse_configs_splits_pairs_and_rejects_malformed_or_duplicate_ones() -> None:
    assert parse_configs(["a=1", "b=x=y", "c="]) == {"a": "1", "b": "x=y", "c": ""}
    with pytest.raises(ConfigError, match="NAME=VALUE"):
        parse_configs(["a"])
    with pytest.raises(ConfigError, match="twice"):
        parse_configs(["a=1", "a=2"])
