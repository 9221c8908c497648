"""The differences from earlier releases that the `compare` shard accepts, each with its reason."""

import re
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from packaging.version import Version

from tests.support.compare.differences import Difference, differences
from tests.support.compare.pair import Result

LAST_RELEASE: Final = "12237d2f"


def _same_type(old: object, new: object) -> bool:
    return type(old) is type(new) or {type(old), type(new)} == {int, float}


def _is_new(old: object, new: object) -> bool:
    return old is ...


def _same_but_numbers(old: object, new: object) -> bool:
    return re.sub(r"\d+", "", str(old)) == re.sub(r"\d+", "", str(new))


def _same_but_seconds(old: object, new: object) -> bool:
    return re.sub(r"\d+s\b", "", str(old)) == re.sub(r"\d+s\b", "", str(new))


class Expected(NamedTuple):
    command: str
    """A regular expression for the start of the command."""
    field: str
    """A regular expression for the last keys of the path."""
    reason: str
    allows: Callable[[object, object], bool] = _same_type
    until: str | None = None
    """The last release that differs, or None if any two runs do."""
    needs_outage: bool = False
    """Whether the difference is expected only while a broker is down."""

    def covers(self, difference: Difference, command: str, version: str) -> bool:
        return bool(
            (self.until is None or Version(version) <= Version(self.until))
            and re.match(self.command, command)
            and re.search(rf"(^|\.)({self.field})$", difference.path)
            and self.allows(difference.old, difference.new)
        )


EXPECTED: Final = (
    Expected("", "taken_at|since|behind_s|age_s|caught_up_age_s", "Depends on the time of the run"),
    Expected("group history", "until|lag.at", "The time range ends at the time of the run"),
    Expected("group (history|reset|delete)", "doubts|warnings", "The text has an age", _same_but_numbers),
    Expected("group why", "evidence", "The text says how long the group was watched", _same_but_seconds),
    Expected("partition reassign", "rollback_file", "Each run names a file of its own"),
    Expected(
        "status|quorum",
        "high_watermark|log_end_offset|(voters|observers).lag(_records)?",
        "An idle metadata log grows",
    ),
    Expected("partition balance", "other_bytes", "Other programs write to the same disk"),
    Expected("broker (list|describe)", "disk_free_bytes|free_bytes", "Other programs write to the same disk"),
    Expected("broker why", "response_ms", "Each run measures it"),
    Expected(
        "topic keys", "keys.(key|key_base64|partitions?)", "Equally frequent keys appear as they were fetched"
    ),
    Expected("topic (list|describe)", "max_replication_factor", "A new field", _is_new, until="0.8.0"),
    Expected(
        "group (list|describe)",
        "groups.(status|catch_up_s)",
        "They can be unknown beside a partition without an offset",
        lambda old, new: old in ("OK", 0) and new is None,
        until="0.8.0",
    ),
    Expected("topic restore", "harms", "A restore can have harms", _is_new, until="0.8.0"),
    Expected(
        "topic create",
        "plan.(confirm|harms|warnings)",
        "A retention that loses records is a harm instead of a warning",
        lambda old, new: ... in (old, new) or old is None,
        until="0.8.0",
    ),
    Expected(
        "upgrade check",
        r"findings(\.\w+)?",
        "The finding `zookeeper-state` is gone, so the others move up",
        lambda old, new: True,
        until="0.8.0",
    ),
    Expected(
        "tail",
        "gaps.message",
        "The message says why the search is uncertain",
        lambda old, new: new == "A stored key resembles the search key.",
        until="0.8.0",
    ),
)


def unexpected(
    words: Sequence[str], old: Result, new: Result, version: str, *, is_healthy: bool = True
) -> list[Difference]:
    """Return the differences from a release that `EXPECTED` does not explain."""
    expected = [each for each in EXPECTED if not (is_healthy and each.needs_outage)]
    return [
        difference
        for difference in differences(old.contract, new.contract)
        if not any(each.covers(difference, " ".join(words), version) for each in expected)
    ]
