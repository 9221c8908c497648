"""What a recorder wrote down before this console came."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.recordings.playing import Playing
from ktui.frozen import frozen
from ktui.tui.text.replay import beyond, moment_of
from ktui.tui.text.times import Times

if TYPE_CHECKING:
    from ktui.adapters.recordings.player import Player


@frozen
class Past:
    """A recording that stands at the moment that was asked for."""

    player: Player
    remark: str = ""
    """What to say if the recording lacks that moment."""


def folder_of(name: str) -> Path | None:
    """Where the cluster of this name is recorded; None: nowhere that is known here. ConfigError for config.toml."""
    from ktui.adapters.recordings.folders.places import recorded_folder
    from ktui.tui.profiles.config import read_config

    return recorded_folder(name, read_config().recordings)


def is_recorded(name: str) -> bool:
    try:
        return folder_of(name) is not None
    except ConfigError:
        return False


def past_at(folder: Path, cluster_id: str | None, moment: str | float, now: float, times: Times) -> Past:
    """Takes up to a second. AdapterError when it cannot be played, ValueError for a text that is not a moment."""
    from ktui.adapters.recordings.folders.tape import FolderTape
    from ktui.adapters.recordings.player import Player

    tape = FolderTape(folder)
    playing = Playing(now, tape.begins_at, tape.ends_at)
    at = moment_of(moment, playing, times) if isinstance(moment, str) else moment
    player = Player(tape)
    player.seek(at, with_past=False)
    recorded = player.snapshot.cluster_id  # one folder may hold several clusters, one after the other
    if None not in (recorded, cluster_id) and recorded != cluster_id:
        raise ConfigError(
            f"At that time, the recording is of cluster {recorded}, not of this cluster ({cluster_id}). "
            f"To view it anyway, run: ktui replay {shlex.quote(str(folder))}"
        )
    return Past(player, beyond(at, playing, times))
