"""Draws a seeded sample of Cosmic Ray's mutants from the code whose faults lose data or hide an outage."""

import ast
import difflib
import random
import re
import warnings
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

TARGETS: Final = {
    "guards": (
        "changes/guard.py changes/lock.py changes/change.py changes/permissions.py changes/topic_checks.py"
        " common/topic_patterns.py changes/topics/remote_metadata.py"
        " changes/reassignments/batched/unclean_cancellation.py"
    ),
    "executor": "changes/executor.py changes/evidence.py changes/operation.py changes/preconditions.py",
    "destructive operations": (
        "changes/operations/delete_*.py changes/backups.py changes/bulk_deletion.py changes/disputes.py"
        " changes/operations/elect_unclean.py changes/operations/abort_transaction.py"
        " changes/operations/reset_offsets.py changes/operations/cancel_reassignment.py"
        " changes/reassignments/move_harms.py"
        " changes/offsets_at_time.py changes/groups/offsets_operation.py"
        " changes/operations/alter_config*.py changes/elections/config_effects.py changes/configs/*.py"
        " changes/harms.py"
        " changes/operations/reassign.py changes/operations/balance.py changes/reassignments/fewer_replicas.py"
        " changes/reassignments/current_replicas.py changes/operations/restore_*.py changes/restores/target.py"
        " changes/operations/unregister_broker.py changes/operations/remove_voter.py changes/quorum/voter_*.py"
        " changes/operations/*_connector_offsets.py changes/connectors/offsets_operation.py"
        " changes/operations/stop_connector.py changes/operations/fence_producer.py"
        " changes/operations/finalize_upgrade.py changes/operations/add_partitions.py"
    ),
    "safe to stop": (
        "brokers/safe_to_stop/judge.py brokers/safe_to_stop/majority.py brokers/safe_to_stop/preconditions.py"
        " brokers/safe_to_stop/stop_check.py"
    ),
    "account of a read": "records/account.py client/fetching/account.py common/offset_account.py",
    "partition health": (
        "cluster/health.py cluster/partition_states.py cluster/served_topics.py"
        " cluster/reassigning.py cluster/problems/stalls.py"
    ),
}
"""Shell patterns, relative to `adapters/`."""
_ENUM_IDENTITY: Final = re.compile(r" is (not )?(?=(?:UNKNOWN|[A-Z][a-z]\w*\.[A-Z_]+)(?![\w.]))")


class Mutant(NamedTuple):
    path: str
    line: int
    source: str
    change: str
    """The removed and added lines, which identify the mutant even after its code has moved."""


def target_files(root: Path) -> list[str]:
    patterns = " ".join(TARGETS.values()).split()
    return sorted(str(path.relative_to(root)) for each in patterns for path in root.glob(f"adapters/{each}"))


def sample(root: Path, seed: int) -> Iterator[Mutant]:
    """Yield one mutant per position in random order. A `+` has eleven, which would otherwise dominate the score."""
    from cosmic_ray.ast import ast_nodes, get_ast
    from cosmic_ray.mutating import mutate_code
    from cosmic_ray.plugins import get_operator, operator_names

    operators = [each() for each in map(get_operator, sorted(operator_names())) if not each.arguments()]
    sources = {path: (root / path).read_text() for path in target_files(root)}
    choices = defaultdict(list)
    for path, source in sources.items():
        nodes = list(ast_nodes(get_ast(source)))
        for operator in operators:
            spans = (span for node in nodes for span in operator.mutation_positions(node))
            for occurrence, span in enumerate(spans):
                choices[path, span].append((operator, occurrence))
    rng = random.Random(seed)
    for path, span in rng.sample(sorted(choices), len(choices)):
        mutated = mutate_code(sources[path], *rng.choice(choices[path, span]))
        if mutated is not None and changes_code(sources[path], mutated):
            diff = difflib.unified_diff(sources[path].splitlines(), mutated.splitlines(), n=0)
            lines = (f"{line[0]} {line[1:].strip()}" for line in list(diff)[3:] if line[1:].strip())
            yield Mutant(path, span[0][0], mutated, "\n".join(lines))


def changes_code(original: str, mutated: str) -> bool:
    """Return whether a mutant is valid Python that differs in more than its annotations and protocols."""
    try:
        with warnings.catch_warnings(action="error"):  # Any test would fail on the warning about `x is 0`.
            compile(mutated, "mutant", "exec")
        return _without_annotations(mutated) != _without_annotations(original)
    except SyntaxError:
        return False


def equates_enum_member(change: str) -> bool:
    """Return whether a mutant only turns `is Enum.MEMBER` into `==`, which is the same in type-checked code.

    The reverse is a real fault, because a plain error code equals its member of `ErrorCode`.
    """
    old, _, new = change.removeprefix("- ").partition("\n+ ")
    return any(
        new == f"{old[: found.start()]} {'!=' if found[1] else '=='} {old[found.end() :]}"
        for found in _ENUM_IDENTITY.finditer(old)
    )


def _without_annotations(source: str) -> str:
    tree = ast.parse(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.ClassDef) and "Protocol" in map(ast.unparse, node.bases):
            node.body = []
        for field in {"annotation", "returns"}.intersection(node._fields):
            setattr(node, field, None)
    return ast.dump(tree)


def affected_lines(source: str, line: int) -> range:
    """Return the lines of which a test must run one to notice a change: its statement, or else the whole file."""
    lines = range(1, source.count("\n") + 2)
    is_in_function = False
    for node in ast.walk(ast.parse(source)):  # Outer statements come first.
        if isinstance(node, ast.stmt) and node.lineno <= line <= node.end_lineno:
            is_in_function |= isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
            if is_in_function:
                lines = range(node.lineno, node.end_lineno + 1)
    return lines
