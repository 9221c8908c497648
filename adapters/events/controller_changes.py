"""Detect controller moves, and the loss and recovery of the quorum leader."""

from collections.abc import Iterator
from dataclasses import replace

from ktui.adapters.cluster.model import Controller
from ktui.adapters.events.kinds import EventKind
from ktui.frozen import mutable

type ControllerTransition = tuple[EventKind, int | None, int | None, str | None]
"""The event kind, the previous and new controller IDs, and optional detail text."""


@mutable
class ControllerChangeDetector:
    """A detector that compares each reported controller with the previous one."""

    _controller: Controller | None = None
    _is_lost: bool = False
    _allows_epoch_reset: bool = False
    """Whether the next controller may belong to a recreated cluster, whose epochs restart from 1."""

    def allow_epoch_reset(self) -> None:
        """Accept a lower epoch from the next controller, because the cluster was unreachable or has been replaced."""
        self._allows_epoch_reset = True

    def start_over(self) -> None:
        """Take the next controller as the first one. It still ends a loss of the quorum."""
        self._controller = None

    def update(self, controller: Controller | None, *, is_absent: bool) -> Iterator[ControllerTransition]:
        """Yield the controller and quorum events since the previous report. Reports with an outdated epoch are
        ignored.

        `is_absent` means that there is known to be no controller. ZooKeeper mode has no quorum, so a brief
        absence there is part of a move.
        """
        previous = self._controller
        if controller is None:
            if is_absent and previous is not None and previous.source == "quorum" and not self._is_lost:
                self._is_lost = True
                yield (EventKind.QUORUM_LOST, previous.id, None, None)
            elif not is_absent:
                self.allow_epoch_reset()
            return
        if previous is not None and _has_older_epoch(controller, previous):
            if not self._allows_epoch_reset:
                return
            previous = replace(previous, epoch=None)
        self._allows_epoch_reset = False
        self._controller = controller
        if previous is not None and _has_moved(previous, controller):
            yield (
                EventKind.CONTROLLER_MOVED,
                previous.id,
                controller.id,
                _format_epoch_change(previous, controller),
            )
        if self._is_lost:
            self._is_lost = False
            yield (EventKind.QUORUM_REGAINED, None, controller.id, _format_epoch(controller))


def _has_older_epoch(controller: Controller, previous: Controller) -> bool:
    """Return whether a controller has a lower epoch than the previous controller from the same source."""
    if controller.source != previous.source or controller.epoch is None or previous.epoch is None:
        return False
    return controller.epoch < previous.epoch


def _has_moved(previous: Controller, controller: Controller) -> bool:
    """Return whether the controller's ID changed, or its epoch changed according to the same source."""
    if previous.id != controller.id:
        return True
    both_known = previous.epoch is not None and controller.epoch is not None
    return previous.source == controller.source and both_known and previous.epoch != controller.epoch


def _format_epoch(controller: Controller) -> str | None:
    """Return the text "epoch N", or None if the epoch is unknown."""
    return None if controller.epoch is None else f"epoch {controller.epoch}"


def _format_epoch_change(previous: Controller, controller: Controller) -> str | None:
    """Return the text "epoch A → B", or only the new epoch if the two are not comparable."""
    if controller.epoch is None:
        return None
    if previous.source != controller.source or previous.epoch is None:
        return _format_epoch(controller)
    return f"epoch {previous.epoch} → {controller.epoch}"
