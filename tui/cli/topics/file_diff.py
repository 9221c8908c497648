"""The implementation of `ktui topic diff --source-file`."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AsyncExitStack
from typing import Final, NamedTuple

from ktui.adapters.client.connections.cluster_options import options_for_changes
from ktui.adapters.common.formats import counted
from ktui.adapters.common.name_selection import select_topic_names
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import SuggestedCommand
from ktui.adapters.topic_diff.compare import Difference, DifferenceKind
from ktui.adapters.topic_diff.side import Side
from ktui.adapters.topic_diff.unchecked import Unchecked
from ktui.adapters.topic_files.drift import find_drift
from ktui.adapters.topic_files.model import DeclaredTopic
from ktui.adapters.topic_files.reading import TopicFiles
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.text_table import table_lines
from ktui.tui.cli.topics.diff import difference_cells
from ktui.tui.cli.two_clusters import NamedCluster, open_named
from ktui.tui.exports.differences import difference_document
from ktui.tui.text.sanitise import safe

_CONFIG_NAME: Final = re.compile(r"\w[\w.-]*")


class Correction(NamedTuple):
    """The command that makes the cluster match the file, or else the reason why there is none."""

    command: str | None
    note: str | None = None


async def diff_files(
    files: TopicFiles, target: NamedCluster, patterns: Sequence[str], *, as_json: bool
) -> int:
    """Compare the files' topics, or those that match the patterns, print the differences and return the exit code."""
    unchecked = Unchecked()
    async with AsyncExitStack() as stack:
        side = await open_named(stack, target)
        names = _select(files.topics, side, patterns, unchecked)
        differences = await find_drift(files.topics, side, names, unchecked)
    options = options_for_changes(target.config)
    not_checked = unchecked.lines()
    corrections = [correct(one, files.topics.get(one.topic), options) for one in differences]
    if as_json:
        documents = [
            difference_document(one)
            | _place(files.topics.get(one.topic))
            | {"command": correction.command, "note": correction.note}
            for one, correction in zip(differences, corrections, strict=True)
        ]
        print_json({"differences": documents, "not_checked": not_checked})
    elif differences:
        print_lines(_text(differences, corrections, target.name))
    elif not not_checked:
        print_lines([f"No differences in {counted(len(names), 'topic')}."])
    code = report_gaps((f"could not check {line}" for line in not_checked), notes=files.notes)
    return ExitCode.UNHEALTHY if differences else code


def _select(
    declared: Mapping[str, DeclaredTopic], side: Side, patterns: Sequence[str], unchecked: Unchecked
) -> list[str]:
    """Return the topics to compare. Only a pattern selects one that the files do not name."""
    if not patterns:
        return sorted(declared)
    existing = (topic.name for topic in side.topics if not (topic.belongs_to_kafka or topic.is_deleting))
    names, unmatched = select_topic_names(patterns, {*declared, *existing})
    for pattern in unmatched:
        unchecked.add(
            f"'{pattern}'", side.name, "it matches no topic in the files, and none that you may describe"
        )
    return sorted(names)


def correct(difference: Difference, declared: DeclaredTopic | None, options: Sequence[str]) -> Correction:
    """Return the correction of one difference. It never deletes a topic, and never skips a confirmation."""
    name, kind, config, wanted, actual = difference
    if declared is None:
        return Correction(None, f"{name} is in no file. Add it with ktui topic export.")
    for key, value in declared.configs.items():
        if (kind is DifferenceKind.MISSING or key == config) and (fault := _config_fault(key, value)):
            return Correction(None, f"{name} has no command: {fault}. Correct its file.")
    if kind is DifferenceKind.MISSING:
        words = ["topic", "create", Positional(name), *_creation_options(declared)]
    elif kind is DifferenceKind.REPLICATION_FACTOR:
        words = ["partition", "reassign", "--topic", name, "--replication-factor", str(wanted)]
    elif kind is DifferenceKind.CONFIG:
        change = ["delete", str(config)] if wanted is None else ["set", f"{config}={str(wanted).strip()}"]
        words = ["config", *change, "--topic", name]
    elif int(wanted or 0) < int(actual or 0):
        return Correction(
            None, f"Kafka cannot remove partitions from {name}. Set partitions to {actual} in its file."
        )
    else:
        words = ["topic", "alter", Positional(name), "--partitions", str(wanted)]
    return Correction(SuggestedCommand(words).render(options))


def _config_fault(key: str, value: str) -> str | None:
    """Return why a printed command would not set the value that the file has, if it would not."""
    from ktui.adapters.changes.topic_spec import to_broker_value

    if not _CONFIG_NAME.fullmatch(key):
        return f"{key!r} is not the name of a config"
    if not (text := value.strip()).isprintable():
        return f"the value of {key} contains a line break or a control character"
    if (number := to_broker_value(key, text)) != text:
        return f"Kafka needs {key} as a number, {number} instead of {text}"
    return None


def _creation_options(topic: DeclaredTopic) -> Iterator[str]:
    for option, count in (("--partitions", topic.partitions), ("--replication-factor", topic.replicas)):
        if count is not None:
            yield from (option, str(count))
    for key, value in topic.configs.items():
        yield from ("--config", f"{key}={value.strip()}")


def _place(declared: DeclaredTopic | None) -> dict[str, object]:
    return {"file": declared and declared.file, "line": declared and declared.line}


def _text(differences: Sequence[Difference], corrections: Sequence[Correction], target: str) -> Iterator[str]:
    titles = ("TOPIC", "DIFFERENCE", "FILE", f"TARGET ({safe(target)})")
    yield from table_lines(titles, list(map(difference_cells, differences)), essential=titles)
    if commands := [f"  {safe(each.command)}" for each in corrections if each.command]:
        yield from ("", "To make the cluster match the files:", *commands)
    if notes := [safe(each.note) for each in corrections if each.note]:
        yield from ("", *notes)
