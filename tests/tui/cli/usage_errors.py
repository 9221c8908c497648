"""Captures the usage error of a command line."""

import click
import pytest

from ktui.tui.cli.root import _format_click_error, command_line


def usage_error(line: str) -> str:
    with pytest.raises(click.UsageError) as raised:
        command_line().main(line.split(), prog_name="ktui", standalone_mode=False)
    return _format_click_error(raised.value)
