"""The handlers for the replay commands."""

import asyncio
from collections.abc import Callable
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.tui.actions.command import CommandError
from ktui.tui.console.feed import PlayerPort
from ktui.tui.console.recordings import open_recording_at, profile_recording_directory
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.replay import out_of_range_message, parse_seek_target
from ktui.tui.text.sanitise import safe

SKIP_S: Final = 10.0


def replay_handlers(state: Callable[[], ConsoleState]) -> dict[str, Callable[[], None]]:
    """Return the handlers for the replay commands, keyed by command name. They are offered only in a replay."""

    def player() -> PlayerPort:
        """Return the replay player. Raises CommandError if the console is live."""
        current_player = state().player
        if current_player is None:
            raise CommandError("This command works only in a replay.")
        return current_player

    return {
        "next-problem": lambda: player().next_problem(),
        "step": lambda: player().step(),
        "step-back": lambda: player().step_back(),
        "skip-back": lambda: player().seek_by(-SKIP_S),
        "skip-forward": lambda: player().seek_by(SKIP_S),
    }


def seek(state: ConsoleState, text: str) -> str:
    """Move the replay to the time given in `text`, and return a message that names the new position.

    Raises CommandError if the console is live or the time is invalid.
    """
    player = state.player
    if player is None:
        raise CommandError("This command works only in a replay.")
    playing = player.playing
    try:
        timestamp = parse_seek_target(text, playing, state.times)
    except ValueError as error:
        raise CommandError(f"{error}.") from None
    player.seek(timestamp)
    return (
        out_of_range_message(timestamp, playing, state.times) or f"Jumped to {state.times.full(timestamp)}."
    )


async def request_replay(state: ConsoleState, text: str) -> None:
    """Load the cluster's recording and store it in `state.wanted_past` to be replayed next.

    The replay starts at the time given in `text`, or by default at the time this console started. Raises
    CommandError if there is nothing to show.
    """
    name = state.settings.name
    now = state.now()
    try:
        directory = profile_recording_directory(name)
        if directory is None:
            raise CommandError(
                f"No recording of {safe(name)} was found. Create one with ktui watch --record DIR. "
                "On a controller, ktui replay --metadata-log DIR shows broker and topic history."
            )
        start = text or state.timeline.since or now
        cluster_id = state.newest.cluster_id
        state.wanted_past = await asyncio.to_thread(
            open_recording_at, directory, cluster_id, start, now, state.times
        )
    except (AdapterError, ValueError) as error:
        raise CommandError(f"{safe(str(error))}.") from None
