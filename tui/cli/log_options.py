"""The logging options that all commands share."""

from collections.abc import Callable
from typing import Final

import click

LEVELS: Final = ("debug", "info", "warning", "error")

LOG_OPTIONS: Final = (
    click.option(
        "--log-file",
        metavar="FILE",
        help="Write ktui's own log to this file.  [default: ktui.log in the state directory]",
    ),
    click.option(
        "--log-level",
        type=click.Choice(LEVELS, case_sensitive=False),
        envvar="KTUI_LOG",
        default="info",
        show_default=True,
        help="Minimum level to log. Secrets are never logged.",
    ),
)


def log_options[R](command: Callable[..., R]) -> Callable[..., R]:
    """Add the logging options to a command that does not connect to a cluster."""
    for option in reversed(LOG_OPTIONS):
        command = option(command)
    return command
