"""The `ktui replay` command, which plays a recording or a KRaft metadata log directory in the console."""

from pathlib import Path
from typing import Any, Final

import click

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.log import start_log
from ktui.tui.cli.log_options import log_options
from ktui.tui.cli.options import ascii_option
from ktui.tui.cli.param_types import Speed
from ktui.tui.cli.printing import print_text
from ktui.tui.cli.screens import RECORDED
from ktui.tui.tty import terminal
from ktui.tui.tty.charset import detect_charset
lazy from ktui.adapters.live.problem_detector import ProblemDetector
lazy from ktui.adapters.recordings.derived.codec import UNREADABLE
lazy from ktui.adapters.recordings.directories.tape import open_directory_tape
lazy from ktui.adapters.recordings.metadata_tape import MetadataLogTape
lazy from ktui.adapters.recordings.playback_status import PlaybackStatus
lazy from ktui.adapters.recordings.player import Player
lazy from ktui.adapters.recordings.recording import Recording
lazy from ktui.adapters.recordings.replay_feed import ReplayFeed
lazy from ktui.adapters.recordings.tape import Tape
lazy from ktui.tui.application.app import KtuiApp
lazy from ktui.tui.cli.status.check import health_exit_code
lazy from ktui.tui.cli.status.problems import problem_list_lines
lazy from ktui.tui.cli.status.text import status_lines
lazy from ktui.tui.console.settings import ConsoleSettings
lazy from ktui.tui.profiles.config import read_config
lazy from ktui.tui.text.formats import age
lazy from ktui.tui.text.replay import out_of_range_message, parse_seek_target
lazy from ktui.tui.text.times import TimeFormatter
lazy from ktui.tui.themes.palettes import resolve_appearance
lazy from ktui.tui.tty.splash import first_frame

MAX_TEXT_PROBLEMS: Final = 20
LEAD_S: Final = 4.0
"""How long before the first problem the demo starts."""
BEFORE_END_S: Final = 300.0
"""How long before its end a directory of recordings starts to play. It may span weeks, so its start is rarely
of interest.
"""
STALE_AFTER_S: Final = 5.0
"""The age at which recorded state no longer counts as the state at the requested time."""


@click.command(cls=CliCommand)
@click.argument("path", metavar="[FILE|DIR]", required=False, type=click.Path(path_type=Path))
@click.option(
    "--metadata-log",
    "directory",
    metavar="DIR",
    type=click.Path(path_type=Path),
    help="Replay the __cluster_metadata-0 directory of a controller or broker instead of a recording. The "
    "directory can be in use or a copy.",
)
@click.option(
    "--from",
    "begin",
    metavar="TIME",
    help="Start at this time: 14:02, '2026-11-24 14:02', +5m (from the start), -5m (from the end) or 50%. Times "
    "are local by default. With --utc or without a terminal, the default is UTC.",
)
@click.option(
    "--speed",
    type=Speed(0.25, 1024),
    default=1.0,
    metavar="FACTOR",
    help="Playback speed, e.g. 8 for eight times as fast.",
)
@click.option("--paused", is_flag=True, help="Start paused.")
@click.option("--screen", type=click.Choice(RECORDED, case_sensitive=False), help="Start on this screen.")
@click.option("--topic", metavar="TOPIC", help="Start on this topic.")
@click.option("--utc", is_flag=True, help="Show times in UTC (toggle with U).")
@ascii_option
@log_options
def replay(path: Path | None, directory: Path | None, **given: Any) -> int:
    """Replay a recording or a KRaft metadata log.

    Press p to pause, < and > to change speed, and ! to jump to the next problem. Use :seek to go to a specific
    time.

    A directory written by `ktui record` or `ktui watch --record` plays as one recording, starting five minutes
    before its end. With --metadata-log, you can view any point in the cluster's own log, but its last records may
    be uncommitted.

    Without a terminal, ktui prints the cluster status at the end of the recording, or at --from. Exit codes are the
    same as for `ktui status`. It also exits 1 if the recording is damaged or has no data for that time, and 2 if it
    cannot be played.
    """
    start_log(given["log_file"], given["log_level"])
    if (path is None) is (directory is None):
        raise click.UsageError(
            "specify either a recording (ktui replay FILE) or a metadata log (ktui replay --metadata-log DIR)"
        )
    is_directory = path is not None and path.is_dir()
    return play(_open_tape(path, directory), given, before_end_s=BEFORE_END_S if is_directory else None)


def _open_tape(path: Path | None, directory: Path | None) -> Tape:
    """Open the source to replay: a recording file, a directory of recordings or a metadata log directory."""
    if path is not None and path.is_dir():
        return open_directory_tape(path)
    if path is not None:
        return Recording(path)

    assert directory is not None
    return MetadataLogTape(directory)


