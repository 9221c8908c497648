"""Shell completion: the scripts and the completions that they request."""

from __future__ import annotations

import shutil
import subprocess

import pytest

from ktui.tui.profiles.config import config_path
from tests.support.patience import PROCESS_PATIENCE_S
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
