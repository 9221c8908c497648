"""Topics that a cluster does not list."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from ktui.adapters.topic_diff.compare import compare_topics
from ktui.adapters.topic_diff.unchecked import Unchecked


def side_without_topics(name: str, hidden: str) -> Any:
    async def configs(_: list[str]) -> dict[str, Any]:
        return {}

    async def doubts_about_absence(names: list[str]) -> dict[str, str]:
        return {topic: "denied" for topic in names if topic == hidden}

    return SimpleNamespace(name=name, topics={}, configs=configs, doubts_about_absence=doubts_about_absence)


async def test_topic_diff_does_not_report_a_topic_as_deleted_if_describe_is_denied():
    sides = side_without_topics("prod", "secret"), side_without_topics("standby", "a.secret")
    unchecked = Unchecked()
    comparison = await compare_topics(*sides, {"secret": "a.secret", "old": "a.old"}, unchecked)
    assert (comparison.differences, comparison.absent_on_source) == ((), {"old"})
    assert unchecked.lines() == ("existence of secret on prod: denied",)
