"""`ktui user set` and `delete`: password sources, and what is refused before prompting."""

import asyncio
import getpass
import sys
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import click
import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.changes import change_command, run_change
from ktui.tui.cli.users.commands import user
from tests.adapters.changes.scenarios import with_users
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.users import NEW

WHERE = ("-b", "127.0.0.1:9092")


@pytest.fixture
def kafka(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> SimulatedCluster:
    """Return users in which `ann` has a SCRAM-SHA-256 password."""
    kafka = SimulatedCluster()
    with_users(kafka)
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    operator = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.02, 0.005))

    async def reached() -> None:
        return None

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[Any]:
        yield SimpleNamespace(operator=operator, wait_until_reachable=reached)

    monkeypatch.setattr(run_change, "open_cluster", open_cluster)
    monkeypatch.setattr(change_command, "run_command", lambda work: asyncio.run(work()))
    return kafka


def run(*words: str) -> object:
    return user.main([*words, *WHERE], standalone_mode=False)


@pytest.fixture
def typing(monkeypatch: pytest.MonkeyPatch) -> Callable[..., list[str]]:
    """Return a function that queues the answers typed at a terminal and returns the list of prompts."""

    def types(*texts: str) -> list[str]:
        prompts: list[str] = []
        left = list(texts)

        def fake_getpass(prompt: str) -> str:
            prompts.append(prompt)
            return left.pop(0)

        monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
        monkeypatch.setattr(getpass, "getpass", fake_getpass)
        return prompts

    return types


@pytest.mark.slow
def test_scram_password_can_be_read_from_a_file_or_from_the_output_of_a_command(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    file = tmp_path / "password"
    file.write_text(f"{NEW}\n")
    file.chmod(0o600)
    run("set", "bob", "--password-file", str(file), "--mechanism", "scram-sha-256", "--iterations", "5000")
    assert kafka.users["bob"] == {"SCRAM-SHA-256": (5000, NEW)}
    run("set", "ann", "--password-command", f"cat '{file}'")
    assert kafka.users["ann"] == {"SCRAM-SHA-256": (8192, NEW)}
    file.chmod(0o644)
    with pytest.raises(ConfigError, match=r"--password-file: .* is accessible to other users.*chmod 600"):
        run("set", "bob", "--password-file", str(file))


def test_user_set_requires_the_prompted_password_to_be_typed_identically_twice(
    kafka: SimulatedCluster, typing: Callable[..., list[str]]
) -> None:
    prompts = typing(NEW, NEW)
    run("set", "bob")
    assert prompts == ["Password: ", "Confirm password: "]
    assert kafka.users["bob"] == {"SCRAM-SHA-512": (4096, NEW)}
    typing(NEW, "another")
    with pytest.raises(ConfigError, match=r"Passwords do not match\. Nothing was changed"):
        run("set", "ann")
    typing("")
    with pytest.raises(ConfigError, match="No password was entered"):
        run("set", "ann")
    assert len(kafka.changes) == 1


@pytest.mark.parametrize(
    ("words", "why"),
    [
        (("--iterations", "100"), "--iterations: must be from 4,096 to 16,384"),
        (("--mechanism", "PLAIN"), "--mechanism: must be SCRAM-SHA-256 or SCRAM-SHA-512"),
        (
            ("--password-file", "a", "--password-command", "b"),
            "Specify either --password-file or --password-command, not both",
        ),
        (("--password-command", " "), "--password-command: must not be empty"),
        (("--password", "secret"), "No such option"),
    ],
)
def test_invalid_user_options_are_refused_before_the_password_prompt(
    kafka: SimulatedCluster, typing: Callable[..., list[str]], words: tuple[str, ...], why: str
) -> None:
    prompts = typing()
    with pytest.raises(click.UsageError, match=why):
        run("set", "bob", *words)
    assert prompts == []


def test_user_set_requires_a_password_file_or_command_if_there_is_no_terminal(
    kafka: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False)
    with pytest.raises(click.UsageError, match="Use --password-file or --password-command"):
        run("set", "bob")


def test_user_delete_removes_the_scram_user_when_the_name_is_confirmed(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    run("delete", "ann", "--confirm", "ann")
    assert capsys.readouterr().out == "Deleted user ann.\n"
    assert kafka.users == {}
