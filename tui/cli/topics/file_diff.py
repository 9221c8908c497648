"""The implementation of `ktui topic diff --source-file`."""

from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack

from ktui.adapters.client.connections.cluster_options import options_for_changes
from ktui.adapters.common.formats import counted
from ktui.adapters.common.name_selection import select_topic_names
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import SuggestedCommand
from ktui.adapters.common.text_files import STANDARD_INPUT
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.adapters.topics.files.drift import find_drift
from ktui.adapters.topics.files.model import DeclaredTopic
from ktui.adapters.topics.files.reading import TopicFiles, read_topic_files
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.reports.gaps import RETRY, report_gaps
from ktui.tui.cli.text_table import table_lines
from ktui.tui.cli.topics.corrections import Correction, correct
from ktui.tui.cli.topics.diff import difference_cells
from ktui.tui.cli.two_clusters import NamedCluster, open_named
from ktui.tui.exports.differences import difference_document
from ktui.tui.text.sanitise import safe


def read_source_files(
    paths: Sequence[str], strimzi_cluster: str | None, target: NamedCluster, patterns: Sequence[str]
) -> TopicFiles:
    """Read the files. If they must be rendered, the ConfigError has the same comparison for standard input."""
    selection = ("--strimzi-cluster", strimzi_cluster) if strimzi_cluster else ()
    again = SuggestedCommand(["topic", "diff", *map(Positional, patterns), "--source-file", "-", *selection])
    return read_topic_files(
        [STANDARD_INPUT if path == "-" else path for path in paths],
        strimzi_cluster,
        again.render(options_for_changes(target.config)),
    )


async def diff_files(
    files: TopicFiles, target: NamedCluster, patterns: Sequence[str], *, as_json: bool
) -> int:
    """Compare the files' topics, or those that match the patterns, print the differences and return the exit code."""
    unchecked = Unchecked()
    async with AsyncExitStack() as stack:
        side = await open_named(stack, target)
        names = _select(files, side, patterns, unchecked)
        differences = await find_drift(files.topics, side, names, unchecked)
    options = options_for_changes(target.config)
    not_checked = (*files.unread, *unchecked.lines())
    corrections = list(correct(differences, files.topics, options))
    if as_json:
        documents = [
            difference_document(difference)
            | _place(files.topics.get(difference.topic))
            | {"command": command, "note": note}
            for difference, command, note in corrections
        ]
        print_json({"differences": documents, "not_checked": not_checked})
    elif differences:
        print_lines(_text(corrections, target.name))
    elif not not_checked:
        print_lines([f"No differences in {counted(len(names), 'topic')}."])
    remedy = "Render the files" if files.unread else RETRY
    code = report_gaps((f"could not check {line}" for line in not_checked), notes=files.notes, remedy=remedy)
    return ExitCode.UNHEALTHY if differences else code


def _select(files: TopicFiles, side: Side, patterns: Sequence[str], unchecked: Unchecked) -> list[str]:
    """Return the topics to compare. Only a pattern selects one that the files do not name."""
    if not patterns:
        return sorted(files.topics)
    existing = (topic.name for topic in side.topics if not (topic.belongs_to_kafka or topic.is_deleting))
    names, unmatched = select_topic_names(patterns, {*files.topics, *files.exempt, *existing})
    for pattern in unmatched:
        unchecked.add(
            f"'{pattern}'", side.name, "it matches no topic in the files, and none that you may describe"
        )
    return sorted(set(names) - files.exempt)


def _place(declared: DeclaredTopic | None) -> dict[str, object]:
    return {"file": declared and declared.file, "line": declared and declared.line}


def _text(corrections: Sequence[Correction], target: str) -> Iterator[str]:
    titles = ("TOPIC", "DIFFERENCE", "FILE", f"TARGET ({safe(target)})")
    yield from table_lines(
        titles, [difference_cells(each.difference) for each in corrections], essential=titles
    )
    if commands := dict.fromkeys(f"  {safe(each.command)}" for each in corrections if each.command):
        yield from ("", "To make the cluster match the files:", *commands)
    if notes := dict.fromkeys(safe(each.note) for each in corrections if each.note):
        yield from ("", *notes)
