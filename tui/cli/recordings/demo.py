"""The `ktui demo` command, which replays a bundled recording of an incident and needs no cluster or download."""

from pathlib import Path
from typing import Any

import click

from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.log import start_log
from ktui.tui.cli.log_options import log_options
from ktui.tui.cli.options import ascii_option
from ktui.tui.cli.param_types import Speed
from ktui.tui.cli.screens import RECORDED
lazy from ktui.adapters import recordings
lazy from ktui.adapters.recordings.recording import Recording
lazy from ktui.tui.cli.recordings.replay import play


@click.command(cls=CliCommand)
@click.option(
    "--speed",
    type=Speed(0.25, 1024),
    default=1.0,
    metavar="FACTOR",
    help="Playback speed, e.g. 8 for eight times as fast.",
)
@click.option("--screen", type=click.Choice(RECORDED, case_sensitive=False), help="Start on this screen.")
@click.option("--utc", is_flag=True, help="Show times in UTC (toggle with U).")
@ascii_option
@log_options
def demo(**given: Any) -> int:
    """Replay a sample incident (no cluster needed).

    Brokers fail, a consumer group gets stuck and a connector fails. The incident was recorded on a real cluster, and
    repeats until you quit. Without a terminal, ktui prints the final cluster status instead.
    """
    start_log(given["log_file"], given["log_level"])

    path = Path(recordings.__file__).with_name("demo.ktui")
    return play(Recording(path), given, is_demo=True)
