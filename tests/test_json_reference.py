"""The JSON reference names every field that the commands write, and every kind of event and gap."""

import ast
import re
from collections.abc import Iterator
from enum import StrEnum
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.events.kinds import EventKind
from ktui.adapters.records.account import GapKind

ROOT: Final = Path(__file__).resolve().parents[1]
PAGE: Final = (ROOT / "docs/reference/json.md").read_text()
DOCUMENTED: Final = {
    word
    for code in re.findall(r"^```json.*?^```|`[^`\n]+`", PAGE, re.MULTILINE | re.DOTALL)
    for word in re.findall(r"[\w-]+", code)
}
WRITER_PACKAGES: Final = ("tui/cli", "tui/exports", "tui/problems")
WRITER_NAME: Final = re.compile(r"(documents?|envelope|fields|summary|json)$")


def writes_json(function: ast.FunctionDef | ast.AsyncFunctionDef) -> bool:
    """Recognize a writer by its name, or because it prints a document or declares a report's envelope."""
    names = {node.id for node in ast.walk(function) if isinstance(node, ast.Name)}
    return bool(WRITER_NAME.search(function.name) or names & {"print_json", "ROWS"})


def written_fields(path: Path) -> Iterator[str]:
    """Yield the constant keys of the dict literals in a module's writers. Computed keys go unnoticed."""
    for function in ast.walk(ast.parse(path.read_text())):
        if isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef) and writes_json(function):
            keys = (key for node in ast.walk(function) if isinstance(node, ast.Dict) for key in node.keys)
            yield from (key.value for key in keys if isinstance(key, ast.Constant) and is_name(key.value))


def is_name(key: object) -> bool:
    return isinstance(key, str) and key.isidentifier()


@pytest.mark.slow
def test_json_reference_names_every_field_that_a_command_writes() -> None:
    paths = (path for package in WRITER_PACKAGES for path in (ROOT / package).rglob("*.py"))
    written = {(field, str(path.relative_to(ROOT))) for path in paths for field in written_fields(path)}
    assert len(written) > 500
    assert sorted((field, path) for field, path in written if field not in DOCUMENTED) == []


@pytest.mark.parametrize("kinds", [EventKind, GapKind])
def test_json_reference_names_every_kind(kinds: type[StrEnum]) -> None:
    assert [kind.value for kind in kinds if kind not in DOCUMENTED] == []
