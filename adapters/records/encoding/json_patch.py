"""Applies an edit to JSON text, keeping the spaces, escapes and digits of everything else."""

import json
import re
from typing import Any, Final, NamedTuple

from ktui.adapters.common.exact_json import dump_exact_json
from ktui.adapters.records.encoding.edits import align_items
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path

_SPACE: Final = " \t\r\n"
_SPACES: Final = re.compile(f"[{_SPACE}]*")
_SCAN: Final = json.JSONDecoder(parse_int=str, parse_float=str).raw_decode


class _Member(NamedTuple):
    """A field or list item, as it is written between its commas."""

    name: str
    label: str
    """The text of the name and the colon."""
    value: str
    """The text of the value, with the spaces around it."""


def patch_json(text: str, before: Any, after: Any, stored: Any, path: str = "") -> str:
    """Return `text`, which is displayed as `before`, with the parts replaced that differ in `after`.

    `after` comes from `restore_unchanged`, and `stored` is `after` without logical types. Raises ValueError if an
    edited value cannot be stored as it was.
    """
    if after is before:
        return text
    body = text.strip(_SPACE)
    if body[0] == "{" and all(isinstance(each, dict) for each in (before, after, stored)):
        edited = f"{{{','.join(_patch_fields(_members(body), before, after, stored, path))}}}"
    elif body[0] == "[" and all(isinstance(each, list) for each in (before, after, stored)):
        edited = f"[{','.join(_patch_items(_members(body), before, after, stored, path))}]"
    elif body[0] == '"' and isinstance(before, float) and isinstance(stored, int | float):
        raise SchemaMismatchError(path, "ktui cannot write Connect's binary decimals")
    else:
        edited = dump_exact_json(stored)
    return text.replace(body, edited, 1)


def _patch_fields(members: list[_Member], before: Any, after: Any, stored: Any, path: str) -> list[str]:
    last = {member.name: member for member in members}
    # An earlier field of the same name would still hold what the edit replaced.
    kept = [
        member
        for member in members
        if member.name in after and (member is last[member.name] or after[member.name] is before[member.name])
    ]
    return [
        *(
            label + patch_json(value, before[name], after[name], stored[name], field_path(path, name))
            for name, label, value in kept
        ),
        *(f"{dump_exact_json(name)}:{dump_exact_json(stored[name])}" for name in after if name not in before),
    ]


def _patch_items(members: list[_Member], before: Any, after: Any, stored: Any, path: str) -> list[str]:
    return [
        dump_exact_json(stored[index])
        if source is None
        else patch_json(
            members[source].value, before[source], after[index], stored[index], f"{path}[{index}]"
        )
        for index, source in enumerate(align_items(after, before))
    ]


def _members(body: str) -> list[_Member]:
    """Split a valid JSON object or array."""
    members: list[_Member] = []
    start = 1
    while _skip_spaces(body, start) < len(body) - 1:
        name = ""
        value_start = start
        if body[0] == "{":
            name, name_end = _SCAN(body, _skip_spaces(body, start))
            value_start = _skip_spaces(body, name_end) + 1
        end = _skip_spaces(body, _SCAN(body, _skip_spaces(body, value_start))[1])
        members.append(_Member(name, body[start:value_start], body[value_start:end]))
        start = min(end + 1, len(body) - 1)
    return members


def _skip_spaces(text: str, position: int) -> int:
    spaces = _SPACES.match(text, position)
    assert spaces is not None
    return spaces.end()
