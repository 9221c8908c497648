"""Opens the form that resets a consumer group's offsets."""

from __future__ import annotations

from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.dialogs.opening import prompt_for_change


async def prompt_reset_offsets(app: DialogHost, chosen: Selection) -> None:
    """Open the form that resets offsets, prefilled with the selected topic or partition. Runs in a worker."""
    indexes = ",".join(map(str, chosen.partitions.get(chosen.topic or "", ())))
    defaults = {"only": f"{chosen.topic}:{indexes}" if indexes else chosen.topic or ""}
    await prompt_for_change(app, OPERATIONS_BY_NAME["reset-offsets"], chosen, defaults)
