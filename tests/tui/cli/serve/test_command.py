"""The command that starts a visitor's console, and how that console exits."""

import sys
from pathlib import Path
from typing import Any, Final
from unittest.mock import Mock

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.console import exit_console
from ktui.tui.cli.root import command_line
from ktui.tui.cli.serve.command import serve, visitor_command

NOTHING: Final[dict[str, Any]] = {
    "bootstrap_server": "b1:9092", "zookeeper": None, "profile": None, "read_only": False, "allow_writes": True,
    "live_log": None, "timeout_s": 10.0, "expect_cluster_id": "abc",
}  # fmt: skip


def test_web_visitor_gets_a_read_only_console_of_the_same_cluster() -> None:
    words = visitor_command(NOTHING)
    assert words[words.index("ktui") + 1] == "--read-only"
    assert "--allow-writes" not in words
    assert words[words.index("--bootstrap-server") + 1] == "b1:9092"
    assert words[words.index("--expect-cluster-id") + 1] == "abc"


@pytest.mark.slow
def test_serve_with_a_profile_ignores_the_bootstrap_server_environment_variable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pytest.importorskip("textual_serve")
    from ktui.tui.cli.serve.web_server import ConsoleServer

    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui" / "config.toml").write_text('[profiles.a]\nbootstrap_servers = ["b1:9092"]')
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("KTUI_BOOTSTRAP_SERVER", "other:9092")
    monkeypatch.setattr(sys, "stdin", sys.stdin)
    commands: list[str] = []
    monkeypatch.setattr(ConsoleServer, "serve", lambda page: commands.append(page.command))
    serve.main(["-p", "a"], standalone_mode=False)
    assert "--profile a" in commands[0]
    assert "other:9092" not in commands[0]


@pytest.mark.parametrize("before", [0, 5])
def test_serve_passes_the_connect_and_schema_registry_options_to_each_browser_console(
    before: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    pytest.importorskip("textual_serve")
    from ktui.tui.cli.serve.web_server import ConsoleServer

    monkeypatch.setattr(sys, "stdin", sys.stdin)
    commands: list[str] = []
    monkeypatch.setattr(ConsoleServer, "serve", lambda page: commands.append(page.command))
    words = ["--kafka-connect", "http://127.0.0.1:1", "--schema-registry", "http://127.0.0.1:2", "--utc"]
    command_line().main(
        [*words[:before], "serve", "-b", "127.0.0.1:3", *words[before:]], standalone_mode=False
    )
    for option in (" ".join(words[:2]), " ".join(words[2:4]), "--utc"):
        assert option in commands[0]


@pytest.mark.parametrize(("error", "code"), [(BrokenPipeError(), 129), (KeyError(), 2)])
def test_served_console_exits_129_without_an_error_report_on_a_broken_pipe(
    error: Exception, code: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TEXTUAL_DRIVER", "textual.drivers.web_driver:WebDriver")
    monkeypatch.setattr("ktui.tui.tty.terminal.leave", lambda code, _: sys.exit(code))
    monkeypatch.setattr("ktui.tui.cli.console.report_internal_error", lambda _: 2)
    with pytest.raises(SystemExit, match=f"^{code}$"):
        exit_console(Mock(failure=error), Mock())


def test_serve_does_not_start_with_an_invalid_config_file(tmp_path, monkeypatch):
    pytest.importorskip("textual_serve")
    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui" / "config.toml").write_text("[")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setattr(sys, "stdin", sys.stdin)
    monkeypatch.setattr("ktui.tui.cli.serve.web_server.ConsoleServer.serve", lambda _: None)
    with pytest.raises(ConfigError, match=r"config\.toml"):
        serve.main(["-b", "127.0.0.1:1"], standalone_mode=False)
