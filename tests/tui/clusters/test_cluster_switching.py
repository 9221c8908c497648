"""The connection settings that a console gets after switching clusters."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import click
import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.live.feed import Feed
from ktui.tui.cli.cluster_switcher import ClusterSwitcher
from ktui.tui.cli.root import command_line
from ktui.tui.cli.target import target_from_options
from ktui.tui.clusters.app import EditProfile
from ktui.tui.connect.choices import KeepCluster
from ktui.tui.tty import terminal
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.clusters.known_clusters import profile

BY_NAME = ConnectionConfig(name="chosen by name")
Starting = Callable[..., tuple[ClusterSwitcher, dict[str, Any]]]


@pytest.fixture
def starting(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Starting]:
    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui" / "config.toml").write_text(
        profile("dev", closed_port()) + profile("prod", closed_port(), 'environment = "production"')
    )
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    for name in ("prepare", "tune_for_responsiveness"):
        monkeypatch.setattr(terminal, name, lambda: None)
    made: list[ClusterSwitcher] = []

    def start(*words: str, keys: tuple[object, ...] = ()) -> tuple[ClusterSwitcher, dict[str, Any]]:
        """`keys` holds the result of the cluster list for each time that it is shown."""
        context = command_line().make_context("ktui", list(words))
        monkeypatch.setattr(click, "get_current_context", lambda **_: context)
        wanted = list(keys)
        monkeypatch.setattr(ClusterSwitcher, "_run_list_app", lambda *_, **__: wanted.pop(0))
        made.append(ClusterSwitcher(context.params, lambda current: BY_NAME))
        return made[-1], context.params

    yield start
    for others in made:
        others.stoppable_for(Feed(ConnectionConfig(parse_addresses(closed_port(), "brokers")))).stop(1.0)


@pytest.mark.parametrize("words", [("--allow-writes",), ("--via", f"socks5://{closed_port()}")])
def test_ktui_asks_which_profile_to_use_if_connection_options_are_given_without_a_cluster(
    starting: Starting, words: tuple[str, ...]
) -> None:
    assert starting(*words)[0].choose_first() is BY_NAME


@pytest.mark.slow
def test_console_keeps_its_command_line_options_after_a_visit_to_the_cluster_list(starting: Starting) -> None:
    others, given = starting("-p", "prod", "--allow-writes", keys=(KeepCluster(),))
    target = target_from_options(given)
    assert others.choose_next(Feed(target), "") is target


@pytest.mark.slow
def test_profile_edit_made_in_the_cluster_list_applies_on_return_to_the_console(
    starting: Starting, monkeypatch: pytest.MonkeyPatch
) -> None:
    def edit(file: Path, name: str) -> None:
        file.write_text(file.read_text() + "read_only = true\n")

    monkeypatch.setattr("ktui.tui.cli.cluster_switcher.edit_profile", edit)
    others, given = starting("-p", "prod", "--allow-writes", keys=(EditProfile("prod"), KeepCluster()))
    target = others.choose_next(Feed(target_from_options(given)), "")
    assert (target.name, target.is_read_only, target.allows_writes) == ("prod", True, False)
