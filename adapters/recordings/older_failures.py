"""Gives a `FailureKind` to the failures of older recordings, which have only a message.

These patterns describe messages that were already released. New code passes a kind instead of extending them.
"""

import re
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.events import ControllerChanged, SourceState
from ktui.adapters.cluster.model import NO_ZOOKEEPER, ReadFailure
from ktui.adapters.common.errors import FailureKind

FAILURE_CLASSES: Final = (ReadFailure, SourceState, ControllerChanged)
_DENIAL: Final = re.compile(
    r"not authorized|(?:needs|requires) (?:Read|Write|Create|Delete|Alter|Describe|ClusterAction|IdempotentWrite)"
)
_UNSUPPORTED: Final = (
    "the server does not support ",
    "the server does not report this setting",
    "the brokers do not report whether the cluster uses KRaft or ZooKeeper",
)


def with_inferred_kind[T: (ReadFailure, SourceState, ControllerChanged)](failure: T) -> T:
    """Return a recorded failure with the kind that its message shows, unless it already has a kind."""
    if failure.kind is not None or failure.reason is None:
        return failure
    is_zookeeper = isinstance(failure, SourceState) and (failure.what, failure.where) == NO_ZOOKEEPER
    return replace(failure, kind=_infer_kind(failure.reason, is_zookeeper=is_zookeeper))


def _infer_kind(reason: str, *, is_zookeeper: bool) -> FailureKind | None:
    if is_zookeeper and "refused" in reason:
        return FailureKind.REFUSED
    if _DENIAL.match(reason):
        return FailureKind.DENIED
    return FailureKind.UNSUPPORTED if any(phrase in reason for phrase in _UNSUPPORTED) else None
