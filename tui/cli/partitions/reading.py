"""The implementation of `ktui partition reassignments`."""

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
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
from ktui.tui.text.formats import ids, size_with_unit
from ktui.tui.text.reassignment_progress import progress_text
from ktui.tui.text.sanitise import safe

_COLUMNS: Final[Sequence[Column[ReassignmentProgress]]] = (
    *csv_only("topic"),
    Column("PARTITION", "partition", lambda move: safe(f"{move.topic}-{move.partition}")),
    *csv_only("replicas"),
    Column("ADDING", "adding", lambda move: ids(move.adding)),
    Column("REMOVING", "removing", lambda move: ids(move.removing)),
    Column("COPIED", "copied_bytes", lambda move: size_with_unit(move.copied_bytes), is_right=True),
    Column("TOTAL", "total_bytes", lambda move: size_with_unit(move.total_bytes), is_right=True),
    Column("DONE", "copied_bytes", lambda move: progress_text(move.share), in_csv=False, is_right=True),
)


async def show_reassignments(target: ConnectionConfig, *, as_json: bool, as_csv: bool = False) -> int:
    """Print the progress of running reassignments and the replication throttles."""
    async with open_cluster(target) as cluster:
        snapshot = await cluster.snapshot()
        admin = cluster.operator.admin
        moves = await fetch_reassignment_progress(admin, target.timeout_s)
        topics = [topic.name for topic in snapshot.topics]
        throttled = await fetch_throttle_status(admin, topics, [broker.id for broker in snapshot.brokers])
    unfinished = await unfinished_run_notes(cluster.operator.state_directory, snapshot.cluster_id)
    notes = (*throttle_notes(throttled, is_moving=bool(moves or unfinished)), *unfinished)
    report = Report(
        rows=moves,
        gaps=(),  # The controller lists all reassignments. Sizes and throttles are shown as unknown.
        document=_reassignment_document,
        envelope=lambda: {**reassignments_document((), throttled), "reassignments": ROWS},
        columns=_COLUMNS,
        text=None if moves else lambda: [fit_text("No reassignments are running.")],
        notes=[f"note: {safe(note)}" for note in notes],
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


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
        "reassignments": [*map(_reassignment_document, moves)],
        "throttles": {str(broker): rate for broker, rate in sorted(throttled.brokers.items())},
        "throttles_not_known": sorted((*throttled.unread, *throttled.down)),
    }


def _reassignment_document(move: ReassignmentProgress) -> dict[str, Any]:
    return {
        "topic": move.topic,
        "partition": move.partition,
        "replicas": list(move.replicas),
        "adding": list(move.adding),
        "removing": list(move.removing),
        "copied_bytes": move.copied_bytes,
        "total_bytes": move.total_bytes,
    }
