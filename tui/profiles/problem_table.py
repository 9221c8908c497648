"""Parses a profile's `problems` table: the time lag allowed for consumer groups, and the problems to ignore."""

from difflib import get_close_matches
from fnmatch import fnmatchcase
from typing import Final

from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.watch.alerts.model import BLIND
from ktui.tui.profiles.table import ConfigTable
lazy from ktui.adapters.common.parsing.durations import parse_duration_ms

SETTINGS: Final = ("groups", "ignore", "always_running")
_KINDS: Final = (*ProblemKind, BLIND)
_MIN_TIME_LAG_S: Final = 300.0
"""The time lag below which no group is reported as lagging."""


def parse_problem_limits(profile: ConfigTable) -> ProblemLimits:
    """Parse a profile's lag thresholds and ignored problems. Raises ConfigError if a setting is invalid."""
    table = profile.get_table("problems")
    if table is None:
        return NO_LIMITS
    table.reject_unknown(SETTINGS)
    groups = table.get_table("groups")
    thresholds = (
        ()
        if groups is None
        else tuple((pattern, _parse_lag_threshold(groups, pattern)) for pattern in groups.values)
    )
    ignored = table.get_strings("ignore")
    for pattern in ignored:
        _validate_ignore_pattern(table, pattern)
    return ProblemLimits(thresholds, ignored, table.get_strings("always_running"))


def _parse_lag_threshold(groups: ConfigTable, pattern: str) -> float:
    """Return the time lag threshold for a group pattern, in seconds. Raises ConfigError if it is invalid or
    below 5 minutes.
    """
    text = groups.get_string(pattern) or ""
    try:
        seconds = parse_duration_ms(text) / 1000
    except ValueError as error:
        raise groups.error(pattern, f"{text!r} is not a valid duration: {error}") from None
    if seconds < _MIN_TIME_LAG_S:
        raise groups.error(pattern, "must be at least 5m, the default threshold for time lag")
    return seconds


def _validate_ignore_pattern(table: ConfigTable, pattern: str) -> None:
    """Raise ConfigError if an `ignore` pattern does not start with a known problem kind."""
    kind_pattern = pattern.partition(":")[0]
    if not any(fnmatchcase(kind, kind_pattern) for kind in _KINDS):
        suggestions = get_close_matches(kind_pattern, _KINDS, n=1)
        hint = f"did you mean {suggestions[0]}?" if suggestions else f"valid kinds: {', '.join(_KINDS)}"
        raise table.error("ignore", f"{pattern!r} does not start with a known problem kind; {hint}")
