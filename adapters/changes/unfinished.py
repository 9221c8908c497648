"""Finds the changes whose intent has no result in the audit log. A killed process leaves no other record."""

import json
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

from ktui.adapters.changes.audit import AuditLog
from ktui.adapters.changes.change import ChangeSubject
from ktui.adapters.common.last_attempt import MAX_AGE_S

_STARTED_AT: Final = datetime.now(UTC) - timedelta(milliseconds=1)
"""An intent with this process's ID is its own only from this time on. In a container, the ID is always the same."""
_PHASE: Final = re.compile(rb'"phase":"(intent|result)","change":"(\w+)"')


class _Intent(NamedTuple):
    at: datetime
    subject: ChangeSubject
    process: str
    is_unfinished: bool


def _resources(subject: ChangeSubject) -> set[str]:
    return set(subject.names or (subject.kind.value,))  # The cluster has no name.


class UnfinishedChanges:
    """A reader of the end of an audit log. The plans of a list share one read."""

    def __init__(self, audit: AuditLog) -> None:
        self._audit = audit
        self._read_for: object = None
        self._intents: Sequence[_Intent] = ()

    def reminder(self, operation: str, cluster_id: str | None, subject: ChangeSubject) -> str | None:
        """Return a warning if the latest attempt at this operation on any of these resources has no result."""
        with suppress(OSError):
            version = operation, cluster_id, subject.kind, self._audit.path.stat().st_size
            if version != self._read_for:
                self._read_for = version
                self._intents = self._read(operation, cluster_id, subject)
        untried = _resources(subject)
        for intent in reversed(self._intents):
            if intent.is_unfinished and not untried.isdisjoint(_resources(intent.subject)):
                return (
                    f"An earlier attempt ({intent.at:%Y-%m-%d %H:%M} UTC) for {intent.subject.text} has no result "
                    f"in the audit log, so {intent.process} was killed or is still running. It may have made all "
                    "or part of its change. This plan starts from the cluster as it is now."
                )
            untried -= _resources(intent.subject)
        return None

    def _read(self, operation: str, cluster_id: str | None, like: ChangeSubject) -> list[_Intent]:
        """Return the intents in order, from the first that has no result. Most logs have none."""
        lines = self._audit.recent_lines(operation)
        phases = [(found.groups(), line) for line in lines if (found := _PHASE.search(line))]
        finished = {change for (phase, change), _ in phases if phase == b"result"}
        oldest = datetime.now(UTC) - timedelta(seconds=MAX_AGE_S)
        intents: list[_Intent] = []
        for (phase, change), line in phases:
            if phase != b"intent" or (change in finished and not intents):
                continue
            with suppress(ValueError, KeyError, TypeError):  # A line can be cut off at either end.
                entry = json.loads(line)
                at = datetime.fromisoformat(entry["at"])
                about = entry["operation"], entry["cluster_id"], entry["subject"]["kind"]
                if about == (operation, cluster_id, like.kind.value) and at > oldest:
                    is_own = entry["pid"] == os.getpid() and at >= _STARTED_AT
                    subject = ChangeSubject(like.kind, tuple(entry["subject"]["names"]))
                    process = f"process {entry['pid']} on {entry['host']}"
                    intents.append(_Intent(at, subject, process, change not in finished and not is_own))
        return intents
