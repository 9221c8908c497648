"""The implementation of `ktui topic review`."""

import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.formats import and_more, counted
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.adapters.topics.review.model import Finding, Skew, TopicReview, Unchecked, reclaimable_bytes
from ktui.adapters.topics.review.reviewer import TopicReviewer
from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.cli.fitting import prose
from ktui.tui.cli.fitting.width import fit_text, output_width
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Report, csv_only
from ktui.tui.cli.selection import report_unmatched, select_topics
from ktui.tui.cli.status.json import fault_documents
from ktui.tui.text.formats import size
from ktui.tui.text.sanitise import safe
from ktui.tui.text.topic_review import describe_totals, explain
from ktui.widgets.text.cells import Tone

_COLUMNS: Final = csv_only(
    "topic", "kind", "bytes", "partition", "offset", "summary", "evidence", "caveat", "fix", "command", "reclaimable",
)  # fmt: skip
_INDENT: Final = " " * 7
_MAX_WIDTH: Final = 120
_MAX_REASONS: Final = 5


async def review_topics(
    target: ConnectionConfig, *, patterns: Sequence[str], idle_s: float, as_json: bool, as_csv: bool
) -> int:
    """Review the topics that match the patterns, or all topics, print the findings and return the exit code."""
    line = ProgressLine()
    is_terminal = sys.stderr.isatty()

    def show_progress(text: str) -> None:
        if is_terminal:
            line.show(f"Reviewing topics, {text}")

    try:
        show_progress("reading the cluster metadata")
        async with open_cluster(target, needs_configs=True, with_timeline=False) as cluster:
            snapshot = require_topics(await cluster.snapshot())
            _, unmatched = select_topics(snapshot, patterns)
            reviewer = TopicReviewer(
                target,
                cluster.pool,
                snapshot,
                patterns=patterns,
                idle_ms=round(idle_s * 1000),
                progress=show_progress,
            )
            review = None if unmatched else await reviewer.run()
    finally:
        line.show("")
    if review is None:
        return report_unmatched(unmatched)
    return print_report(_report(review, target), as_json=as_json, as_csv=as_csv)


def _report(review: TopicReview, target: ConnectionConfig) -> Report[Finding]:
    return Report(
        rows=review.findings,
        gaps=review.gaps,
        document=lambda finding: _finding_document(finding, review, target),
        envelope=lambda: review_document(review, target) | {"findings": ROWS},
        columns=_COLUMNS,
        text=lambda: map(fit_text, _text_lines(review, target)),
        faults=review.faults,
        notes=[f"note: {note}" for note in _unknown_notes(review)],
    )


def review_document(review: TopicReview, target: ConnectionConfig) -> dict[str, Any]:
    """Return a review as a JSON document. Scripts rely on its fields. Unknown values are null."""
    return {
        "complete": review.is_complete,
        "topics": review.topic_count,
        "reclaimable_bytes": reclaimable_bytes(review.findings),
        "findings": [_finding_document(finding, review, target) for finding in review.findings],
        "unknown": [{"topic": finding.topic, "reason": _reason(finding)} for finding in review.unknown],
        "faults": fault_documents(review.faults),
    }


def _finding_document(finding: Finding, review: TopicReview, target: ConnectionConfig) -> dict[str, Any]:
    explanation = explain(finding, review)
    evidence = finding.evidence
    command = format_ktui_command(explanation.command, target) if explanation.command else None
    skew = evidence if isinstance(evidence, Skew) else None
    return {
        "topic": finding.topic,
        "kind": finding.kind,
        "bytes": finding.footprint.bytes,
        "partition": finding.partition,
        "offset": finding.offset,
        "summary": explanation.summary,
        "evidence": explanation.evidence,
        "caveat": explanation.caveat,
        "fix": explanation.fix if command is None else f"{explanation.fix} Run: {command}",
        "command": command,
        "reclaimable": finding.is_reclaimable,
        "skew": None if skew is None else skew.ratio,
        "cause": None if skew is None or skew.sample is None else skew.sample.cause,
    }


def _text_lines(review: TopicReview, target: ConnectionConfig) -> Iterator[str]:
    """Yield a paragraph for each finding, then each caveat once, and the totals."""
    width = (columns := output_width()) and min(columns, _MAX_WIDTH)
    is_coloured = supports_colour()
    caveats = dict[str, None]()

    def wrap(text: str, indent: str) -> Iterator[str]:
        return prose.wrap(indent + safe(text), width, len(indent))

    for finding in review.findings:
        explanation = explain(finding, review)
        title = f"{size(finding.footprint.bytes):>5}  {safe(finding.topic)}  {finding.kind}"
        yield colourise(title, Tone.TITLE, is_coloured=is_coloured)
        yield from wrap(explanation.evidence, _INDENT)
        yield from wrap(f"Fix: {explanation.fix}", _INDENT)
        if explanation.command:
            yield f"{_INDENT}$ {safe(format_ktui_command(explanation.command, target))}"
        yield ""
        if explanation.caveat is not None:
            caveats[explanation.caveat] = None
    for caveat in caveats:
        yield from wrap(f"Note: {caveat}", "")
    sizes = " Sizes include all replicas." if review.findings else ""
    incomplete = "" if review.is_complete else " The review is incomplete."
    yield from wrap(f"{describe_totals(review, review.findings)}.{sizes}{incomplete}", "")


def _unknown_notes(review: TopicReview) -> Iterator[str]:
    """Yield the number of topics that could not be checked, for each of the most common reasons."""
    counts = Counter(map(_reason, review.unknown))
    first_topics = {_reason(finding): finding.topic for finding in reversed(review.unknown)}
    listed = counts.most_common(_MAX_REASONS)
    for reason, count in listed:
        more = and_more(count - 1)
        yield safe(f"unknown: {first_topics[reason]}{more}: {reason}")
    if rest := len(review.unknown) - sum(count for _, count in listed):
        yield f"unknown: {counted(rest, 'more topic')} (see --json)"


def _reason(finding: Finding) -> str:
    assert isinstance(finding.evidence, Unchecked)
    return finding.evidence.reason
