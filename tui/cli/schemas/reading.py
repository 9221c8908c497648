"""The implementation of `ktui schema list`, `show` and `diff`."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.records.decoding.registry_client import PROTOBUF
from ktui.adapters.schemas.difference import FieldChange, diff_fields, version_fields
from ktui.adapters.schemas.field import SchemaField
from ktui.adapters.schemas.subjects import (
    NotInRegistryError,
    RegistryStatusError,
    SchemaSubject,
    SchemaVersion,
    SubjectRegistry,
    SubjectVersion,
    call_registry,
    format_ranges,
    subject_topic,
)
from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.cli.output import AsyncStdout
from ktui.tui.cli.printing import print_json, print_lines, print_text
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.reports.printer import print_report, streamed_widths
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
from ktui.tui.cli.text_table import row_line
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.json_colours import highlight_json
from ktui.widgets.text.cells import Tone
from ktui.widgets.text.fitting import text_width

MAX_CONCURRENT_SUBJECTS: Final = 8
"""The maximum number of subjects fetched concurrently."""
_TONES: Final = {"+": Tone.GOOD, "-": Tone.BAD, "~": Tone.WARN}


class ListedSubject(NamedTuple):
    """A subject's name, and its details if they were read."""

    name: str
    details: SchemaSubject | None = None


