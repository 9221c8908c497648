"""Adds the connection options to suggested changes. Pasted without them, a command acts on the default cluster."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final, TextIO

from ktui.tui.cli._fitting.width import output_width
from ktui.tui.cli.context_keys import TARGET
from ktui.tui.text.sanitise import safe

if TYPE_CHECKING:
    from ktui.adapters.client.connections.config import ConnectionConfig

_CHANGES: Final = (
    r"config delete --broker \d+ \S+$",
    r"partition balance --(?:resume|cancel)",
    r"partition cancel --all",
    r"partition elect(?: [\w.][\w.-]*)+$",
    r"partition reassign(?: --from-broker \d+| --assignment \S+=[\d:]+)+",
    r"partition reassignments --clear-throttle",
    r"quorum (?:add|remove) \d+(?: --directory-id \S+)? --execute",
)
"""The suggested commands that are complete enough to paste."""


def name_cluster(text: str, stream: TextIO | None = None, target: ConnectionConfig | None = None) -> str:
    """Return the text for a stream. On a terminal, its changes name `target`, or else the running command's cluster."""
    if "ktui " in text and output_width(stream) is not None:
        # An outcome must be reported even after an upgrade, or with no file descriptor left for an import.
        with suppress(ImportError, OSError):
            return re.sub(f"ktui (?:{'|'.join(_CHANGES)})", lambda match: _with_options(match, target), text)
    return text


def _with_options(command: re.Match[str], target: ConnectionConfig | None) -> str:
    import click

    from ktui.adapters.changes.shell import format_ktui_command

    if target is None and (context := click.get_current_context(silent=True)):
        target = context.meta.get(TARGET)
    options = safe(format_ktui_command((), target).removeprefix("ktui")) if target else ""
    return command[0] if command.string.startswith(options, command.end()) else command[0] + options
