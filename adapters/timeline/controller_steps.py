"""Detect controller moves, and the loss and recovery of the quorum leader."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TypeAlias

from ktui.adapters.cluster.model import Controller
from ktui.adapters.timeline.kinds import Kind

ControllerStep: TypeAlias = tuple[Kind, int | None, int | None, str | None]
"""The event kind, the previous and new controller IDs, and optional detail text."""


@dataclass(slots=True)
class ControllerTold:
    """A detector that compares each reported controller with the previous one."""

    _held: Controller | None = None
    _is_lost: bool = False
    _may_be_another: bool = False
    """Whether the next controller may belong to a recreated cluster, whose epochs restart from 1."""

    def doubt(self) -> None:
        """Accept a lower epoch from the next controller, because the cluster was unreachable or has been replaced."""
        self._may_be_another = True

    def follow(self, controller: Controller | None, *, is_absent: bool) -> Iterator[ControllerStep]:
        """Yield the controller and quorum events since the previous report. Reports with an outdated epoch are
        ignored.

        `is_absent` means that there is known to be no controller. ZooKeeper mode has no quorum, so a brief
        absence there is part of a move.
        """
        held = self._held
        if controller is None:
            if is_absent and held is not None and held.source == "quorum" and not self._is_lost:
                self._is_lost = True
                yield (Kind.QUORUM_LOST, held.id, None, None)
            elif not is_absent:
                self.doubt()
            return
        if held is not None and _is_older(controller, held):
            if not self._may_be_another:
                return
            held = replace(held, epoch=None)
        self._may_be_another = False
        self._held = controller
        if held is not None and _has_moved(held, controller):
            yield (Kind.CONTROLLER_MOVED, held.id, controller.id, _epochs(held, controller))
        if self._is_lost:
            self._is_lost = False
            yield (Kind.QUORUM_REGAINED, None, controller.id, _epoch(controller))


def _is_older(controller: Controller, held: Controller) -> bool:
    """Return whether a controller has a lower epoch than the previous controller from the same source."""
    if controller.source != held.source or controller.epoch is None or held.epoch is None:
        return False
    return controller.epoch < held.epoch


def _has_moved(held: Controller, controller: Controller) -> bool:
    """Return whether the controller's ID changed, or its epoch changed according to the same source."""
    if held.id != controller.id:
        return True
    both_known = held.epoch is not None and controller.epoch is not None
    return held.source == controller.source and both_known and held.epoch != controller.epoch


def _epoch(controller: Controller) -> str | None:
    """Return the text "epoch N", or None if the epoch is unknown."""
    return None if controller.epoch is None else f"epoch {controller.epoch}"


def _epochs(held: Controller, controller: Controller) -> str | None:
    """Return the text "epoch A → B", or only the new epoch if the two are not comparable."""
    if controller.epoch is None:
        return None
    if held.source != controller.source or held.epoch is None:
        return _epoch(controller)
    return f"epoch {held.epoch} → {controller.epoch}"
