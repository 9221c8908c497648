"""Classifies failures that come without a `FailureKind`, such as those of older recordings and released signatures.

These patterns describe messages that were already released. New code passes a kind instead of extending them.
"""

from __future__ import annotations

import re
from typing import Final

_DENIAL: Final = re.compile(
    r"not authorized|(?:needs|requires) (?:Read|Write|Create|Delete|Alter|Describe|ClusterAction|IdempotentWrite)"
)


def reports_refusal(reason: str) -> bool:
    """Return whether the text says that a connection was refused."""
    return "refused" in reason


def reports_timeout(reason: str) -> bool:
    """Return whether the text says that a peer did not respond in time."""
    return reason.startswith("no response within")


def reports_denial(reason: str) -> bool:
    """Return whether the text says that the principal lacks a permission."""
    return _DENIAL.match(reason) is not None


def reports_step(reason: str, step: str) -> bool:
    """Return whether the text starts with the name of a connection step."""
    return reason.startswith(f"{step}: ")
