"""Shell advice as the console shows it."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.reassignments.batched._advice import how_to_continue
from ktui.adapters.changes.shell import with_connection_args
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.text.console_advice import with_console_keys
from ktui.widgets.text.cells import line


@pytest.mark.parametrize("target", [ConnectionConfig(), ConnectionConfig(name="eu. prod")])
def test_advice_shown_in_the_console_names_colon_commands_instead_of_shell_commands(
    target: ConnectionConfig,
) -> None:
    ((run,),) = with_console_keys((line(with_connection_args(how_to_continue(), target)),), str)
    assert "run :balance. " in run.text
    assert run.text.endswith("run :cancel-balance.")
