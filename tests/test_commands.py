"""A forked command behaves like a new process, and never replaces the first real start."""

import os
import socket
import subprocess

import pytest

from tests.support.programs import commands
from tests.support.programs.commands import run_command
from tests.support.programs.fork_server import ForkServer
from tests.support.programs.terminal import ktui

pytestmark = pytest.mark.slow


def test_command_is_forked_only_after_a_real_start_has_succeeded(tmp_path, monkeypatch):
    forked = []
    run = ForkServer.run
    monkeypatch.setattr(commands, "_succeeded", tmp_path)
    monkeypatch.setattr(
        ForkServer, "run", lambda self, words, *rest: forked.append(words[1]) or run(self, words, *rest)
    )

    def results():
        return [vars(run_command(ktui("completion", shell))) for shell in ("unknown", "bash")]

    real = results()
    assert ([each["returncode"] for each in real], forked) == ([2, 0], [])
    assert results() == real
    run_command(ktui("completion", "zsh"), env={**os.environ, "TZ": "Pacific/Chatham"})
    assert forked == ["unknown", "bash"]


def test_forked_command_is_killed_at_its_timeout():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        words = ["topic", "list", "-b", f"127.0.0.1:{silent.getsockname()[1]}", "--timeout", "3600"]
        with pytest.raises(subprocess.TimeoutExpired):
            commands._server().run(words, dict(os.environ), bytes(1 << 20), 0.2)
