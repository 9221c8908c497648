"""Exporting topics, and comparing definitions with a cluster whose responses are given."""

from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.adapters.topics.files.drift import find_drift
from ktui.adapters.topics.files.exporting import export_topics
from ktui.adapters.topics.files.model import DeclaredTopic
from ktui.tui.cli.topics.corrections import correct
from tests.tui.builders import kraft, partition, topic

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
    found = correct(differences, declared, ())
    return [*dict.fromkeys(each.command or each.note for each in found)], len(unchecked.lines())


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
    assert await corrections(*map(DeclaredTopic, ("denied", "secret", "hidden"))) == ([], 3)


async def test_unknown_config_is_a_fault_of_the_file_that_holds_back_the_other_configs() -> None:
    configs = {"cleanup.policy": "delete", "retention.sm": "-1"}
    misspelled = DeclaredTopic("orders", configs=configs, file="a.yaml", config_lines={"retention.sm": 9})
    fault = "the cluster has no topic config retention.sm. Correct a.yaml, line 9."
    note = f"orders has no command for its configs: {fault}"
    assert await corrections(misspelled) == ([note], 0)


@pytest.mark.parametrize(
    ("sizes", "moving", "counts"),
    [
        ((2, 1, 1), (), "1-2"),
        ((2, 2, 3), (), "2-3"),
        ((2, 5, 2), (), "2-5"),
        ((3, 2, 1), (0,), "1-2"),
        ((2, 3, 2), (1,), None),
        ((2, 2, 2), (), None),
    ],
)
async def test_replicas_are_compared_for_every_partition_that_is_not_moving(sizes, moving, counts) -> None:
    rows = [partition(index, range(1, size + 1)) for index, size in enumerate(sizes)]
    side = cluster()
    side.topics = kraft([topic("denied", rows, moving=moving)]).topics
    found = await find_drift({"denied": DeclaredTopic("denied", 3, 2)}, side, ["denied"], Unchecked())
    assert [str(each.target) for each in found] == ([counts] if counts else [])


async def test_each_difference_has_its_command() -> None:
    wanted = (
        DeclaredTopic("orders", 6, 2, {"retention.ms": "1"}),
        DeclaredTopic("-new", 2, None, {"a": "b c"}),
    )
    assert (await corrections(*wanted))[0] == [
        "ktui partition reassign --topic orders --replication-factor 2 --execute",
        "ktui config set retention.ms=1 --delete-config cleanup.policy --topic orders",
        "ktui topic alter orders --partitions 6",
        "ktui topic create --partitions 2 --config 'a=b c' -- -new",
    ]


async def test_fewer_partitions_and_an_extra_topic_have_no_command() -> None:
    fewer = DeclaredTopic("orders", 2, configs={"cleanup.policy": "compact,delete"})
    assert (await corrections(fewer, also=("secret",)))[0] == [
        "Kafka cannot remove partitions from orders. Set partitions to 3 in its file.",
        "secret is in no file. Add it with ktui topic export.",
    ]


@pytest.mark.parametrize(
    ("key", "value", "fault"),
    [
        ("retention.ms", "7d", "Kafka needs retention.ms as a number, 604800000 instead of 7d"),
        ("retention.ms", "86400000.0", "Kafka needs retention.ms as a whole number"),
        ("flush.ms", "9223372036854776000", "Kafka needs flush.ms as a whole number"),
        ("--confirm", "a", "'--confirm' is not the name of a config"),
        ("cleanup.policy", "compact,\ndelete", "the value of cleanup.policy contains a line break"),
    ],
)
async def test_config_that_a_command_would_not_set_as_written_has_no_command(key, value, fault) -> None:
    (note,), _ = await corrections(DeclaredTopic("new", configs={key: value}))
    assert str(note).startswith(f"new has no command: {fault}")


async def test_configs_are_corrected_together_or_not_at_all() -> None:
    wanted = {"cleanup.policy": "compact\n"}
    found, _ = await corrections(DeclaredTopic("orders", configs=wanted))
    assert found == ["ktui config set cleanup.policy=compact --topic orders"]
    (note,), _ = await corrections(DeclaredTopic("orders", configs=wanted | {"retention.ms": "forever"}))
    assert str(note).startswith("orders has no command for its configs: Kafka needs retention.ms")
