"""Lazy imports stay lazy. A class that reads the annotations of its fields would load them when it is defined."""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
READ_THEIR_FIELDS = {"dataclass", "frozen", "mutable", "NamedTuple", "Protocol", "Struct", "TypedDict"}
FUTURE = "from __future__ import annotations\n"


def names_in(nodes: list[ast.expr]) -> set[str]:
    parts = (part for node in nodes for part in ast.walk(node))
    return {getattr(part, "id", None) or getattr(part, "attr", "") for part in parts}


def faults(source: str) -> Iterator[str]:
    tree = ast.parse(source)
    lazy = {
        alias.asname or alias.name
        for node in tree.body
        if isinstance(node, ast.Import | ast.ImportFrom) and node.is_lazy
        for alias in node.names
    }
    for node in ast.walk(tree) if lazy else ():
        if isinstance(node, ast.ClassDef) and names_in(node.decorator_list + node.bases) & READ_THEIR_FIELDS:
            annotations = [field.annotation for field in node.body if isinstance(field, ast.AnnAssign)]
            for name in sorted(names_in(annotations) & lazy):
                yield f"{node.name} loads {name}. Import it under TYPE_CHECKING"
    if (FUTURE in source) != ("\nif TYPE_CHECKING:" in source):
        yield "`from __future__` belongs in exactly the files with TYPE_CHECKING"


@pytest.mark.slow
def test_no_source_file_loads_its_lazy_imports_by_accident() -> None:
    paths = (path for package in ("adapters", "tui", "widgets") for path in (ROOT / package).rglob("*.py"))
    assert [f"{path}: {fault}" for path in paths for fault in faults(path.read_text("utf-8"))] == []


@pytest.mark.parametrize(
    ("source", "count"),
    [
        ("lazy from decimal import Decimal\n@frozen\nclass Price:\n    value: Decimal | None", 1),
        ("lazy import decimal\nclass Price(NamedTuple):\n    value: list[decimal.Decimal]", 1),
        ("lazy from decimal import Decimal\n@frozen\nclass Price:\n    def value(self) -> Decimal: ...", 0),
        ("import typing\nif TYPE_CHECKING:\n    from decimal import Decimal", 1),
        (f"{FUTURE}if TYPE_CHECKING:\n    from decimal import Decimal", 0),
        (FUTURE, 1),
    ],
)
def test_the_check_finds_each_trap(source: str, count: int) -> None:
    assert len([*faults(source)]) == count
