"""The implementation of `ktui partition reassignments`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ktui.adapters.changes.reassignments.batched.journal_file import unfinished_run_notes
from ktui.adapters.changes.reassignments.progress import ReassignmentProgress, fetch_reassignment_progress
from ktui.adapters.changes.reassignments.throttle import (
    CLEAR_THROTTLE_COMMAND,
    ThrottleStatus,
    fetch_throttle_status,
)
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster
from ktui.tui.cli.changes.run_change import print_message
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import ids, size_with_unit
from ktui.tui.text.reassignment_progress import progress_text
from ktui.tui.text.sanitise import safe

_CSV_COLUMNS: Final = ("topic", "partition", "replicas", "adding", "removing", "copied_bytes", "total_bytes")


async def show_reassignments(target: ConnectionConfig, *, as_json: bool, as_csv: bool = False) -> int:
    """Print the progress of running reassignments and the replication throttles."""
    async with open_cluster(target) as cluster:
        snapshot = await cluster.snapshot()
        admin = cluster.operator.admin
        moves = await fetch_reassignment_progress(admin, target.timeout_s)
        topics = [topic.name for topic in snapshot.topics]
        throttled = await fetch_throttle_status(admin, topics, [broker.id for broker in snapshot.brokers])
    if as_json:
        print_json(reassignments_document(moves, throttled))
        return ExitCode.DONE
    if as_csv:
        print_csv(_CSV_COLUMNS, reassignments_document(moves, throttled)["reassignments"])
    elif moves:
        titles = ("PARTITION", "ADDING", "REMOVING", "COPIED", "TOTAL", "DONE")
        print_lines(
            table_lines(
                titles, [_reassignment_row(move) for move in moves], right=("COPIED", "TOTAL", "DONE")
            )
        )
    else:
        print_message("No reassignments are running.")
    unfinished = await unfinished_run_notes(cluster.operator.state_directory, snapshot.cluster_id)
    for note in (*throttle_notes(throttled, is_moving=bool(moves or unfinished)), *unfinished):
        print_error(f"note: {safe(note)}")
    return ExitCode.DONE


def throttle_notes(throttled: ThrottleStatus, *, is_moving: bool) -> Iterator[str]:
    """Yield notes on which brokers are throttled, which could not be checked, and how to remove a leftover throttle."""
    for broker, rate in sorted(throttled.brokers.items()):
        rate_text = "an unknown rate" if rate is None else f"{rate:,} bytes per second"
        yield f"broker {broker} is throttled to {rate_text}"
    if throttled.brokers and not is_moving:
        yield f"no reassignments are running. To remove the throttle, run {CLEAR_THROTTLE_COMMAND}"
    for broker in throttled.unread:
        yield f"could not check whether broker {broker} is throttled"
    if throttled.is_on or is_moving:
        yield from (f"broker {broker} is down and may also be throttled" for broker in throttled.down)
    for topic, replicas in throttled.damaged.items():
        yield (
            f"the throttled replica list of topic {topic} contains an empty entry ({replicas}), which "
            f"prevents Kafka 2.6 to 3.2 brokers from starting. To remove it, run {CLEAR_THROTTLE_COMMAND}"
        )


def reassignments_document(
    moves: Sequence[ReassignmentProgress], throttled: ThrottleStatus
) -> Mapping[str, Any]:
    """Return the JSON representation of the reassignments and throttles. Sizes and rates that brokers do not
    report are null.
    """
    return {
        "reassignments": [
            {
                "topic": move.topic,
                "partition": move.partition,
                "replicas": list(move.replicas),
                "adding": list(move.adding),
                "removing": list(move.removing),
                "copied_bytes": move.copied_bytes,
                "total_bytes": move.total_bytes,
            }
            for move in moves
        ],
        "throttles": {str(broker): rate for broker, rate in sorted(throttled.brokers.items())},
        "throttles_not_known": sorted((*throttled.unread, *throttled.down)),
    }


def _reassignment_row(move: ReassignmentProgress) -> tuple[str, ...]:
    """Return the table cells for one running reassignment."""
    return (
        safe(f"{move.topic}-{move.partition}"),
        ids(move.adding),
        ids(move.removing),
        size_with_unit(move.copied_bytes),
        size_with_unit(move.total_bytes),
        progress_text(move.share),
    )
