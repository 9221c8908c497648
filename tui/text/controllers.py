"""Words about the active controller that several screens share."""

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.tui.text.times import TimeFormatter


def controller_since(snapshot: ClusterSnapshot, times: TimeFormatter, now: float) -> str:
    """Return a suffix such as ` since 13:48:00`, or nothing if the start of the controller's term is unknown."""
    controller = snapshot.controller
    return (
        ""
        if controller is None or controller.since is None or controller.may_be_earlier
        else f" since {times.short(controller.since, now)}"
    )


def needs_controller_row(snapshot: ClusterSnapshot) -> bool:
    """Return whether a list of the brokers lacks a controller, or the reason why it is unknown."""
    if snapshot.controller is None:
        return not snapshot.has_no_controller
    nodes = (
        [snapshot.controller.id] if snapshot.quorum is None else [each.id for each in snapshot.quorum.voters]
    )
    return any(snapshot.broker(node) is None for node in nodes)
