"""Shell completion: the scripts and the completions that they request."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from ktui.tui.profiles.config import config_path
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import Terminal
from tests.tui.cli.ktui_runner import ktui


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_script_is_valid_for_its_shell(shell: str) -> None:
    done = ktui("completion", shell)
    assert (done.returncode, done.stderr) == (0, "")
    assert f"_KTUI_COMPLETE={shell}_complete" in done.stdout
    if shutil.which(shell):
        subprocess.run([shell, "-n"], input=done.stdout, text=True, check=True, timeout=PROCESS_PATIENCE_S)


@pytest.mark.parametrize(
    ("words", "place", "expected"),
    [("ktui sta", 1, "status"), ("ktui topic de", 2, "describe"), ("ktui status --js", 2, "--json")],
)
def test_shell_completion_offers_commands_and_options(words: str, place: int, expected: str) -> None:
    done = ktui(_KTUI_COMPLETE="bash_complete", COMP_WORDS=words, COMP_CWORD=str(place))
    assert f"plain,{expected}" in done.stdout.split()


def test_shell_completion_offers_profile_names() -> None:
    config_path().parent.mkdir(parents=True)
    config_path().write_text("[profiles.prod-eu]\nzookeeper = 'h:1'\n[profiles.test]\nzookeeper = 'h:1'\n")
    done = ktui(_KTUI_COMPLETE="bash_complete", COMP_WORDS="ktui -p pr", COMP_CWORD="2")
    assert done.stdout.split() == ["plain,prod-eu"]


def test_completion_refuses_an_unknown_shell_and_lists_the_supported_ones() -> None:
    done = ktui("completion", "tcsh")
    assert done.returncode == 2
    assert "bash" in done.stderr


@pytest.mark.parametrize(
    ("words", "kind"),
    [
        ("-c", "file"),
        ("status --server-config", "file"),
        ("topic restore", "file"),
        ("topic delete orders --backup", "dir"),
        ("group reset billing --from-file", "file"),
        ("user set alice --password-file", "file"),
        ("schema register orders-value", "file"),
        ("connector create sink", "file"),
        ("mirror status --source", None),
    ],
)
def test_paths_are_left_to_the_shell(words: str, kind: str | None) -> None:
    # Completion changes the commands' parameters, so it needs a process of its own.
    place = str(len(words.split()) + 1)
    done = ktui(_KTUI_COMPLETE="bash_complete", COMP_WORDS=f"ktui {words} cl", COMP_CWORD=place)
    assert done.stdout.split() == ([f"{kind},cl"] if kind else [])


@pytest.mark.parametrize(
    ("shell", "option", "setup"),
    [
        ("bash", "--norc", 'eval "$(ktui completion bash)"'),
        ("zsh", "-f", 'eval "$(ktui completion zsh)"'),
        ("fish", "--private", "ktui completion fish | source"),
    ],
)
def test_tab_completes_a_file_name_in_a_real_shell(shell, option, setup, tmp_path, monkeypatch) -> None:
    if not (program := shutil.which(shell)):
        pytest.skip(f"needs {shell}")
    (tmp_path / "client.properties").touch()
    monkeypatch.chdir(tmp_path)
    env = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    with Terminal([program, option], env=env) as terminal:
        terminal.type(f"{setup} && echo load''ed\r")
        terminal.wait_for("loaded")
        terminal.type("ktui status -c clie\t --json")
        terminal.wait_for(lambda lines: any(re.search("client.properties +--json", line) for line in lines))


@pytest.mark.parametrize(("shell", "option"), [("bash", "--norc"), ("zsh", "-f")])
def test_tab_completes_after_colons_and_equals_signs(shell, option, tmp_path, monkeypatch) -> None:
    if not (program := shutil.which(shell)):
        pytest.skip(f"needs {shell}")
    (tmp_path / "saved.gz").touch()
    monkeypatch.chdir(tmp_path)
    env = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    with Terminal([program, option], env=env) as terminal:
        terminal.type(f"PS1='> '; eval \"$(ktui completion {shell})\" && echo load''ed\r")
        terminal.wait_for("loaded")
        terminal.type("ktui topic restore -b 127.0.0.1:1 sav\t--log-level=deb\t")
        terminal.wait_for("saved.gz --log-level=debug")


def test_bash_completes_after_a_tilde_a_separator_and_a_redirection(tmp_path, monkeypatch) -> None:
    (tmp_path / "lines.txt").touch()
    (tmp_path / "bin").symlink_to(Path(sys.executable).parent)
    monkeypatch.chdir(tmp_path)
    with Terminal([shutil.which("bash"), "--norc"], env={"HOME": str(tmp_path)}) as terminal:
        terminal.type("PS1='> '; eval \"$(~/bin/ktui completion bash)\" && echo load''ed\r")
        terminal.wait_for("loaded")
        terminal.type("~/bin/ktui produce t --key-separator : --null-m\tx < li\t")
        terminal.wait_for(": --null-marker x < lines.txt")


@pytest.mark.skipif(not shutil.which("fish"), reason="needs fish")
@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        ("-c ~/cl", "~/client.properties"),
        ("--command-config=cl", "--command-config=client.properties"),
        ("--log-level=deb", "--log-level=debug"),
        ("topi", "topic\tList, describe"),
    ],
)
def test_fish_keeps_prefixes_and_whole_descriptions(typed, offered, tmp_path) -> None:
    (tmp_path / "client.properties").touch()
    env = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    command = ["fish", "-c", f"ktui completion fish | source; complete -C'ktui {typed}'"]
    output = subprocess.check_output(
        command, cwd=tmp_path, env=os.environ | env, text=True, timeout=PROCESS_PATIENCE_S
    )
    assert output.startswith(offered)
