"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

import re
from typing import Final

from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.config import ConnectionConfig

_RUN_COMMAND: Final = re.compile(r"ktui (partition balance --(?:resume|cancel))")


def with_connection_args(advice: str, target: ConnectionConfig) -> str:
    """Add the connection options to the resume and cancel commands in a message.

    This is kept for compatibility. ktui's own messages use `SuggestedCommand`.
    """
    return _RUN_COMMAND.sub(lambda match: format_ktui_command(match[1].split(), target), advice)
