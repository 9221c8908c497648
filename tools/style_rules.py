"""Checks the conventions that ruff has no rule for. `dev.py lint` runs this."""

import ast
import re
import sys
import tomllib
from collections.abc import Iterator
from itertools import chain
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[1]
PACKAGES: Final = ("adapters", "tui", "widgets")
IMPORTED_AS: Final = {
    "protobuf": "google",
    "pyyaml": "yaml",
    "aws-msk-iam-sasl-signer-python": "aws_msk_iam_sasl_signer",
}
"""The distributions whose import name is not their own name with underscores."""
OLD_TERMS: Final = re.compile(
    r"(^|_)(anew|answering|asked|folder|glance|judgement|manned|news|pictures?|pulse|remarks?|rights|say|sightings?"
    r"|standing|story|stories|stretch(es)?|surroundings|tells?|thing|told|trouble[sd]?|undone|wish)(_|$)"
)
"""Words that readers need a glossary for."""
HARM_RESULT: Final = re.compile(r"\b(Findings|Harm|HarmCheck|Unmeasured)\b")
OPTIONAL_READS: Final = ("best_effort", "best_effort_each", "unknown_to_none")
TEST_FILE_IMPORT: Final = re.compile(
    r"^\s*(?:from|import) tests[\w.]*(?:\.| import (?:\([^)]*?|[\w, ]*?))\btest_\w+", re.MULTILINE
)


def violations(root: Path) -> Iterator[str]:
    """Yield a message for each violation in a checkout."""
    importable = _importable_names(root)
    for path in sorted(path for name in (*PACKAGES, "src") for path in (root / name).rglob("*.py")):
        name = path.relative_to(root)
        tree = ast.parse(path.read_bytes(), name)
        if tree.body and not ast.get_docstring(tree):
            yield f"{name}:1: the module has no docstring"
        if name.parts[0] in PACKAGES and re.search("/_[^_]", name.as_posix()):
            yield f"{name}:1: a module's name must not start with an underscore"
        for node in _statements(tree):
            for message in chain(_import_faults(node, root, importable), _statement_faults(node)):
                yield f"{name}:{getattr(node, 'lineno', 1)}: {message}"
    for path in sorted((root / "tests").rglob("*.py")):
        if TEST_FILE_IMPORT.search(path.read_text(encoding="utf-8")):
            yield f"{path.relative_to(root)}: imports a test file. Move the shared code to a helper module"


def _importable_names(root: Path) -> set[str]:
    project = tomllib.loads((root / "pyproject.toml").read_text())["project"]
    extras = [lines for name, lines in project["optional-dependencies"].items() if name != "dev"]
    declared = {re.split(r"[<>=]", line)[0] for line in chain(project["dependencies"], *extras)}
    return {IMPORTED_AS.get(name, name.replace("-", "_")) for name in declared} | {
        "ktui",
        *sys.stdlib_module_names,
    }


def _statements(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the statements at any depth, skipping expressions, which contain none."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield child
            yield from _statements(child)


def _import_faults(node: ast.AST, root: Path, importable: set[str]) -> Iterator[str]:
    match node:
        case ast.Import(names=aliases):
            modules = [alias.name for alias in aliases]
        case ast.ImportFrom(module=str(module), level=0, names=aliases):
            modules = [module]
            for alias in aliases:
                # The private names in a package are modules.
                if (
                    re.match("_[^_]", alias.name)
                    and (root / "src" / f"{module.replace('.', '/')}.py").exists()
                ):
                    yield f"{module}.{alias.name} is private. To share it, drop its underscore"
        case _:
            return
    for name in {module.partition(".")[0] for module in modules} - importable:
        yield f"{name} is not a dependency in pyproject.toml"


def _statement_faults(node: ast.AST) -> Iterator[str]:
    if _is_packed(node):
        yield "independent assignments are packed into one. Give each its own line"
    if _discards_failed_read(node):
        yield "a harm check must read with read_evidence, so that a failed read cannot pass for no harm"
    for name in _declared_names(node):
        if OLD_TERMS.search(name.lower()):
            yield f"{name} uses an obsolete term. Use the terms of Kafka and Python"


def _discards_failed_read(node: ast.AST) -> bool:
    """Return whether a function that returns harms uses a read whose failure has no reason."""
    if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) or node.returns is None:
        return False
    if not HARM_RESULT.search(ast.unparse(node.returns)):
        return False
    return any(isinstance(part, ast.Name) and part.id in OPTIONAL_READS for part in ast.walk(node))


def _is_packed(node: ast.AST) -> bool:
    """Return whether a statement is like `a, b = x, y`. A swap, whose later values read a target, does not count."""
    match node:
        case ast.Assign(targets=[ast.Tuple(elts=targets)], value=ast.Tuple(elts=[_, *later])):
            read = {ast.unparse(part) for value in later for part in ast.walk(value)}
            return read.isdisjoint(map(ast.unparse, targets))
    return False


def _declared_names(node: ast.AST) -> list[str]:
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
        return [node.name, *(argument.arg for argument in (*node.args.args, *node.args.kwonlyargs))]
    if isinstance(node, ast.Assign | ast.AnnAssign):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        return [ast.unparse(target).rpartition(".")[2] for target in targets]
    return []


if __name__ == "__main__":
    sys.exit("\n".join(violations(ROOT)) or None)
