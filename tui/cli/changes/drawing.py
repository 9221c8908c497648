"""Prints the drawings of a plan, in colour and with Unicode symbols where the terminal has them."""

import shutil
from collections.abc import Iterable

from ktui.adapters.changes.plan import ChangePlan
from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.cli.printing import print_text
from ktui.tui.text.disk_chart import concentration_lines, disk_chart
from ktui.tui.tty.charset import Charset, detect_charset
from ktui.widgets.text.ascii_symbols import TABLE
from ktui.widgets.text.cells import Line


def print_disk_chart(plan: ChangePlan) -> None:
    """Print each broker's disks before, during and after the plan, if the plan forecasts them."""
    print_drawing(disk_chart(plan.disks, plan.disk_limit, shutil.get_terminal_size().columns - 1))
    print_drawing(concentration_lines(plan.concentration))


def print_drawing(lines: Iterable[Line]) -> None:
    """Print styled lines to standard output."""
    is_coloured = supports_colour()
    symbols = {} if detect_charset() is Charset.UNICODE else TABLE
    print_text(
        "".join(
            colourise(run.text.translate(symbols), run.tone, is_coloured=is_coloured) for run in runs
        ).rstrip()
        for runs in lines
    )
