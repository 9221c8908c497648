"""Code decides by a failure's kind or class, so that rewording a message cannot change behaviour."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
MAY_MATCH_TEXT = {
    "adapters/recordings/older_failures.py": "older recordings have no kind",
    "adapters/client/protocol/compression.py": "a library's message",
    "adapters/connectors/worker.py": "a server's message",
}
MESSAGE = re.compile(r"str\(\w*(error|failure)\)|(\w+\.)*(\w+_)?reason")
WORDING = re.compile(r"""['"].*\w \w.*['"]|'[a-z]+'|_?[A-Z][A-Z_]+""")
CANDIDATE = r"(reason|error\)|failure\))\s*(\.\w+swith|[=!]=)|in (str\(|[\w.]*reason\b)"
CONNECT_ERRORS = ("ConnectError", "ZooKeeperConnectError")


def sources(pattern: str) -> Iterator[tuple[str, ast.Module]]:
    """Yield the path and syntax tree of each module that contains the pattern. Parsing all of them is slow."""
    for path in (path for package in ("adapters", "tui") for path in (ROOT / package).rglob("*.py")):
        if re.search(pattern, text := path.read_text()):
            yield str(path.relative_to(ROOT)), ast.parse(text)


def text_decisions(tree: ast.AST) -> Iterator[int]:
    """Yield the lines that test the wording of a message."""
    for node in ast.walk(tree):
        match node:
            case ast.Call(func=ast.Attribute(value=text, attr="startswith" | "endswith")):
                if MESSAGE.fullmatch(ast.unparse(text)):
                    yield node.lineno
            case ast.Compare(left=part, ops=[ast.In() | ast.NotIn()], comparators=[text]):
                if MESSAGE.fullmatch(ast.unparse(text)) and WORDING.fullmatch(ast.unparse(part)):
                    yield node.lineno
            case ast.Compare(left=text, ops=[ast.Eq() | ast.NotEq()], comparators=[wording]):
                if MESSAGE.fullmatch(ast.unparse(text)) and WORDING.fullmatch(ast.unparse(wording)):
                    yield node.lineno


@pytest.mark.parametrize(
    "code",
    ['"refused" in str(error)', 'fault.reason.startswith("needs ")', "unavailable_reason != NO_LEADER"],
)
def test_lint_detects_each_way_of_branching_on_error_message_text(code: str) -> None:
    assert re.search(CANDIDATE, code)
    assert list(text_decisions(ast.parse(code))) == [1]


@pytest.mark.slow
def test_no_code_branches_on_the_wording_of_an_error_message() -> None:
    found = {name: lines for name, tree in sources(CANDIDATE) if (lines := list(text_decisions(tree)))}
    assert {name: lines for name, lines in found.items() if name not in MAY_MATCH_TEXT} == {}


@pytest.mark.slow
def test_every_connect_error_is_raised_with_a_failure_kind() -> None:
    without_kind = [
        f"{name}:{node.lineno}"
        for name, tree in sources(r"ConnectError\(")
        for node in ast.walk(tree)
        if isinstance(node, ast.Call)
        and getattr(node.func, "id", None) in CONNECT_ERRORS
        and sum(1 + isinstance(each, ast.Starred) for each in (*node.args, *node.keywords)) < 4
    ]
    assert without_kind == []
