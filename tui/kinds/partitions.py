"""Partitions: where they are led, in sync and on the move, and what can be done about it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ktui.adapters.problems.model import Kind as ProblemKind
from ktui.tui.actions.command_kinds import Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.screen import Screen
from ktui.tui.kinds.topics import TOPICS_FILTER

if TYPE_CHECKING:
    from ktui.tui.actions.rights import Seen


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import DESCRIBE_CLUSTER, THE_SCREEN_SAYS_IT, Seen

    return (
        Seen("moves of partitions", (DESCRIBE_CLUSTER,), "moves", ("partition reassignments",),
             without=THE_SCREEN_SAYS_IT),
    )  # fmt: skip


_PROBLEMS: Final = (
    ProblemKind.PARTITIONS_OFFLINE, ProblemKind.UNDER_MIN_ISR, ProblemKind.UNDER_REPLICATED, ProblemKind.MOVE_STUCK,
    ProblemKind.THROTTLE_LEFT,
)  # fmt: skip
KIND: Final = Kind(
    "partition",
    (
        Screen("partitions", "partitions.view.PartitionsView", "4", "leaders and in-sync replicas, live", ("topics",),
               argument=TOPICS_FILTER, tab=("Partitions", "Part"), problems=_PROBLEMS),
        Screen("moves", "reassignments.view.MovesView", "", "partitions on the move, how far they are", ("moves",),
               in_replay=False, under="partitions"),
    ),
    (
        Command("elect", "E", "elect", "preferred leaders: marked, here, or all", HelpGroup.CHANGING,
                words=("elect",), operation="elect-leaders", opens="views.partitions.changes.elect", is_local=True),
        Command("move", "M", "move", "another replication factor, or off a broker", HelpGroup.CHANGING,
                words=("move", "reassign"), operation="reassign", opens="views.partitions.changes.move",
                is_local=True),
        Command("cancel-move", "X", "cancel", "the moves that are marked or here", HelpGroup.CHANGING,
                operation="cancel-reassignment", is_local=True),
        Command("clear-throttle", "T", "throttle off", "that a move has left behind", HelpGroup.CHANGING,
                words=("clear-throttle",), operation="clear-throttle", is_local=True),
    ),
    _seen,
)  # fmt: skip
