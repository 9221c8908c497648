"""Shell advice as the console shows it."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.reassignments.batched.journal import HOW_TO_CONTINUE
from ktui.adapters.changes.shell import with_connection_args
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.text.console_advice import with_console_keys
from ktui.widgets.text.cells import line


@pytest.mark.parametrize("target", [ConnectionConfig(), ConnectionConfig(name="eu. prod")])
def test_console_advice_replaces_shell_commands_and_their_options_with_console_commands(
    target: ConnectionConfig,
) -> None:
    ((run,),) = with_console_keys((line(with_connection_args(HOW_TO_CONTINUE, target)),), str)
    assert "run :balance. " in run.text
    assert run.text.endswith("run :cancel-balance.")
