"""The package declares its dependencies, and the code follows the conventions that no linter checks."""

from __future__ import annotations

import ast
import importlib.metadata
import re
import sys
import tomllib
from collections.abc import Iterator
from functools import cache
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import pytest

import ktui

ROOT = Path(__file__).resolve().parents[1]
PACKAGE = sorted(
    path for directory in ("adapters", "tui", "widgets", "src") for path in (ROOT / directory).rglob("*.py")
)
LOCKS = ("requirements.lock", "requirements-run.lock", "requirements-dev.lock")
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
IMPORTED_AS = {
    "aws-msk-iam-sasl-signer-python": "aws_msk_iam_sasl_signer",
    "protobuf": "google",
    "proto-schema-parser": "proto_schema_parser",
    "pyyaml": "yaml",
    "textual-serve": "textual_serve",
    "tomli-w": "tomli_w",
}
"""Packages whose import name differs from their distribution name."""
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


def in_repository(path: Path) -> str:
    return str(path.relative_to(ROOT))


def test_reported_version_matches_the_installed_package() -> None:
    try:
        installed = importlib.metadata.version("kafka-ktui")
    except importlib.metadata.PackageNotFoundError:
        pytest.skip("ktui is not installed in this environment")
    assert installed == ktui.__version__


@pytest.mark.parametrize("name", [*LOCKS, "requirements-bundle.lock", "requirements-mutation.lock"])
def test_lock_file_is_pinned_hashed_and_free_of_urls_and_paths(name: str) -> None:
    text = (ROOT / "locks" / name).read_text()
    entries = re.findall(r"^[a-z0-9].*\n(?:[ ].*\n)*", text, re.MULTILINE)
    assert entries
    assert all(re.match(r"[a-z0-9.-]+==\S+", entry) and "--hash=sha256:" in entry for entry in entries)
    assert not re.search(r"://|\s/|file:|--index|--find-links|--trusted", text)


def test_development_lock_file_pins_the_same_versions_as_the_release_lock_files() -> None:
    shipped, run, developers, bundled = (
        set(re.findall(r"^([a-z0-9.-]+==\S+)", (ROOT / "locks" / name).read_text(), re.MULTILINE))
        for name in (*LOCKS, "requirements-bundle.lock")
    )
    assert shipped <= run <= developers
    assert shipped <= bundled
    # Development needs no compiler, so it leaves out the `kerberos` extra.
    assert {entry.split("==")[0] for entry in bundled - developers} == {"gssapi", "decorator"}
    declared = {re.split(r"[<>=]", line)[0] for line in PROJECT["dependencies"]}
    assert declared <= {entry.split("==")[0] for entry in shipped}


def statements(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the statements at any depth, skipping expressions, which contain none."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield child
            yield from statements(child)


OLD_TERMS = re.compile(
    r"(^|_)(anew|answering|asked|folder|glance|judgement|manned|news|pictures?|pulse|remarks?|rights|say|sightings?"
    r"|standing|story|stories|stretch(es)?|surroundings|tells?|thing|told|trouble[sd]?|undone|wish)(_|$)"
)
"""Words that readers need a glossary for. Use the terms of Kafka and Python instead."""


def old_terms(node: ast.AST) -> list[str]:
    """Return the names with an old term that a statement declares."""
    names = []
    if isinstance(node, FUNCTIONS):
        names = [node.name, *(argument.arg for argument in (*node.args.args, *node.args.kwonlyargs))]
    elif isinstance(node, ast.Assign | ast.AnnAssign):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        names = [ast.unparse(target).rpartition(".")[2] for target in targets]
    return [name for name in names if OLD_TERMS.search(name.lower())]


def private_names(node: ast.ImportFrom) -> Iterator[str]:
    """Yield the private names that a statement imports from one of ktui's modules. A package holds only modules."""
    for alias in node.names:
        if (
            re.match("_[^_]", alias.name)
            and ROOT.joinpath("src", *node.module.split(".")).with_suffix(".py").exists()
        ):
            yield f"{node.module}.{alias.name}"


def is_packed(node: ast.AST) -> bool:
    """Return whether a statement is like `a, b = x, y`. A swap, whose later values read a target, does not count."""
    match node:
        case ast.Assign(targets=[ast.Tuple(elts=targets)], value=ast.Tuple(elts=[_, *later])):
            read = {ast.unparse(part) for value in later for part in ast.walk(value)}
            return read.isdisjoint(map(ast.unparse, targets))
    return False


class Outline(NamedTuple):
    imports: set[str]
    """The top-level names that the file imports."""
    packed_assignments: list[str]
    lacks_docstring: bool
    old_terms: list[str]
    private_imports: set[str]


@cache
def outline(path: Path) -> Outline:
    """Parse a file once for all the tests below, and keep no syntax tree."""
    tree = ast.parse(path.read_text())
    imports = set()
    packed = []
    terms = []
    private = set()
    for node in statements(tree):
        terms += old_terms(node)
        if isinstance(node, ast.Import):
            imports.update(alias.name.split(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            imports.add(node.module.split(".")[0])
            private.update(private_names(node))
        elif is_packed(node):
            packed.append(f"{in_repository(path)}:{node.lineno}")
    return Outline(imports, packed, bool(tree.body) and not ast.get_docstring(tree), terms, private)


def test_package_imports_only_the_standard_library_and_declared_dependencies() -> None:
    extras = [lines for name, lines in PROJECT["optional-dependencies"].items() if name != "dev"]
    declared = {re.split(r"[<>=]", line)[0] for line in chain(PROJECT["dependencies"], *extras)}
    known = {IMPORTED_AS.get(name, name) for name in declared} | sys.stdlib_module_names | {"ktui"}
    strays = {f"{in_repository(path)}: {name}" for path in PACKAGE for name in outline(path).imports - known}
    assert strays == set()


def test_source_packs_no_independent_assignments_into_one() -> None:
    assert [line for path in PACKAGE for line in outline(path).packed_assignments] == []


def test_private_functions_and_classes_are_used_only_in_their_own_files() -> None:
    """To share one, drop its underscore."""
    assert {name for path in PACKAGE for name in outline(path).private_imports} == set()


def test_no_module_in_the_three_packages_has_a_leading_underscore() -> None:
    paths = [in_repository(path) for path in PACKAGE if "src" not in path.relative_to(ROOT).parts]
    assert len(paths) > 1_000
    assert [path for path in paths if re.search("/_[^_]", path)] == []


def test_every_module_has_a_docstring() -> None:
    assert [in_repository(path) for path in PACKAGE if outline(path).lacks_docstring] == []


def test_identifiers_use_no_obsolete_terminology() -> None:
    assert [f"{in_repository(path)}: {name}" for path in PACKAGE for name in outline(path).old_terms] == []
