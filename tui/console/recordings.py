"""Finding and opening the recording of the cluster that a live console shows."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.recordings.playback_status import PlaybackStatus
from ktui.frozen import frozen
from ktui.tui.text.replay import out_of_range_message, parse_seek_target
from ktui.tui.text.times import TimeFormatter
lazy from ktui.adapters.events.past.model import EventHistory, PastQuery
lazy from ktui.adapters.recordings.directories.locations import locate_recordings
lazy from ktui.adapters.recordings.directories.tape import DirectoryTape
lazy from ktui.adapters.recordings.past_events import read_recording
lazy from ktui.tui.profiles.config import read_config

if TYPE_CHECKING:
    from ktui.adapters.recordings.player import Player


@frozen
class OpenedRecording:
    """A recording that is positioned at the requested time and ready to replay."""

    player: Player
    note: str = ""
    """The message to show if the recording does not cover the requested time."""


def profile_recording_directory(name: str) -> Path | None:
    """Return the directory where the named cluster is recorded, or None if none is known.

    Raises ConfigError if `config.toml` is invalid.
    """
    return locate_recordings(name, read_config().recordings)


def is_recorded(name: str) -> bool:
    """Return whether a recording directory is known for the named cluster. An invalid config counts as no recording."""
    try:
        return profile_recording_directory(name) is not None
    except ConfigError:
        return False


def open_recording_at(
    directory: Path, cluster_id: str | None, when: str | float, now: float, times: TimeFormatter
) -> OpenedRecording:
    """Open the recording in `directory` and seek to a timestamp or typed time. This can take up to a second.

    Raises AdapterError if the recording cannot be played or is of another cluster, and ValueError if the time
    is invalid.
    """
    from ktui.adapters.recordings.player import Player

    tape = DirectoryTape(directory)
    playing = PlaybackStatus(now, tape.begins_at, tape.ends_at)
    at = parse_seek_target(when, playing, times) if isinstance(when, str) else when
    player = Player(tape)
    player.seek(at, with_past=False)
    recorded = player.snapshot.cluster_id  # One directory can hold several clusters in succession.
    if None not in (recorded, cluster_id) and recorded != cluster_id:
        raise ConfigError(
            f"At that time, the recording contains cluster {recorded}, not this cluster ({cluster_id}). To "
            f"view the recording anyway, run: ktui replay {shlex.quote(str(directory))}"
        )
    return OpenedRecording(player, out_of_range_message(at, playing, times))


def read_recorded_events(name: str, cluster_id: str | None, query: PastQuery) -> EventHistory | None:
    """Return the past events from a profile's recording, or None if it has none. This blocks. Raises AdapterError."""
    directory = profile_recording_directory(name)
    return None if directory is None else read_recording(directory, cluster_id, query)
