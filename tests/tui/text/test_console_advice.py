"""Shell advice as the console shows it."""

from __future__ import annotations

import random
import shlex
import subprocess

import pytest

from ktui.adapters.changes.reassignments.batched.advice import how_to_continue
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.text.console_commands import wrap_command
from ktui.widgets.text.cells import line
from tests.support.leftovers.changes import with_connection_args
from tests.support.leftovers.console_advice import with_console_keys


@pytest.mark.parametrize("target", [ConnectionConfig(), ConnectionConfig(name="eu. prod")])
def test_advice_shown_in_the_console_names_colon_commands_instead_of_shell_commands(
    target: ConnectionConfig,
) -> None:
    ((run,),) = with_console_keys((line(with_connection_args(how_to_continue(), target)),), str)
    assert "run :balance. " in run.text
    assert run.text.endswith("run :cancel-balance.")


def test_shell_reads_a_wrapped_command_as_the_original() -> None:
    seeded = random.Random(1)
    script, expected = [], []
    for _ in range(200):
        alphabet = seeded.choice(["ab-.:,", "ab '\"\\$"])
        words = ["".join(seeded.choices(alphabet, k=seeded.choice([1, 9, 40, 150]))) for _ in range(4)]
        width = seeded.randrange(20, 100)
        lines = wrap_command(shlex.join(["printf", r"%s\n", *words]), width, "  ")
        assert max(map(len, lines)) <= width + 2
        script += lines
        expected += words
    shell = subprocess.run(["sh"], input="\n".join(script), capture_output=True, text=True, check=True)
    assert shell.stdout.splitlines() == expected