async def list_subjects(
    registry: SubjectRegistry, *, is_short: bool, as_json: bool, as_csv: bool = False
) -> int:
    """Print the registry's subjects, or only their names if `is_short`, and return the exit code."""
    names = await call_registry(registry.names)
    gaps: list[str] = []
    if is_short:
        rows = [*map(ListedSubject, names)]
    elif as_json or as_csv:
        rows = [each async for each in _fetch_subjects(registry, names, gaps)]
    else:  # Each subject takes several requests, so its row is printed as soon as it arrives.
        await _print_rows(_columns(names), _fetch_subjects(registry, names, gaps))
        return report_gaps(gaps)
    report = Report(
        rows=rows,
        gaps=gaps,
        document=_listed_document,
        envelope=lambda: {"subjects": ROWS},
        columns=csv_only("subject") if is_short else _columns(names),
        text=lambda: map(safe, names),
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def _fetch_subjects(
    registry: SubjectRegistry, names: Sequence[str], failed: list[str]
) -> AsyncIterator[ListedSubject]:
    """Fetch subjects concurrently and yield them in order.

    If the registry refuses a subject, it has no details, and a message is appended to `failed`. Deleted
    subjects are skipped.
    """
    general_rule = None
    with contextlib.suppress(RegistryStatusError):  # Subject levels may be readable even if this is not.
        general_rule = await call_registry(registry.global_compatibility)
    semaphore = asyncio.Semaphore(MAX_CONCURRENT_SUBJECTS)

    async def fetch_subject(name: str) -> SchemaSubject | AdapterError:
        """Fetch one subject, returning any adapter error instead of raising it."""
        async with semaphore:
            try:
                return await call_registry(partial(registry.subject, name, general_rule))
            except AdapterError as error:
                return error

    for name, task in [(name, asyncio.create_task(fetch_subject(name))) for name in names]:
        result = await task
        match result:
            case SchemaSubject():
                yield ListedSubject(name, result)
            case RegistryStatusError():
                failed.append(f"could not read {name}: {result}")
                yield ListedSubject(name)
            case NotInRegistryError():
                pass  # The subject was deleted after it was listed.
            case _:
                raise result


def _columns(names: Sequence[str]) -> list[Column[ListedSubject]]:
    """Return the columns of the list, with widths that are known before any details arrive."""

    def name_width() -> int:
        return max(map(text_width, ("SUBJECT", *map(safe, names))))

    def detail(text: Callable[[SchemaSubject], str]) -> Callable[[ListedSubject], str]:
        return lambda row: UNKNOWN if row.details is None else safe(text(row.details))

    return [
        Column("SUBJECT", "subject", lambda row: safe(row.name), width=name_width),
        Column("TYPE", "type", detail(lambda subject: subject.newest.kind), width=lambda: len(PROTOBUF)),
        Column("VERSIONS", "versions", detail(lambda subject: format_ranges(subject.versions))),
        Column(
            "COMPATIBILITY",
            "compatibility",
            detail(lambda subject: subject.rule or UNKNOWN),
            width=lambda: len("BACKWARD_TRANSITIVE"),
        ),
        # The subject repeats the topic's name.
        Column("TOPIC", "topic", lambda row: subject_topic(row.name) or "", drop_order=1, width=name_width),
    ]


async def _print_rows(columns: Sequence[Column[ListedSubject]], rows: AsyncIterator[ListedSubject]) -> None:
    """Print the table of subjects, one row as each arrives. A closed pipe ends the output early."""
    kept = streamed_widths(columns, output_width())
    titles = [column.title for column in kept]
    widths = list(kept.values())
    output = AsyncStdout()
    await output.write((colourise(row_line(titles, widths), Tone.TITLE, is_coloured=supports_colour()),))
    async for row in rows:
        await output.write((row_line([column.plain_cell(row) for column in kept], widths),))


async def show(registry: SubjectRegistry, subject: str, number: int | None, *, as_json: bool) -> int:
    """Print a version of a schema (the latest by default) with its references, and return the exit code."""
    version = await call_registry(partial(registry.version, subject, number))
    referrers = await _fetch_referrers(registry, version)
    if as_json:
        print_json(version_document(version, referrers))
        return ExitCode.DONE
    print_lines(schema_lines(version, is_coloured=supports_colour()))
    for reference in version.uses:
        print_error(f"note: references {reference.name}: version {reference.version} of {reference.subject}")
    for referrer in referrers or ():
        print_error(f"note: referenced by {referrer}")
    return ExitCode.DONE


def schema_lines(version: SchemaVersion, *, is_coloured: bool) -> Iterator[str]:
    """Yield the lines of a formatted schema, with optional syntax highlighting except for Protobuf."""
    for text in version.formatted_text.splitlines():
        if is_coloured and version.kind != PROTOBUF:
            yield "".join(colourise(run.text, run.tone, is_coloured=True) for run in highlight_json(text))
        else:
            yield safe(text)


async def _fetch_referrers(
    registry: SubjectRegistry, version: SchemaVersion
) -> tuple[SubjectVersion, ...] | None:
    """Return the subject versions that reference this version, or None if the request fails."""
    try:
        return await call_registry(
            partial(registry.referenced_by, SubjectVersion(version.subject, version.number))
        )
    except AdapterError:
        return None


async def show_compatibility(registry: SubjectRegistry, subject: str | None) -> int:
    """Print a subject's compatibility level, or the global level if `subject` is None, and return the exit code."""
    level = await call_registry(
        registry.global_compatibility
        if subject is None
        else partial(registry.effective_compatibility, subject)
    )
    print_lines((safe(level),))
    return ExitCode.DONE


async def diff(
    registry: SubjectRegistry, subject: str, old: int | None, new: int | None, *, as_json: bool
) -> int:
    """Print the field changes between two versions of a subject, and return the exit code.

    By default, the two latest versions are compared. Raises ConfigError if there is only one.
    """
    if old is None:
        numbers = await call_registry(partial(registry.version_numbers, subject))
        if len(numbers) < 2:
            raise ConfigError(f"cannot compare versions: {subject} has only one version")
        old, new = numbers[-2:]
    old_version, new_version = [
        await call_registry(partial(registry.version, subject, number)) for number in (old, new)
    ]
    changes = await call_registry(
        lambda: diff_fields(version_fields(old_version), version_fields(new_version))
    )
    if as_json:
        documents = [change_document(change) for change in changes]
        print_json(
            {"subject": subject, "old": old_version.number, "new": new_version.number, "changes": documents}
        )
        return ExitCode.DONE
    is_coloured = supports_colour()
    lines = [
        colourise(safe(str(change)), _TONES[str(change)[0]], is_coloured=is_coloured) for change in changes
    ]
    print_text(lines or [f"Versions {old_version.number} and {new_version.number} have the same fields."])
    return ExitCode.DONE


def _listed_document(row: ListedSubject) -> dict[str, Any]:
    """Return a subject as a JSON object, whose details are null if they were not read."""
    if row.details is not None:
        return subject_document(row.details)
    unknown = dict.fromkeys(("type", "versions", "compatibility"))
    return {"subject": row.name, **unknown, "topic": subject_topic(row.name)}


def subject_document(subject: SchemaSubject) -> dict[str, Any]:
    """Return a subject's type, versions, compatibility level and topic as a JSON object."""
    return {
        "subject": subject.name,
        "type": subject.newest.kind,
        "versions": list(subject.versions),
        "compatibility": subject.rule,
        "topic": subject_topic(subject.name),
    }


def version_document(version: SchemaVersion, users: Sequence[SubjectVersion] | None) -> dict[str, Any]:
    """Return a schema version as a JSON object. `users` are the versions that reference it, or None if unknown."""
    return {
        "subject": version.subject,
        "version": version.number,
        "id": version.id,
        "type": version.kind,
        "schema": version.text,
        "references": [
            {"name": reference.name, "subject": reference.subject, "version": reference.version}
            for reference in version.uses
        ],
        "referenced_by": None
        if users is None
        else [{"subject": referrer.subject, "version": referrer.number} for referrer in users],
    }


def change_document(change: FieldChange) -> dict[str, Any]:
    """Return a changed schema field as a JSON object with its old and new definitions."""
    return {
        "field": change.path,
        "old": _field_document(change.old),
        "new": _field_document(change.new),
    }


def _field_document(field: SchemaField | None) -> dict[str, Any] | None:
    """Return a schema field's type and default as a JSON object, or None if the field is absent."""
    return None if field is None else {"type": field.type, "default": field.default}
