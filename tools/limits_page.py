"""Generates the tables in `docs/reference/limits.md` from the constants that set the limits."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.changes.batch import MAX_BATCH_SIZE
from ktui.adapters.changes.configs.retention import MAX_COUNTED_PARTITIONS
from ktui.adapters.changes.operations.delete_groups import MAX_BULK_GROUPS
from ktui.adapters.changes.operations.elect_leaders import MAX_ELECTION_PARTITIONS
from ktui.adapters.changes.operations.reassign import MAX_REASSIGNED_PARTITIONS
from ktui.adapters.changes.operations.set_log_level import MAX_DURATION_MS
from ktui.adapters.client.held_back import MAX_COMMITTED_BATCHES
from ktui.adapters.common.formats import format_limit, format_throughput
from ktui.adapters.dlq.causes import MAX_CAUSES, MAX_COUNTED_DEAD_LETTERS
from ktui.adapters.groups.oneshot import MAX_TIME_LAG_GROUPS
from ktui.adapters.groups.schedule import PARTITIONS_PER_S
from ktui.adapters.polling.last_writes import MAX_BATCH_PARTITIONS
from ktui.adapters.recordings.derived.group_selection import MAX_GROUPS, MAX_PARTITIONS
from ktui.adapters.records.decoding.formats import MAX_WHOLE_BYTES
from ktui.adapters.records.key_stats.sampler import DEFAULT_LIMITS as SAMPLE
from ktui.adapters.records.queries.counter import MAX_GROUP_BYTES
from ktui.adapters.records.queries.latest import MAX_LATEST_BYTES
from ktui.adapters.records.search.topics import MAX_FOLLOWED_TOPICS, MAX_SEARCH_TOPICS
from ktui.adapters.records.tail_spec import DEFAULT_BYTES_PER_S
from ktui.adapters.sandbox.releases import NEWEST, VERSIONS
from ktui.adapters.sandbox.spec import SandboxMode
from ktui.adapters.topics.backups.file_format import MAX_LINE_BYTES
from ktui.adapters.topics.backups.file_writer import RESERVED_BYTES
from ktui.adapters.transactions.poller import MAX_SUSPECTS
from ktui.tui.views.records.tail.read_options import KEY_SEARCH_OFFSETS_BACK
from ktui.tui.views.table_screen import MAX_MARKS
from tools.marked_blocks import with_table

_LIMITS: Final = {
    "record limits": {
        "Topics in one search": f"{MAX_SEARCH_TOPICS}, or {MAX_FOLLOWED_TOPICS} when following",
        "Default read rate of the console and of `tail -f`": format_throughput(DEFAULT_BYTES_PER_S),
        "Offsets that a console filter searches, until you press `b`": f"{KEY_SEARCH_OFFSETS_BACK:,} per partition",
        "A decoded or decompressed value": format_limit(MAX_WHOLE_BYTES),
        "Memory for `--count-by`": format_limit(MAX_GROUP_BYTES),
        "Memory for `--latest-per-key`": format_limit(MAX_LATEST_BYTES),
        "Committed batches read behind an open transaction": f"{MAX_COMMITTED_BATCHES:,} per partition",
        "The sample for hot keys": f"{SAMPLE.records:,} records, {format_limit(SAMPLE.bytes)} or {SAMPLE.seconds:g} s",
        "Dead letters counted per topic": f"{MAX_COUNTED_DEAD_LETTERS:,} records and {MAX_CAUSES:,} causes",
        "A record's line in a backup": format_limit(MAX_LINE_BYTES),
        "Free space for a backup": f"The topic's size at the start, and {format_limit(RESERVED_BYTES)} throughout",
    },
    "change limits": {
        "Marked rows": f"{MAX_MARKS:,}",
        "Marked rows in one plan, except to delete or configure topics": f"Usually {MAX_BATCH_SIZE}",
        "Groups deleted by one plan": f"{MAX_BULK_GROUPS}",
        "Partitions in one preferred leader election": f"{MAX_ELECTION_PARTITIONS:,}",
        "Partitions reassigned without `--max-moves`": f"{MAX_REASSIGNED_PARTITIONS:,}",
        "Partitions counted for a lower retention": f"{MAX_COUNTED_PARTITIONS:,}",
        "A temporary log level": f"{MAX_DURATION_MS // 3_600_000} hours",
    },
    "monitoring limits": {
        "A topic's last write": f"Topics of up to {MAX_BATCH_PARTITIONS:,} partitions",
        "Time lag in `group list --lag`": f"The {MAX_TIME_LAG_GROUPS:,} groups with the highest lag",
        "Blocked partitions in a background scan for transactions": f"{MAX_SUSPECTS:,}",
        "Lag in a recording": f"{PARTITIONS_PER_S:g} partitions per second",
        "Group members in `ktui record`": f"{MAX_GROUPS} groups and {MAX_PARTITIONS} partitions",
    },
}


def with_limits(page: str) -> str:
    """Return the page with its tables of limits and of the sandbox's Kafka versions."""
    for table, limits in _LIMITS.items():
        page = with_table(page, table, ("Subject", "Limit"), limits.items())
    return with_table(page, "sandbox versions", ("Mode", "Versions", "Default"), _sandbox_rows())


def _sandbox_rows() -> Iterator[tuple[str, str, str]]:
    for mode, label in ((SandboxMode.KRAFT, "KRaft"), (SandboxMode.ZOOKEEPER, "ZooKeeper")):
        versions = (version for version, modes in VERSIONS.items() if mode in modes)
        yield label, ", ".join(versions), NEWEST[mode]
