"""Formats the state of the gate."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import timedelta

from ktui.adapters.common.formats import counted
from tests.support.skips import NOT_APPLICABLE
from tests.tools.release_check.gate import Status
from tests.tools.release_check.record import Result


def report(statuses: Mapping[str, Status]) -> Iterator[str]:
    """Yield a table of the latest attempts, and then the failures and skips that block the release."""
    rows = [("CHECK", "RESULT", "ATTEMPTS", "TIME", "PASSED", "SKIPPED", "COMMIT")]
    rows += [(name, *_cells(status)) for name, status in statuses.items()]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        yield "  ".join(map(str.ljust, row, widths, strict=False)).rstrip()
    for name, status in statuses.items():
        if attempt := status.latest:
            yield from (f"{name}: failed: {test}" for test in attempt.failed)
            for reason, count in attempt.skipped.items():
                if not reason.startswith(NOT_APPLICABLE):
                    yield f"{name}: skipped {counted(count, 'test')}: {reason}"
            if status.has_passed and any(
                (each.commit, each.result) == (attempt.commit, Result.FAILED) for each in status.attempts
            ):
                yield f"{name}: failed and then passed on the same commit, so it may be flaky"
    passes = [
        status for status in statuses.values() if status.latest and status.latest.result is Result.PASSED
    ]
    if outdated := sum(status.is_outdated for status in passes):
        yield f"{counted(outdated, 'check')} passed on an older product, and must run again."
    if behind := sum(status.has_passed and status.commits_since > 0 for status in passes):
        yield (
            f"{counted(behind, 'check')} passed before the latest changes to documents, tests or tools. "
            "Rerun those that cover the changes."
        )


def _cells(status: Status) -> tuple[str, ...]:
    attempt = status.latest
    if attempt is None:
        return "not run", "", "", "", "", ""
    product = "older product" if status.is_outdated else "same product"
    return (
        "outdated" if attempt.result is Result.PASSED and status.is_outdated else attempt.result,
        str(len(status.attempts)),
        "" if attempt.duration_s is None else str(timedelta(seconds=attempt.duration_s)),
        "" if attempt.passed is None else str(attempt.passed),
        "" if attempt.passed is None else str(sum(attempt.skipped.values())),
        attempt.commit[:8] + (f" ({status.commits_since} behind, {product})" if status.commits_since else ""),
    )
