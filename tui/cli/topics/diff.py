"""The implementation of `ktui topic diff`."""

from collections.abc import Sequence
from contextlib import AsyncExitStack
from typing import Final

from ktui.adapters.cluster.mirror_topics import MirrorLog, aliases_of, remote_topic
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.formats import counted
from ktui.adapters.common.name_selection import select_topic_names
from ktui.adapters.topics.diff.compare import Difference, DifferenceKind, compare_topics, select_topics
from ktui.adapters.topics.diff.side import Side
from ktui.adapters.topics.diff.unchecked import Unchecked
from ktui.tui.cli.exits import ExitCode, print_note
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.text_table import table_lines
from ktui.tui.cli.two_clusters import NamedCluster, open_named
from ktui.tui.exports.differences import difference_document
from ktui.tui.text.sanitise import safe

_EXISTENCE: Final = {
    DifferenceKind.MISSING: ("exists", "missing"),
    DifferenceKind.EXTRA: ("missing", "exists"),
}


async def diff_topics(
    source: NamedCluster, target: NamedCluster, patterns: Sequence[str], *, as_json: bool
) -> int:
    """Compare the topics that match the patterns, or all topics, print the differences and return the exit code."""
    unchecked = Unchecked()
    async with AsyncExitStack() as stack:
        sides = await gather_pair(open_named(stack, source), open_named(stack, target))
        if sides[0].is_same_cluster(sides[1]):
            unchecked.add_same_cluster(source.name, target.name)
        names = select_topics(*sides, patterns)
        differences = (await compare_topics(*sides, {name: name for name in names}, unchecked)).differences
    for pattern in select_topic_names(patterns, names).unmatched:
        unchecked.add(f"'{pattern}'", "either cluster", "no topic that you may describe matches it")
    not_checked = unchecked.lines()
    if as_json:
        print_json({"differences": list(map(difference_document, differences)), "not_checked": not_checked})
    elif differences:
        titles = ("TOPIC", "DIFFERENCE", f"SOURCE ({safe(source.name)})", f"TARGET ({safe(target.name)})")
        print_lines(table_lines(titles, list(map(difference_cells, differences)), essential=titles))
    elif not not_checked:
        print_lines([f"No differences in {counted(len(names), 'topic')}."])
    code = report_gaps(f"could not check {line}" for line in not_checked)
    if not as_json and _has_renamed_copies(differences, sides[1]):
        print_note(
            "MirrorMaker has renamed its copies. ktui mirror status compares them with their originals."
        )
    return ExitCode.UNHEALTHY if differences else code


def _has_renamed_copies(differences: Sequence[Difference], target: Side) -> bool:
    """Return whether the target has one of its missing topics under the name that MirrorMaker gives a copy."""
    aliases = aliases_of(target.topics, MirrorLog.CHECKPOINTS)
    missing = (one.topic for one in differences if one.kind is DifferenceKind.MISSING)
    return any(target.topics.get(remote_topic(alias, name)) for name in missing for alias in aliases)


def difference_cells(difference: Difference) -> tuple[str, ...]:
    """Return the table cells of a difference."""
    topic, kind, config, *values = difference
    what = "topic" if kind in _EXISTENCE else config or kind.replace("-", " ")
    cells = (topic, what, *_EXISTENCE.get(kind, values))
    return tuple("not set" if cell is None else safe(str(cell)) for cell in cells)
