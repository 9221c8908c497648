"""Lists the data that a server does not offer, which is shown once as a note and not as a failure."""

from collections.abc import Iterable
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.tui.text.sanitise import safe

CONTROLLER_UNSUPPORTED: Final = "not reported by this server"
GROUPS_UNSUPPORTED: Final = "This server does not support listing consumer groups."


def unsupported_names(faults: Iterable[ReadFailure]) -> list[str]:
    """Return the names of the unsupported data among the faults, each once, however many brokers lack it."""
    return sorted({fault.what for fault in faults if fault.is_unsupported})


def unsupported_data(snapshot: ClusterSnapshot) -> list[str]:
    """Return the names of everything in a snapshot that the server does not offer, including the controller."""
    controller = ["controller"] if snapshot.is_controller_unsupported else []
    return [*controller, *unsupported_names(snapshot.faults)]


def unsupported_note(names: Iterable[str]) -> str:
    """Return the note that lists the unsupported data."""
    return f"This server does not report: {', '.join(map(safe, names))}"
