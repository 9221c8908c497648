"""Reads the audit log."""

import json
from collections.abc import Callable

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths

Make = Callable[..., ChangeExecutor]


def audit_lines(paths: ChangePaths) -> list[dict[str, object]]:
    if not paths.audit.exists():
        return []
    return [json.loads(line) for line in paths.audit.read_text().splitlines()]


def phases(paths: ChangePaths) -> list[tuple[object, object]]:
    return [(line["phase"], line.get("outcome")) for line in audit_lines(paths)]
