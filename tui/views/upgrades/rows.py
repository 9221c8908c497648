"""The rows and details of the upgrade screen. Each step is followed by the findings to resolve before it."""

from collections.abc import Hashable, Iterator
from typing import Final, NamedTuple

from ktui.adapters.upgrades.findings import Finding, FindingSeverity, UpgradeReport
from ktui.adapters.upgrades.route import Step
from ktui.tui.text.sanitise import safe
from ktui.tui.text.upgrade import describe_reversibility, feature_changes, step_instructions
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

COLUMNS: Final = (
    ColumnSpec("step", "STEP", 4),
    ColumnSpec("status", "STATUS", 8),
    ColumnSpec("description", "DESCRIPTION", 60, grow=True, min_width=30),
)
TONES: Final = {
    FindingSeverity.BLOCKER: Tone.BAD,
    FindingSeverity.UNKNOWN: Tone.WARN,
    FindingSeverity.WARNING: Tone.WARN,
    FindingSeverity.MANUAL: Tone.MUTED,
}


class Entry(NamedTuple):
    """A step of the route, a feature level that a step raises, or a finding."""

    number: int | None
    """The number of the step, or None for a finding about the whole route."""
    text: str
    finding: Finding | None = None
    command: str | None = None
    """The command that performs the step."""
    is_feature: bool = False

    @property
    def key(self) -> Hashable:
        return self.text if self.finding is None else f"{self.finding.id}: {self.text}"


def entries(report: UpgradeReport) -> Iterator[Entry]:
    """Yield the findings about the whole route, and then each step with its findings."""
    yield from (Entry(None, finding.detail, finding) for finding in report.findings if finding.step is None)
    for number, (step, instruction) in enumerate(
        zip(report.steps, step_instructions(report), strict=True), 1
    ):
        if step is Step.FINALIZE_FEATURES:
            action, _, command = instruction.partition(": ")
            yield Entry(number, f"{action} ({describe_reversibility(report)})", command=command)
            yield from (
                Entry(number, text, command=command, is_feature=True) for text in feature_changes(report)
            )
        else:
            yield Entry(number, instruction)
        yield from (
            Entry(number, finding.detail, finding) for finding in report.findings if finding.step is step
        )


def entry_row(entry: Entry) -> Row:
    """Build the table row of a step or a finding."""
    number = entry.number
    finding = entry.finding
    tone = Tone.MUTED if finding or entry.is_feature else Tone.TITLE
    step = TextRun("" if number is None else str(number), tone, value=number)
    if entry.is_feature:
        return Row(
            entry.key, (step, TextRun("raises", Tone.MUTED), TextRun(f"  {entry.text}", value=entry.text))
        )
    if finding is None:
        status = TextRun("current", Tone.ACCENT) if number == 1 else TextRun("later", Tone.MUTED)
        return Row(entry.key, (step, status, TextRun(entry.text, Tone.TITLE)))
    text = safe(entry.text)
    return Row(
        entry.key,
        (step, TextRun(finding.severity, TONES[finding.severity]), TextRun(f"  {text}", value=text)),
    )


def detail_lines(entry: Entry, width: int) -> tuple[Line, ...]:
    """Return a step's full text, or a finding's explanation, fix and source, wrapped to the width."""
    finding = entry.finding
    lines: list[Line] = [(TextRun(safe(entry.text if finding is None else finding.summary)),)]
    if entry.command:
        lines = [(TextRun("Show the plan: ", Tone.MUTED), TextRun(entry.command, Tone.ACCENT))]
    elif finding is not None:
        lines.append((TextRun("Fix: ", Tone.MUTED), TextRun(safe(finding.fix), Tone.ACCENT)))
        if finding.source:
            lines.append((TextRun(f"Source: {finding.source}", Tone.MUTED),))
    return tuple(wrapped for line in lines for wrapped in wrap_line(line, width))
