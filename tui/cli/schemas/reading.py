"""The implementation of `ktui schema list`, `show` and `diff`."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterator, Sequence
from functools import partial
from typing import Any, Final

from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.records.decoding.registry_client import PROTOBUF
from ktui.adapters.schemas.difference import FieldChange, differences, version_fields
from ktui.adapters.schemas.field import Field
from ktui.adapters.schemas.subjects import (
    NotInRegistry,
    RegistryDeclined,
    SchemaSubject,
    SubjectRegistry,
    SubjectVersion,
    Version,
    in_thread,
    ranges_text,
    topic_of,
)
from ktui.tui.cli.colour import takes_colour, toned
from ktui.tui.cli.exits import Exit, complain
from ktui.tui.cli.output import Output
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import row_line
from ktui.tui.text.sanitise import safe
from ktui.tui.views.tail.json_colours import coloured
from ktui.widgets.text.cells import Tone
from ktui.widgets.text.fitting import text_width

AT_ONCE: Final = 8
"""The maximum number of subjects fetched concurrently."""
_TONES: Final = {"+": Tone.GOOD, "-": Tone.BAD, "~": Tone.WARN}


async def list_subjects(registry: SubjectRegistry, *, is_short: bool, as_json: bool) -> int:
    """Print the registry's subjects, or only their names if `is_short`, and return the exit code."""
    names = await in_thread(registry.names)
    if is_short:
        if as_json:
            print_json({"subjects": [_unread_document(name) for name in names]})
        else:
            print_lines(map(safe, names))
        return Exit.DONE
    failed: list[str] = []
    found = _subjects(registry, names, failed)
    if as_json:
        print_json({"subjects": [document async for document in _documents(found)]})
    else:
        await _print_rows(names, found)
    for sentence in failed:
        complain(f"could not read {sentence}")
    return Exit.NO_CONNECTION if failed else Exit.DONE


async def _subjects(
    registry: SubjectRegistry, names: Sequence[str], failed: list[str]
) -> AsyncIterator[tuple[str, SchemaSubject | None]]:
    """Fetch subjects concurrently and yield (name, subject) pairs in order.

    If the registry refuses a subject, the subject is None and a message is appended to `failed`. Deleted
    subjects are skipped.
    """
    general_rule = None
    with contextlib.suppress(RegistryDeclined):  # Subject levels may be readable even if this is not.
        general_rule = await in_thread(registry.general_rule)
    places = asyncio.Semaphore(AT_ONCE)

    async def ask(name: str) -> SchemaSubject | AdapterError:
        """Fetch one subject, returning any adapter error instead of raising it."""
        async with places:
            try:
                return await in_thread(partial(registry.subject, name, general_rule))
            except AdapterError as error:
                return error

    for name, asked in [(name, asyncio.create_task(ask(name))) for name in names]:
        answer = await asked
        match answer:
            case SchemaSubject():
                yield name, answer
            case RegistryDeclined():
                failed.append(f"{name}: {answer}")
                yield name, None
            case NotInRegistry():
                pass  # The subject was deleted after it was listed.
            case _:
                raise answer


async def _documents(found: AsyncIterator[tuple[str, SchemaSubject | None]]) -> AsyncIterator[dict[str, Any]]:
    """Yield a JSON object for each subject, with null details if it could not be read."""
    async for name, subject in found:
        yield _unread_document(name) if subject is None else subject_document(subject)


async def _print_rows(names: Sequence[str], found: AsyncIterator[tuple[str, SchemaSubject | None]]) -> None:
    """Print the table of subjects, one row as each arrives. A closed pipe ends the output early."""
    titles = ("SUBJECT", "TYPE", "VERSIONS", "COMPATIBILITY", "TOPIC")
    widths = [max(map(text_width, ("SUBJECT", *map(safe, names)))), 8, 8, 19, 0]
    output = Output()
    await output.write((toned(row_line(titles, widths), Tone.TITLE, is_coloured=takes_colour()),))
    async for name, subject in found:
        facts = ("?",) * 3
        if subject is not None:
            facts = (subject.newest.kind, ranges_text(subject.versions), subject.rule or "?")
        await output.write((row_line((safe(name), *map(safe, facts), topic_of(name) or ""), widths),))


