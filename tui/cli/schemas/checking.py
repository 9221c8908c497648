"""The implementation of `ktui schema check`."""

from collections.abc import Sequence
from typing import Any

from ktui.adapters.changes.operations.register_schema import read_schema_text
from ktui.adapters.common.errors import AdapterError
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
    is_new: bool = False,
) -> int:
    """Check a schema file's compatibility with a subject, print the result and return the exit code.

    An evidently mistyped subject fails the check, unless `is_new` says that it is meant to be new.
    """
    text = read_schema_text(file)

    def run_check() -> SchemaCheck:
        return check_schema(
            registry, subject, CandidateSchema(text, kind, parse_references(registry, references))
        )

    outcome = await call_registry(run_check)
    names = await _list_subjects(registry) if outcome.rule is None and not is_new else ()
    meant = intended_subjects(subject, names)
    message = check_result_message(subject, file, outcome)
    if as_json:
        print_json(
            outcome_document(subject, outcome) | ({"compatible": False, "reason": message} if meant else {})
        )
    elif not meant:
        print_text((safe(message),))
    if meant:
        advice = "If the subject is new, pass --new-subject."
        print_error(f"Cannot check {file}: there is no subject {subject}. {did_you_mean(meant)} {advice}")
        return ExitCode.REFUSED
    if similar := similar_names(subject, names):
        print_error(safe(f"note: there is no subject {subject}. {did_you_mean(similar)}"))
    return ExitCode.DONE if outcome.broken_with is None else ExitCode.REFUSED


async def _list_subjects(registry: SubjectRegistry) -> Sequence[str]:
    """Return the names of all subjects, or none if the registry does not list them."""
    try:
        return await call_registry(registry.names)
    except AdapterError:
        return ()  # The check itself needs no permission to list subjects.


def intended_subjects(typed: str, names: Sequence[str]) -> list[str]:
    """Return the subjects of which a missing one is evidently a misspelling.

    It differs only in case or is one edit away, and may also lack their `-value` or `-key`. An edit of a digit does
    not count, because `orders2-value` is a likely name for a new subject.
    """
    suffixed = (f"{typed.lower()}-value", f"{typed.lower()}-key")
    of_topic = [name for wanted in suffixed for name in names if name.lower() == wanted]
    spellings = (typed.lower(), *suffixed)
    near = (name for name in names if name != typed and any(_is_typo(one, name.lower()) for one in spellings))
    return of_topic or list(near)[:2]


def _is_typo(typed: str, name: str) -> bool:
    """Return whether at most one insertion, deletion, replacement or swap separates two names, without a digit."""
    while typed and name and typed[0] == name[0]:
        typed = typed[1:]
        name = name[1:]
    while typed and name and typed[-1] == name[-1]:
        typed = typed[:-1]
        name = name[:-1]
    is_one_edit = max(len(typed), len(name)) <= 1 or (len(typed) == 2 and typed == name[::-1])
    return is_one_edit and not any(map(str.isdigit, typed + name))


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
