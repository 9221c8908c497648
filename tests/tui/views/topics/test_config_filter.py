"""The `config:` filter of the Topics screen."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.tui.lists.topic_configs import TopicConfigs
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.scripted_feed import SilentPool


def retention(value: str, source: ConfigSource) -> dict[str, ConfigValue]:
    return {"retention.ms": ConfigValue("retention.ms", value, source, False, False)}


FOREVER = retention("-1", ConfigSource.TOPIC)
WEEK = retention("604800000", ConfigSource.DEFAULT)


@pytest.mark.parametrize(
    ("condition", "results"),
    [
        ("retention.ms=-1", [True, False]),
        ("retention.ms=7d", [False, True]),
        ("retention.ms", [True, False]),
        ("*", [True, False]),
        ("retention", [False, False]),
    ],
)
def test_condition_is_an_effective_value_or_an_override(condition: str, results: list[bool]) -> None:
    configs = TopicConfigs({"a": FOREVER, "b": WEEK})
    assert [configs.meets(name, condition) for name in "abc"] == [*results, None]


@pytest.mark.slow
async def test_configs_are_read_once_and_an_unknown_topic_passes_no_filter(monkeypatch) -> None:
    snapshot = small()
    first, second, *_ = (topic.name for topic in snapshot.topics if not topic.belongs_to_kafka)
    monkeypatch.setattr(
        KafkaClient, "configs_of_topics", read := AsyncMock(return_value={first: FOREVER, second: WEEK})
    )
    cluster = SimpleNamespace(pool=SilentPool(), target=ConnectionConfig())
    async with console(snapshot, cluster=cluster, size=(120, 30), first_screen="topics") as ui:
        await ui.until(lambda: first in ui.text)
        assert not read.called
        await ui.command("filter config:retention.ms=-1")
        await ui.until(lambda: "unknown)" in ui.text and first in ui.text and second not in ui.text)
        await ui.command("filter !config:retention.ms=-1")
        await ui.until(lambda: " 1 of " in ui.text and second in ui.text and first not in ui.text)
        assert read.call_count == 1
