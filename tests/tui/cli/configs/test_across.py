"""`ktui config get` for several topics or brokers."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.common.errors import NoResponseError, RequestError
from ktui.tui.cli.configs import across_brokers, across_topics
from tests.tui.cli.topics.topic_stage import SNAPSHOT

TARGET = ConnectionConfig()
JSON = {"is_all": False, "as_json": True, "as_csv": False}


def configs(source: ConfigSource, **values: str | None) -> dict[str, ConfigValue]:
    named = {name.replace("_", "."): value for name, value in values.items()}
    return {name: ConfigValue(name, value, source, value is None, False) for name, value in named.items()}


@pytest.fixture(autouse=True)
def cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    brokers = tuple(Broker(each, "h", each, None, BrokerState.UP) for each in (1, 2, 3))

    @asynccontextmanager
    async def open_cluster(*_: object, **__: object) -> AsyncIterator[Mock]:
        yield Mock(snapshot=AsyncMock(return_value=replace(SNAPSHOT, brokers=brokers)))

    for module in (across_brokers, across_topics):
        monkeypatch.setattr(module, "open_cluster", open_cluster)


@pytest.mark.parametrize(
    ("keys", "short", "expected", "code"),
    [
        (["a"], configs(ConfigSource.DEFAULT, a="1"), [("topic", ["orders"]), ("default", ["short"])], 0),
        (["a"], configs(ConfigSource.TOPIC, a="1"), [("topic", ["orders", "short"])], 0),
        ([], configs(ConfigSource.DEFAULT, a="2"), [("topic", ["orders"])], 0),
        (["a"], RequestError(29, "DENIED", "denied"), [("topic", ["orders"])], 2),
    ],
)
async def test_topics_are_grouped_by_value_and_source(
    keys, short, expected, code, monkeypatch, capsys
) -> None:
    found = {"orders": configs(ConfigSource.TOPIC, a="1"), "short": short}
    monkeypatch.setattr(KafkaClient, "configs_of_topics", read := AsyncMock(return_value=found))
    assert await across_topics.show_configs_of_topics(TARGET, ["*"], keys, **JSON) == code
    assert read.call_args.args == (["orders", "short"], keys or None)
    assert [
        (each["source"], each["topics"]) for each in json.loads(capsys.readouterr().out)["configs"]
    ] == expected


async def test_brokers_show_only_what_may_differ_and_a_silent_broker_is_a_gap(monkeypatch, capsys) -> None:
    async def on_broker(_, api, broker, request):
        if broker == 3:
            raise NoResponseError("hung")
        same = "TRUE" if broker == 1 else "true"
        return configs(ConfigSource.STATIC, node_id=str(broker), threads=str(broker), same=same, secret=None)

    monkeypatch.setattr(KafkaClient, "on_broker", on_broker)
    assert await across_brokers.compare_brokers(TARGET, (), (), **JSON | {"as_json": False}) == 2
    out, err = capsys.readouterr()
    assert [line.split() for line in out.splitlines()[1:]] == [["secret", *"???"], ["threads", *"12?"]]
    assert "broker 3: hung" in err
