"""Switching to another cluster from the console."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import click
import pytest
from platformdirs import user_config_path

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.tui.cli import console
from ktui.tui.cli.choose_cluster import ClusterPicker
from ktui.tui.cli.options import add_connection_options
from ktui.tui.connect.choices import UseProfile, UseTarget

TYPED = ConnectionConfig(bootstrap_servers=(Address("other", 9092),))


@pytest.fixture
def picker_for(monkeypatch: pytest.MonkeyPatch) -> Callable[..., ClusterPicker | None]:
    """Return a function that starts a console with the given arguments and returns its picker, which picks
    TYPED."""
    form = SimpleNamespace(run=lambda: UseTarget(TYPED), failure=None)
    monkeypatch.setattr("ktui.tui.cli.choose_cluster.ConnectApp", lambda *_, **__: form)
    given: list[ClusterPicker | None] = []

    def run_console(_: ConnectionConfig, *, ask: ClusterPicker | None, **__: Any) -> int:
        given.append(ask)
        return 0

    monkeypatch.setattr(console, "run_console", run_console)

    @click.command
    @add_connection_options
    def opened(**options: Any) -> None:
        console.console(options)

    def started(*words: str) -> ClusterPicker | None:
        opened.main(["-b", "one:9092", *words], standalone_mode=False)
        return given.pop()

    return started


def test_safety_options_such_as_read_only_apply_to_a_cluster_entered_in_the_connect_form(
    picker_for: Callable[..., ClusterPicker | None],
) -> None:
    picker = picker_for("--read-only", "--expect-cluster-id", "abc")
    assert picker is not None
    chosen = picker(None)
    assert chosen.bootstrap_servers == TYPED.bootstrap_servers
    assert (chosen.is_read_only, chosen.expect_cluster_id) == (True, "abc")


def test_option_to_follow_the_metadata_log_applies_to_a_cluster_entered_in_the_connect_form(
    picker_for: Callable[..., ClusterPicker | None],
) -> None:
    pickers = [picker_for("--live-log"), picker_for()]
    assert [picker(None).live_log for picker in pickers if picker is not None] == [True, False]


CONFIG = """
[profiles.staging]
bootstrap_servers = "staging:9092"
[profiles.prod]
bootstrap_servers = "prod:9092"
environment = "production"
read_only = true
expect_cluster_id = "of prod"
"""


@pytest.mark.parametrize("typed", ["--allow-writes", "--expect-cluster-id=abc", "--live-log"])
def test_options_such_as_allow_writes_are_dropped_when_switching_to_another_cluster(
    picker_for: Callable[..., ClusterPicker | None], typed: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = user_config_path("ktui", appauthor=False) / "config.toml"
    file.parent.mkdir(parents=True)
    file.write_text(CONFIG)
    picker = picker_for(typed)
    assert picker is not None
    left = ConnectionConfig(bootstrap_servers=(Address("one", 9092),))
    typed_cluster = picker(left)
    assert (typed_cluster.expect_cluster_id, typed_cluster.live_log) == (None, False)

    form = SimpleNamespace(run=lambda: UseProfile("prod"), failure=None)
    monkeypatch.setattr("ktui.tui.cli.choose_cluster.ConnectApp", lambda *_, **__: form)
    with click.Context(click.Command("ktui")):
        prod = picker(left)
    assert (prod.is_locked, prod.is_read_only, prod.live_log) == (True, True, False)
    assert prod.expect_cluster_id == "of prod"


def test_browser_session_cannot_switch_clusters(
    picker_for: Callable[..., ClusterPicker | None], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TEXTUAL_DRIVER", "textual.drivers.web_driver:WebDriver")
    assert picker_for("--read-only") is None