async def show(registry: SubjectRegistry, subject: str, number: int | None, *, as_json: bool) -> int:
    """Print a version of a schema (the latest by default) with its references, and return the exit code."""
    version = await in_thread(partial(registry.version, subject, number))
    users = await _users(registry, version)
    if as_json:
        print_json(version_document(version, users))
        return Exit.DONE
    print_lines(schema_lines(version, is_coloured=takes_colour()))
    for use in version.uses:
        complain(f"note: references {use.name}: version {use.version} of {use.subject}")
    for user in users or ():
        complain(f"note: referenced by {user}")
    return Exit.DONE


def schema_lines(version: Version, *, is_coloured: bool) -> Iterator[str]:
    """Yield the lines of a formatted schema, with optional syntax highlighting except for Protobuf."""
    for text in version.laid_out.splitlines():
        if is_coloured and version.kind != PROTOBUF:
            yield "".join(toned(run.text, run.tone, is_coloured=True) for run in coloured(text))
        else:
            yield safe(text)


async def _users(registry: SubjectRegistry, version: Version) -> tuple[SubjectVersion, ...] | None:
    """Return the subject versions that reference this version, or None if the request fails."""
    try:
        return await in_thread(partial(registry.referring, SubjectVersion(version.subject, version.number)))
    except AdapterError:
        return None


async def show_rule(registry: SubjectRegistry, subject: str | None) -> int:
    """Print a subject's compatibility level, or the global level if `subject` is None, and return the exit code."""
    rule = await in_thread(registry.general_rule if subject is None else partial(registry.rule, subject))
    print_lines((safe(rule),))
    return Exit.DONE


async def diff(
    registry: SubjectRegistry, subject: str, old: int | None, new: int | None, *, as_json: bool
) -> int:
    """Print the field changes between two versions of a subject, and return the exit code.

    By default, the two latest versions are compared. Raises ConfigError if there is only one.
    """
    if old is None:
        numbers = await in_thread(partial(registry.numbers, subject))
        if len(numbers) < 2:
            raise ConfigError(f"cannot compare versions: {subject} has only one version")
        old, new = numbers[-2:]
    then, now = [await in_thread(partial(registry.version, subject, number)) for number in (old, new)]
    changes = await in_thread(lambda: differences(version_fields(then), version_fields(now)))
    if as_json:
        documents = [change_document(change) for change in changes]
        print_json({"subject": subject, "old": then.number, "new": now.number, "changes": documents})
        return Exit.DONE
    is_coloured = takes_colour()
    lines = [toned(safe(str(change)), _TONES[str(change)[0]], is_coloured=is_coloured) for change in changes]
    print_lines(lines or [f"Versions {then.number} and {now.number} have the same fields."])
    return Exit.DONE


def _unread_document(name: str) -> dict[str, Any]:
    """Return the JSON object for a subject whose details were not read, with those details null."""
    unknown = dict.fromkeys(("type", "versions", "compatibility"))
    return {"subject": name, **unknown, "topic": topic_of(name)}


def subject_document(subject: SchemaSubject) -> dict[str, Any]:
    """Return a subject's type, versions, compatibility level and topic as a JSON object."""
    return {
        "subject": subject.name,
        "type": subject.newest.kind,
        "versions": list(subject.versions),
        "compatibility": subject.rule,
        "topic": topic_of(subject.name),
    }


def version_document(version: Version, users: Sequence[SubjectVersion] | None) -> dict[str, Any]:
    """Return a schema version as a JSON object. `users` are the versions that reference it, or None if unknown."""
    return {
        "subject": version.subject,
        "version": version.number,
        "id": version.id,
        "type": version.kind,
        "schema": version.text,
        "references": [
            {"name": use.name, "subject": use.subject, "version": use.version} for use in version.uses
        ],
        "referenced_by": None
        if users is None
        else [{"subject": user.subject, "version": user.number} for user in users],
    }


def change_document(change: FieldChange) -> dict[str, Any]:
    """Return a changed schema field as a JSON object with its old and new definitions."""
    return {
        "field": change.path,
        "old": _field_document(change.old),
        "new": _field_document(change.new),
    }


def _field_document(field: Field | None) -> dict[str, Any] | None:
    """Return a schema field's type and default as a JSON object, or None if the field is absent."""
    return None if field is None else {"type": field.type, "default": field.default}