def play(
    tape: Tape,
    given: dict[str, Any],
    *,
    is_demo: bool = False,
    greeting: str = "",
    before_end_s: float | None = None,
) -> int:
    """Play a recording in the console, or print its status if there is no terminal, and return the exit code.

    A demo starts shortly before its first problem, and returns there when it ends. A metadata log starts at its
    first broker.
    """
    player = Player(tape)
    if terminal.unsupported_terminal_reason() is not None:
        return _print_recorded_status(player, given)
    if is_demo:
        seek_before_first_problem(player)
    elif before_end_s is not None and given.get("begin") is None:
        player.seek(tape.ends_at - before_end_s, with_past=False)
    else:
        player.go_to_first_broker()
    return _run_replay_console(player, given, is_demo=is_demo, greeting=greeting)


def seek_before_first_problem(player: Player) -> None:
    """Seek to shortly before the first problem, so that the viewer sees it happen."""
    while player.find_next_problem() is None:
        pass
    player.seek(player.at - LEAD_S)


def _print_recorded_status(player: Player, given: dict[str, Any]) -> int:
    """Print the cluster status at `--from` or at the end of the recording, and return the exit code."""
    tape = player.tape
    times = TimeFormatter(is_utc=True)
    range_note = _seek_to_start(player, given, times, otherwise=tape.ends_at, with_past=True)
    if range_note:
        print_error(f"note: {range_note}")
    begins, ends, position = (
        times.to_datetime(at).isoformat(timespec="seconds")
        for at in (tape.begins_at, tape.ends_at, player.at)
    )
    lines = [f"Recording   {begins} to {ends}, showing {position}"]
    silent_s = player.silent_s or 0.0
    if silent_s >= STALE_AFTER_S:
        lines.append(
            f"            No data was received at that time. The state below is from {age(silent_s)} earlier."
        )
    problems = player.shown.problems()
    if problems is None:
        problems = ProblemDetector().check(
            player.snapshot, connectors=player.shown.connectors(), now=player.at
        )
    code = health_exit_code(player.snapshot, problems)
    if _report_damage(player) or silent_s >= STALE_AFTER_S or UNREADABLE in problems.not_known:
        code = max(code, ExitCode.UNHEALTHY)
    lines += [
        "",
        *problem_list_lines(problems, player.at, limit=MAX_TEXT_PROBLEMS, passes=code is ExitCode.DONE),
    ]
    lines += status_lines(
        player.snapshot, limit=MAX_TEXT_PROBLEMS, is_replay=True, problems=problems.problems
    )
    print_text(lines)
    return code


def _report_damage(player: Player) -> bool:
    """Print any known damage and skipped events, and return whether data within the recording is lost."""
    tape = player.tape
    if tape.damage is not None:
        print_error(tape.damage)
    if player.unknown:
        print_error(f"skipped {player.unknown} events of types that this version of ktui does not support")
    return tape.is_damaged


def _seek_to_start(
    player: Player, given: dict[str, Any], times: TimeFormatter, *, otherwise: float, with_past: bool
) -> str:
    """Seek to the time in `--from`, or to `otherwise` if that option is absent.

    Returns a note if the requested time is outside the recording, or else an empty string.
    """
    text: str | None = given.get("begin")
    if text is None:
        player.seek(otherwise, with_past=with_past)
        return ""

    tape = player.tape
    counted_from = tape.begins_at if text.strip().startswith("+") else tape.ends_at
    playing = PlaybackStatus(counted_from, tape.begins_at, tape.ends_at)
    try:
        at = parse_seek_target(text, playing, times)
    except ValueError as error:
        raise ConfigError(f"--from: {error}") from None
    player.seek(at, with_past=with_past)
    return out_of_range_message(at, playing, times)


def _run_replay_console(player: Player, given: dict[str, Any], *, is_demo: bool, greeting: str) -> int:
    """Run the console on the player until the user quits, then exit the process."""
    from ktui.tui.cli.console import exit_console  # Now, in case ktui is upgraded meanwhile.

    config = read_config()
    times = TimeFormatter(bool(given.get("utc")) or config.uses_utc)
    range_note = _seek_to_start(player, given, times, otherwise=player.at, with_past=False)
    terminal.prepare()
    terminal.tune_for_responsiveness()
    with first_frame(player.tape.name, "loading…", detect_charset(config.wants_ascii)):
        is_running = not given.get("paused")
        feed = ReplayFeed(
            player,
            speed=given.get("speed", 1.0),
            is_running=is_running,
            loops=is_demo,
            greeting=range_note or greeting,
        )
        topic = given.get("topic")
        settings = ConsoleSettings(
            name=player.tape.name,
            is_read_only=True,
            first_screen=given.get("screen") or ("topics" if topic else "overview"),
            first_topic=topic,
            uses_utc=times.is_utc,
            keymap=config.keymap,
            appearance=resolve_appearance(config),
            is_demo=is_demo,
        )
        app = KtuiApp(feed, settings, player=feed)
    app.run()
    _report_damage(player)
    exit_console(app, feed)
