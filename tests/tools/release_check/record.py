"""The record of every attempt, from which the gate resumes."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Final

RECORD: Final = ".release-record.jsonl"
"""Tracked by git, unlike the logs, so that hours of results outlast a clone or a machine."""


class GateError(Exception):
    """The gate cannot run. The message says what to do."""


class Result(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    INCOMPLETE = "incomplete"
    """Nothing failed, but the host could not run some tests."""
    UNFINISHED = "unfinished"
    """The check is still running, or was interrupted."""


@dataclass(frozen=True)
class Attempt:
    version: str
    check: str
    commit: str
    started: str
    result: Result = Result.UNFINISHED
    duration_s: int | None = None
    passed: int | None = None
    failed: list[str] = field(default_factory=list)
    skipped: dict[str, int] = field(default_factory=dict)
    """The number of skipped tests for each reason."""
    settings: dict[str, str] = field(default_factory=dict)


def read_attempts(root: Path) -> list[Attempt]:
    """Return all attempts, oldest first."""
    path = root / RECORD
    attempts = []
    for number, line in enumerate(path.read_text("utf-8-sig").splitlines() if path.exists() else [], 1):
        if not line.strip():
            continue
        try:
            fields = json.loads(line)
            attempts.append(Attempt(**{**fields, "result": Result(fields["result"])}))
        except (ValueError, TypeError, KeyError) as error:
            raise GateError(f"line {number} of {RECORD} is not an attempt ({error}). Correct it") from None
    return sorted(attempts, key=lambda attempt: attempt.started)


def save_attempt(root: Path, attempt: Attempt, scratch: Path) -> None:
    """Add an attempt, or replace the entry that was saved when it started."""
    others = [
        each for each in read_attempts(root) if (each.check, each.started) != (attempt.check, attempt.started)
    ]
    temporary = scratch / "record.new"
    temporary.write_text("".join(json.dumps(asdict(each)) + "\n" for each in (*others, attempt)))
    temporary.replace(root / RECORD)
