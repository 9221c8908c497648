"""Exporting topics, and comparing definitions with a cluster whose responses are given."""

from __future__ import annotations

from typing import Any
from unittest.mock import AsyncMock, Mock

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.topic_diff.unchecked import Unchecked
from ktui.adapters.topic_files.drift import find_drift
from ktui.adapters.topic_files.exporting import export_topics
from ktui.adapters.topic_files.model import DeclaredTopic
from ktui.tui.cli.topics.file_diff import correct
from tests.tui.builders import kraft, topic

CONFIGS = {
    name: ConfigValue(name, value, source, is_sensitive=value is None, is_read_only=False)
    for name, value, source in (
        ("retention.ms", "604800000", ConfigSource.DEFAULT),
        ("cleanup.policy", "compact,delete", ConfigSource.TOPIC),
        ("leader.replication.throttled.replicas", "*", ConfigSource.TOPIC),
    )
}
SECRET = {"key": ConfigValue("key", None, ConfigSource.TOPIC, is_sensitive=True, is_read_only=False)}


def cluster() -> Any:
    configs = {"orders": CONFIGS, "denied": AdapterError("denied"), "secret": SECRET}
    side = Mock(topics=kraft(map(topic, configs)).topics)
    side.name = "prod"
    side.configs = AsyncMock(side_effect=lambda names: {name: configs[name] for name in names})
    side.doubts_about_absence = AsyncMock(
        side_effect=lambda names: dict.fromkeys({"hidden"} & {*names}, "denied")
    )
    return side


async def corrections(*topics: DeclaredTopic, also: tuple[str, ...] = ()) -> tuple[list[str | None], int]:
    """Return the command or note for each difference, and the number of things that could not be checked."""
    declared = {each.name: each for each in topics}
    unchecked = Unchecked()
    differences = await find_drift(declared, cluster(), [*declared, *also], unchecked)
    found = [correct(each, declared.get(each.topic), ()) for each in differences]
    return [each.command or each.note for each in found], len(unchecked.lines())


async def test_export_has_only_overrides_and_leaves_out_a_partly_known_topic() -> None:
    side = cluster()
    unchecked = Unchecked()
    exported = await export_topics(side, list(side.topics), unchecked)
    assert exported == [DeclaredTopic("orders", 3, 3, {"cleanup.policy": "compact,delete"})]
    assert len(unchecked.lines()) == 2


async def test_defaults_other_spellings_omitted_counts_and_unnamed_topics_are_no_difference() -> None:
    configs = {"retention.ms": "604800000", "cleanup.policy": "delete, compact"}
    assert await corrections(DeclaredTopic("orders", configs=configs)) == ([], 0)


async def test_what_cannot_be_read_is_unchecked_instead_of_different() -> None:
    misspelled = DeclaredTopic("orders", configs={"cleanup.policy": "compact,delete", "retention.sm": "1"})
    assert await corrections(misspelled, *map(DeclaredTopic, ("denied", "secret", "hidden"))) == ([], 4)


async def test_each_difference_has_its_command() -> None:
    wanted = (
        DeclaredTopic("orders", 6, 2, {"retention.ms": "1"}),
        DeclaredTopic("-new", 2, None, {"a": "b c"}),
    )
    assert (await corrections(*wanted))[0] == [
        "ktui topic alter orders --partitions 6",
        "ktui partition reassign --topic orders --replication-factor 2",
        "ktui config delete cleanup.policy --topic orders",
        "ktui config set retention.ms=1 --topic orders",
        "ktui topic create --partitions 2 --config 'a=b c' -- -new",
    ]


async def test_fewer_partitions_and_an_extra_topic_have_no_command() -> None:
    fewer = DeclaredTopic("orders", 2, configs={"cleanup.policy": "compact,delete"})
    assert (await corrections(fewer, also=("secret",)))[0] == [
        "Kafka cannot remove partitions from orders. Set partitions to 3 in its file.",
        "secret is in no file. Add it with ktui topic export.",
    ]


async def test_config_that_a_command_would_not_set_as_written_has_no_command() -> None:
    wanted = (
        DeclaredTopic("orders", configs={"retention.ms": "7d", "cleanup.policy": "compact\n"}),
        DeclaredTopic("a", configs={"--confirm": "a"}),
        DeclaredTopic("b", configs={"cleanup.policy": "compact,\ndelete"}),
    )
    assert (await corrections(*wanted))[0] == [
        "ktui config set cleanup.policy=compact --topic orders",
        "orders has no command: Kafka needs retention.ms as a number, 604800000 instead of 7d. Correct its file.",
        "a has no command: '--confirm' is not the name of a config. Correct its file.",
        "b has no command: the value of cleanup.policy contains a line break or a control character. Correct its file.",
    ]
