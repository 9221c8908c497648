"""Snoozed problems, stored by key in the state directory until they resolve or get worse."""

import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from math import inf, isfinite
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.state_directory import (
    StateFile,
    default_state_directory,
)
from ktui.adapters.problems.model import Problem, Severity
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot

type SnoozeEntries = dict[str, dict[str, Any]]
"""The snoozes by problem key, each with the problem's severity, the time of the snooze and an optional end time."""
UNDATED_S: Final = 86_400.0
"""The time for which a warning of unknown age is assumed to be the problem that was snoozed."""


def default_snooze_path() -> Path:
    """Return the path of the file that stores snoozed problems."""
    return default_state_directory() / "not-now.json"


class SnoozedProblems:
    """The snoozed problems of one cluster, persisted in a file that all clusters share."""

    def __init__(self, path: Path | None = None, clock: Callable[[], float] = time.time) -> None:
        self._clock = clock
        self._file = None if path is None else StateFile(path, object)
        """The file that stores the snoozes, or None to keep them only in memory."""
        self._cluster: str | None = None
        self._entries: SnoozeEntries = {}
        self._seen: set[str] = set()
        """The keys of the problems seen in this session. A problem that then disappears has resolved."""
        self._cache: tuple[ProblemsSnapshot, ProblemsSnapshot] = (NOT_CHECKED, NOT_CHECKED)

    def apply_to(self, view: ProblemsSnapshot, cluster: str) -> ProblemsSnapshot:
        """Return the problems with the snoozed ones marked, or the same object if none is snoozed.

        This also drops snoozes that have expired or whose problem has resolved.
        """
        if cluster != self._cluster:
            self._entries = dict(self._read().get(cluster, {}))
            self._cluster = cluster
        elif self._cache[0] is view and not self._expired_keys():
            return self._cache[1]
        self._drop_ended(view)
        self._cache = (view, self._mark_snoozed(view))
        return self._cache[1]

    def until(self, key: str) -> float:
        """Return the time when a problem's snooze expires, or infinity if it has no end time."""
        return float(self._entries.get(key, {}).get("until", inf))

    def toggle(self, problem: Problem, now: float, for_s: float | None = None) -> None:
        """Snooze or unsnooze a problem. If `for_s` is given, always snooze it for that many seconds."""
        if self._entries.pop(problem.key, None) is None or not problem.is_snoozed or for_s:
            end = {"until": now + for_s} if for_s else {}
            self._entries[problem.key] = {"severity": str(problem.severity), "at": now, **end}
        self._cache = (NOT_CHECKED, NOT_CHECKED)
        self._write({problem.key})

    def _mark_snoozed(self, view: ProblemsSnapshot) -> ProblemsSnapshot:
        """Return the problems with `is_snoozed` set on those that are snoozed or explained by a snoozed problem."""
        if not self._entries:
            return view
        marked: set[str] = set()
        problems: list[Problem] = []
        for problem in view.problems:  # A cause comes before the problems that it explains.
            if self._is_snoozed(problem) or problem.explained_by in marked:
                marked.add(problem.key)
                problem = replace(problem, is_snoozed=True)
            problems.append(problem)
        return ProblemsSnapshot(tuple(problems), view.not_known) if marked else view

    def _is_snoozed(self, problem: Problem) -> bool:
        """Return whether a snooze still covers the problem. It does not if the problem got worse, or resolved
        and came back.
        """
        entry = self._entries.get(problem.key)
        if entry is None or (problem.severity is Severity.RED and entry.get("severity") != Severity.RED):
            return False
        # The problem may have resolved and come back unobserved. That doubt must not hide a critical problem.
        may_be_the_same = problem.is_at_least and problem.severity is not Severity.RED
        return (problem.since or 0.0) <= float(entry["at"]) + (UNDATED_S if may_be_the_same else 0.0)

    def _expired_keys(self) -> set[str]:
        """Return the keys of the snoozes whose end time has passed."""
        return {key for key in self._entries if self.until(key) <= self._clock()}

    def _drop_ended(self, view: ProblemsSnapshot) -> None:
        """Delete and persist the removal of snoozes that have expired or whose problem has resolved."""
        current_keys = view.by_key.keys()
        resolved = set() if view.not_known else self._entries.keys() & (self._seen - current_keys)
        self._seen = (self._seen | set(current_keys)) - resolved
        if ended := resolved | self._expired_keys():
            self._entries = {key: entry for key, entry in self._entries.items() if key not in ended}
            self._write(ended)

    def _read(self) -> Mapping[str, SnoozeEntries]:
        """Read the valid snoozes of all clusters from the file, or return an empty mapping if it is missing or
        unreadable.
        """
        document = None if self._file is None else self._file.load()
        clusters = document.items() if isinstance(document, dict) else ()
        return {
            name: {key: entry for key, entry in entries.items() if _is_valid_entry(entry)}
            for name, entries in clusters
            if isinstance(entries, dict)
        }

    def _write(self, changed: set[str]) -> None:
        """Persist only the changed keys, because other consoles share the file.

        If the write fails, the snoozes last until this console exits.
        """
        if self._file is None or self._cluster is None:
            return
        clusters = dict(self._read())
        others = {key: value for key, value in clusters.get(self._cluster, {}).items() if key not in changed}
        clusters[self._cluster] = others | {key: self._entries[key] for key in changed & self._entries.keys()}
        self._file.save({name: value for name, value in clusters.items() if value})


def _is_valid_entry(entry: object) -> bool:
    """Return whether a stored snooze is a dictionary with finite timestamps."""
    times = (entry.get("at"), entry.get("until", 0)) if isinstance(entry, dict) else (None,)
    return all(isinstance(at, int | float) and isfinite(at) for at in times)
