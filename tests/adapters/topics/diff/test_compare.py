"""Topics that a cluster does not list, and topics whose partitions differ."""

from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.topics.diff.compare import compare_topics
from ktui.adapters.topics.diff.safety import is_weaker
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.tui.exports.differences import difference_document
from tests.tui.builders import partition, topic


def side_without_topics(name: str, hidden: str) -> Any:
    async def configs(_: list[str]) -> dict[str, Any]:
        return {}

    async def doubts_about_absence(names: list[str]) -> dict[str, str]:
        return {each: "denied" for each in names if each == hidden}

    return SimpleNamespace(name=name, topics={}, configs=configs, doubts_about_absence=doubts_about_absence)


async def test_topic_diff_does_not_report_a_topic_as_deleted_if_describe_is_denied():
    sides = side_without_topics("prod", "secret"), side_without_topics("standby", "a.secret")
    unchecked = Unchecked()
    comparison = await compare_topics(*sides, {"secret": "a.secret", "old": "a.old"}, unchecked)
    assert (comparison.differences, comparison.absent_on_source) == ((), {"old"})
    assert unchecked.lines() == ("existence of secret on prod: denied",)


@pytest.mark.parametrize(
    ("source", "target", "expected"),
    [
        ((2, 2), (2, 1), [(2, 2, 1, 2, True)]),
        ((2, 2), (2, 3), [(2, 2, 2, 3, False)]),
        ((2, 1), (1, 2), [(1, 2, 1, 2, False)]),
        ((2, 1), (2, 1), []),
    ],
)
async def test_replica_counts_of_all_partitions_are_compared(source, target, expected) -> None:
    sides = side_without_topics("prod", ""), side_without_topics("standby", "")
    for side, sizes in zip(sides, (source, target), strict=True):
        side.topics["a"] = topic("a", [partition(n, range(1, size + 1)) for n, size in enumerate(sizes)])
    differences = (await compare_topics(*sides, {"a": "a"}, Unchecked())).differences
    keys = ("source", "source_max", "target", "target_max")
    assert [(*map(difference_document(one).get, keys), is_weaker(one)) for one in differences] == expected
