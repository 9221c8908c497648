"""Prints the plan of a balance as text or JSON, and saves it as a reassignment file."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.changes.operations.balance import BalanceDisks
from ktui.adapters.changes.operations.cancel_balance import CancelBalance
from ktui.adapters.changes.operations.resume_balance import ResumeBalance
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.reassignments.balance_operation import copied_bytes, estimate_seconds
from ktui.adapters.changes.reassignments.reassignment_file import format_reassignment_file
from ktui.adapters.common.atomic_file import write_atomically
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.partitions.model import BrokerUsage, Concentration, Move, TopicShare
from ktui.tui.cli.changes.drawing import print_disk_chart, print_drawing
from ktui.tui.cli.printing import print_lines, print_text
from ktui.tui.text.moves import move_lines
from ktui.tui.text.sanitise import safe

_MAX_LISTED_MOVES: Final = 10
_PLAN_START: Final = re.compile(rb'\s*\{\s*("version"\s*:\s*1\s*,\s*)?"partitions"\s*:\s*\[')
_PLAN_START_BYTES: Final = 256


def print_plan(plan: ChangePlan, moves: Sequence[Move]) -> None:
    """Print the largest moves, the disks and the summary, in that order, so that the summary stays on the screen."""
    if moves:
        print_drawing((*move_lines(moves, _MAX_LISTED_MOVES), ()))
    if plan.disks:
        print_disk_chart(plan)
        print_lines(("",))
    print_text(map(safe, plan.facts))


def plan_document(change: BalanceDisks | ResumeBalance | CancelBalance) -> dict[str, object]:
    """Return the JSON of a plan. A saved balance has only its remaining moves, because its forecast is outdated."""
    moves = change.moves
    placement = change.placement if isinstance(change, BalanceDisks) else None
    throttle = (
        None if isinstance(change, CancelBalance) or change.journal is None else change.settings.throttle
    )
    seconds = estimate_seconds(moves, None if isinstance(change, CancelBalance) else change.expected_throttle)
    return {
        "brokers": [] if placement is None else [*map(_broker_document, placement.brokers)],
        "moved_bytes": copied_bytes(moves),
        "reachable": None if placement is None else placement.reachable,
        "why": None if placement is None else placement.why,
        "moves": [*map(_move_document, moves)],
        "throttle": throttle,
        "estimated_s": None if seconds is None else round(seconds, 1),
        "notes": () if placement is None else placement.notes,
        "most_concentrated_topic": _concentration_document(placement.concentration)
        if placement and placement.concentration
        else None,
    }


def _broker_document(usage: BrokerUsage) -> dict[str, object]:
    return {
        "broker": usage.broker,
        "rack": usage.rack,
        "before_bytes": usage.before_bytes,
        "peak_bytes": usage.peak_bytes,
        "after_bytes": usage.after_bytes,
        "capacity_bytes": usage.capacity_bytes,
        "other_bytes": usage.other_bytes,
        "before_leaders": usage.before_leaders,
        "after_leaders": usage.after_leaders,
    }


def _move_document(move: Move) -> dict[str, object]:
    topic, index = move.partition
    return {
        "topic": topic,
        "partition": index,
        "from": move.before,
        "to": move.after,
        "bytes": move.moved_bytes,
    }


def save_plan(path: Path, moves: Sequence[Move]) -> None:
    """Write the moves in the format of kafka-reassign-partitions.

    Raises ConfigError if that fails, or if it would overwrite a file that is not an earlier plan.
    """
    text = format_reassignment_file(
        {move.partition: move.after for move in moves}, {move.partition: move.log_dirs for move in moves}
    )
    try:
        if path.is_file() and not _is_replaceable(path):
            raise ConfigError(
                f"Cannot save the plan to {path}: the file exists and is not a reassignment plan. Choose another "
                "name. Nothing was changed."
            )
        _write_whole(path, text)
    except OSError as error:
        raise ConfigError(f"Cannot save the plan to {path}: {error.strerror}. Nothing was changed.") from None


def _write_whole(path: Path, text: str) -> None:
    if path.exists() and not path.is_file():  # A pipe or a device cannot be replaced.
        path.write_text(text, encoding="utf-8")
    else:
        write_atomically(path, text.encode())


def _is_replaceable(path: Path) -> bool:
    """Return whether a file is empty or begins like a reassignment plan, which may have no moves."""
    with path.open("rb") as file:
        start = file.read(_PLAN_START_BYTES)
    return not start or _PLAN_START.match(start) is not None


def _concentration_document(concentration: Concentration) -> dict[str, object]:
    return {"before": _share_document(concentration.before), "after": _share_document(concentration.after)}


def _share_document(share: TopicShare) -> dict[str, object]:
    return {
        "topic": share.topic,
        "broker": share.broker,
        "replicas": share.replicas,
        "total_replicas": share.total_replicas,
        "fair_replicas": share.fair_replicas,
    }
