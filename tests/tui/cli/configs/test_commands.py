import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import AlterConfigs
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes import change_command
from ktui.tui.cli.configs import commands
from ktui.tui.cli.configs import reading as config_reading
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.foreign import Foreign
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.ktui_runner import ktui


async def test_config_json_keeps_special_characters_in_values(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    value = "no\u00a0break, joined\u200d, \x1b[1m"
    kafka = SimulatedCluster()
    with_orders(kafka)
    kafka.configs |= {"orders": {"note": value}}

    async def snapshot() -> None:
        return

    @asynccontextmanager
    async def open_cluster(_: ConnectionConfig, **__: object) -> AsyncIterator[SimpleNamespace]:
        yield SimpleNamespace(operator=SimpleNamespace(admin=kafka.admin), snapshot=snapshot)

    monkeypatch.setattr(config_reading, "open_cluster", open_cluster)
    await config_reading.show_configs(
        ConnectionConfig(),
        ConfigOwner.topic("orders"),
        ("retention.ms", "note"),
        is_all=False,
        is_documented=False,
        as_json=True,
    )
    entries = json.loads(capsys.readouterr().out)["configs"]
    assert [entry["name"] for entry in entries] == ["note", "retention.ms"]
    assert entries[0]["value"] == value


A, B = (AlterConfig(ConfigOwner.topic(name), {"retention.ms": "86400000"}) for name in ("a", "b"))
WITHOUT = AlterConfig(ConfigOwner.topic("a"), deletes=("retention.ms",))


@pytest.mark.parametrize(
    ("words", "change"),
    [
        ("set --topic a retention.ms=1d", A),
        ("set --topic a --topic b --topic a retention.ms=1d", AlterConfigs((A, B))),
        ("delete --topic a retention.ms", WITHOUT),
        ("delete --broker 3 x", AlterConfig(ConfigOwner.broker(3), deletes=("x",))),
        ("set --broker-defaults x=1", AlterConfig(ConfigOwner.all_brokers(), {"x": "1"})),
        ("set --topic a --broker 3 x=1", None),
        ("set x=1", None),
    ],
)
def test_config_set_and_delete_build_a_single_change_for_all_named_resources(
    monkeypatch: pytest.MonkeyPatch, words: str, change: Change | None
) -> None:
    changes: list[Change] = []
    monkeypatch.setattr(
        "ktui.tui.cli.changes.change_command.change_cluster",
        lambda target, change, **_: changes.append(change),
    )
    monkeypatch.setattr(change_command, "run_command", lambda work: work())
    ended = CliRunner().invoke(commands.config, [*words.split(), "-b", "h:1"])
    assert (changes, ended.exit_code) == (([], 2) if change is None else ([change], 0))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "has_hint"), [("retention.ms", True), ("--topic retention.ms", False), ("ordres", False)]
)
def test_config_get_names_the_topic_option_if_a_missing_topic_looks_like_a_config(
    words: str, has_hint: bool
) -> None:
    with Foreign() as server:
        done = ktui("config", "get", *words.split(), "-b", str(server.address))
    assert (done.returncode, "does not exist" in done.stderr, "--topic" in done.stderr) == (1, True, has_hint)
