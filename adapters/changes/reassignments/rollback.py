"""The rollback file that every reassignment saves before it changes anything."""

import os
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from ktui.adapters.changes.reassignments.reassignment_file import format_reassignment_file
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.state_directory import (
    write_private,
)
from ktui.adapters.partitions.model import Replicas

_DIRECTORY: Final = "rollbacks"


def original_replicas(
    current: Mapping[TopicPartition, Replicas], running: Mapping[TopicPartition, Reassignment]
) -> dict[TopicPartition, Replicas]:
    """Return the replicas without those that a running reassignment is adding, which Metadata includes."""
    return {
        key: tuple(broker for broker in replicas if key not in running or broker not in running[key].adding)
        for key, replicas in current.items()
    }


def new_rollback_path(state_directory: Path) -> Path:
    """Return an unused path for a rollback file. The names sort by time."""
    stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    return state_directory.absolute() / _DIRECTORY / f"{stamp}-{os.urandom(3).hex()}.json"


def save_rollback_file(path: Path, assignments: Mapping[TopicPartition, Replicas]) -> None:
    """Save the assignments from before a reassignment. This blocks, and raises OSError on failure."""
    write_private(path, format_reassignment_file(assignments).encode(), sync=True)


def rollback_options(throttle: int | None, moves_per_broker: int | None, limit: float) -> tuple[str, ...]:
    """Return the options of `ktui partition reassign` that give a rollback the safeguards of the reassignment."""
    values = {
        "--throttle": throttle,
        "--max-moves": moves_per_broker,
        "--limit": f"{100 * limit:g}" if limit < 1 else None,
    }
    return tuple(
        word for option, value in values.items() if value is not None for word in (option, str(value))
    )
