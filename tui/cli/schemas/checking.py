"""The implementation of `ktui schema check`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ktui.adapters.common.text_files import read_text
from ktui.adapters.schemas.check import CandidateSchema, SchemaCheck
from ktui.adapters.schemas.check import check_compatibility as check_schema
from ktui.adapters.schemas.references import parse_references
from ktui.adapters.schemas.subjects import SubjectRegistry, call_registry
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.text.sanitise import safe


async def check(
    registry: SubjectRegistry,
    subject: str,
    file: str,
    kind: str | None,
    references: Sequence[str],
    *,
    as_json: bool,
) -> int:
    """Check a schema file's compatibility with a subject, print the result and return the exit code."""
    text = read_text(file)

    def run_check() -> SchemaCheck:
        return check_schema(
            registry, subject, CandidateSchema(text, kind, parse_references(registry, references))
        )

    outcome = await call_registry(run_check)
    if as_json:
        print_json(outcome_document(subject, outcome))
    else:
        print_lines((safe(check_result_message(subject, file, outcome)),))
    return ExitCode.DONE if outcome.broken_with is None else ExitCode.REFUSED


def check_result_message(subject: str, file: str, outcome: SchemaCheck) -> str:
    """Return a sentence that states whether the file is compatible with the subject, and if not, why."""
    if outcome.rule is None:
        return (
            f"Subject {subject} does not exist yet, so {file} was not checked for compatibility. "
            "Unless the subject is new, look up its name with `ktui schema list`."
        )
    if outcome.broken_with is not None:
        return (
            f"{file} is not {outcome.rule} compatible with version {outcome.broken_with} of "
            f"{subject}: {outcome.reason}."
        )
    if outcome.rule == "NONE":
        return (
            f"{file} was not checked for compatibility: {subject} has level NONE, which accepts any schema."
        )
    return f"{file} is compatible with version {outcome.checked[0]} of {subject} ({outcome.rule})."


def outcome_document(subject: str, outcome: SchemaCheck) -> dict[str, Any]:
    """Return the result of a compatibility check as a JSON object."""
    return {
        "subject": subject,
        "compatible": outcome.broken_with is None,
        "compatibility": outcome.rule,
        "versions": list(outcome.checked),
        "broken_with": outcome.broken_with,
        "reason": outcome.reason,
    }
