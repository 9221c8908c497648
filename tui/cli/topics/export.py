"""The implementation of `ktui topic export`."""

from collections.abc import Sequence
from contextlib import AsyncExitStack

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.formats import first_few
from ktui.adapters.live.sides import open_side
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.adapters.topics.files.exporting import export_topics, strimzi_api_version
from ktui.adapters.topics.files.writing import format_topics
from ktui.tui.cli.printing import print_lines
from ktui.tui.cli.reports.gaps import RETRY, report_gaps
from ktui.tui.cli.selection import report_unmatched, select_topics


async def export_definitions(
    target: ConnectionConfig, patterns: Sequence[str], strimzi_cluster: str | None
) -> int:
    """Print the selected topics, or all except Kafka's own, and return the exit code."""
    unchecked = Unchecked()
    async with AsyncExitStack() as stack:
        side = await open_side(stack, "the cluster", target, needs_configs=True)
        selected, errors = select_topics(side.snapshot, patterns)
        topics = [
            topic
            for topic in selected
            if not (topic.is_deleting or (topic.belongs_to_kafka and not patterns))
        ]
        exported = await export_topics(side, topics, unchecked)
    if exported:
        print_lines([format_topics(exported, strimzi_cluster, strimzi_api_version(side.snapshot))], end="")
    elif not (topics or errors):
        errors = ["There is no topic to export, or you are not authorized to describe any."]
    gaps = [f"left out topics, because ktui could not read {line}" for line in unchecked.lines()]
    names = {topic.name for topic in exported}
    if mixed := [
        f"{topic.name} ({counts})"
        for topic in topics
        if topic.name in names and (counts := topic.replica_counts) and counts.is_mixed
    ]:
        gaps.append(
            f"wrote the highest replica count for topics whose partitions differ: {first_few(mixed, 5)}"
        )
    return report_unmatched(errors, report_gaps(gaps, remedy="Reassign their partitions" if mixed else RETRY))
