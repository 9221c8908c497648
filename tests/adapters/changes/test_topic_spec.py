from __future__ import annotations

import pytest

from ktui.adapters.changes.topic_spec import (
    CreateTopic,
    format_assignment,
    parse_assignment,
    parse_configs,
    validate_create_topic,
)
from ktui.adapters.common.errors import ConfigError


def test_a_spec_may_leave_everything_to_the_cluster() -> None:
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
def test_a_value_that_cannot_be_used_is_named(spec: CreateTopic, part: str) -> None:
    with pytest.raises(ConfigError) as caught:
        validate_create_topic(spec)
    assert part in str(caught.value)


def test_assignment_as_kafka_topics_takes_it() -> None:
    assert parse_assignment("1:2, 2:3") == ((1, 2), (2, 3))
    assert format_assignment(((1, 2), (2, 3))) == "1:2,2:3"


@pytest.mark.parametrize("text", ["", "1:", "1;2", "1:2,,3", "a", "-1", "²"])
def test_bad_assignment_is_one_sentence(text: str) -> None:
    with pytest.raises(ConfigError, match="Separate brokers with colons"):
        parse_assignment(text)


def test_configs() -> None:
    assert parse_configs(["a=1", "b=x=y", "c="]) == {"a": "1", "b": "x=y", "c": ""}
    with pytest.raises(ConfigError, match="NAME=VALUE"):
        parse_configs(["a"])
    with pytest.raises(ConfigError, match="twice"):
        parse_configs(["a=1", "a=2"])
