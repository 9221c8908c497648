"""The implementation of `ktui schema check`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.text_files import read_text
from ktui.adapters.schemas.check import CandidateSchema, SchemaCheck
from ktui.adapters.schemas.check import check_compatibility as check_schema
from ktui.adapters.schemas.references import parse_references
from ktui.adapters.schemas.subjects import SubjectRegistry, call_registry
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.suggestions import did_you_mean, similar_names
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
        print_text((safe(check_result_message(subject, file, outcome)),))
    if outcome.rule is None and (similar := await _similar_subjects(registry, subject)):
        print_error(safe(f"note: there is no subject {subject}. {did_you_mean(similar)}"))
    return ExitCode.DONE if outcome.broken_with is None else ExitCode.REFUSED


async def _similar_subjects(registry: SubjectRegistry, typed: str) -> list[str]:
    """Return the subjects that the user may have meant, including those of a topic with the typed name."""
    try:
        names = await call_registry(registry.names)
    except AdapterError:
        return []  # The check itself needs no permission to list subjects.
    of_topic = [name for name in (f"{typed}-value", f"{typed}-key") if name in names]
    return of_topic or similar_names(typed, names)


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
    is_checked = outcome.rule not in (None, "NONE") or outcome.broken_with is not None
    return {
        "subject": subject,
        "compatible": outcome.broken_with is None,
        "checked": is_checked,
        "compatibility": outcome.rule,
        "versions": list(outcome.checked),
        "broken_with": outcome.broken_with,
        "reason": outcome.reason,
    }
