"""Formats read failures, which say what data could not be read from the cluster and why."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

from ktui.adapters.cluster.model import CLUSTER_MISMATCH, NO_ZOOKEEPER, ClusterSnapshot, ReadFailure
from ktui.adapters.common.errors import FailureKind
from ktui.tui.text.formats import NO_RIGHT, UNKNOWN, age, first_few
from ktui.tui.text.sanitise import safe
from ktui.tui.text.unsupported import unsupported_names, unsupported_note
from ktui.widgets.text.cells import Line, TextRun, Tone

DEFAULT_FAILURE_LINES: Final = 2
MAX_FAILURE_LINES: Final = 12
"""The line limit on the problems screen, where users look for read failures."""
_WITHHELD: Final = re.compile(r"^\w+ not sent: ")
_STALE_ZOOKEEPER: Final = re.compile(r"its data is stale(?: \((.*)\))?$")
_SILENCE: Final = re.compile(
    r"(?:\S+:\d+: )?(?:not responding|(?:connected, but )?no response within (?P<waited>[\d.]+) s)"
)
_MAX_NAMES: Final = 3


def read_failure_lines(
    faults: Iterable[ReadFailure], now: float, limit: int = DEFAULT_FAILURE_LINES
) -> tuple[Line, ...]:
    """Format read failures as one line per cause, at most `limit`, with blocking failures and mismatches first.

    If some do not fit, the last line says how many more there are. Unsupported data shares one muted line, if
    there is space for it. The age of saved data is shown even beyond the limit.
    """
    faults = list(faults)
    notes = [fault for fault in faults if fault.kind is FailureKind.NOT_REFRESHED]
    failures = (fault for fault in faults if not fault.is_unsupported and fault not in notes)
    ordered = group_by_cause(
        sorted(failures, key=lambda fault: (not fault.blocks, fault.what != CLUSTER_MISMATCH))
    )
    shown = ordered if len(ordered) <= limit else ordered[: limit - 1]
    lines = [_format_cause(group, now, max(limit, _MAX_NAMES)) for group in shown]
    omitted = sum(map(len, ordered[len(shown) :]))
    if omitted:
        hint = TextRun("   press 5 to see all", Tone.MUTED) if limit == DEFAULT_FAILURE_LINES else TextRun("")
        lines.append((TextRun(f"▲ {omitted} more could not be read", Tone.WARN), hint))
    lines += (_format_age(note, now) for note in notes[::-1][: max(1, limit - len(lines))])
    if (unsupported := unsupported_names(faults)) and len(lines) < limit:
        lines.append((TextRun(unsupported_note(unsupported), Tone.MUTED),))
    return tuple(lines)


def group_by_cause(faults: Sequence[ReadFailure]) -> list[list[ReadFailure]]:
    """Group the failures that have the same reason, or wait for the same node.

    Requests withheld for ZooKeeper's outage belong to that outage.
    """
    outage = next(filter(is_zookeeper_outage, faults), None)
    groups: dict[str, list[ReadFailure]] = {}
    for fault in faults:
        cause = _WITHHELD.sub("", fault.reason)
        if is_silence(fault):
            groups.setdefault(f"silence of {fault.broker}", []).append(fault)
            continue
        is_consequence = cause != fault.reason and "ZooKeeper" in cause
        groups.setdefault(outage.reason if outage and is_consequence else cause, []).append(fault)
    return list(groups.values())


def is_silence(fault: ReadFailure) -> bool:
    """Return whether a broker, or the cluster as a whole, has not responded to a request in time."""
    is_kafka = fault.broker is not None or fault.where == "cluster"
    return is_kafka and not fault.blocks and _SILENCE.fullmatch(fault.reason) is not None


def _format_silence(faults: Sequence[ReadFailure], now: float, max_names: int) -> Line:
    """Format the first sign of a hang. It names the data, because the node may still respond to other requests."""
    silences = ((fault.since, _SILENCE.fullmatch(fault.reason)) for fault in faults)
    silent_s = max(now - since + float(found["waited"] or 0) for since, found in silences if found)
    duration = f"for {age(silent_s)}" if silent_s >= 1 else "yet"
    # A request about the whole cluster may be waiting for the controller, and not for the broker that forwards it.
    node = "the cluster" if faults[0].broker is None else faults[0].where
    data = first_few(list(dict.fromkeys(fault.what for fault in faults)), max_names)
    return (
        TextRun(f"▲ {safe(node)} has not responded {duration}", Tone.WARN),
        TextRun(f" to requests for {safe(data)}"),
    )


def is_zookeeper_outage(fault: ReadFailure) -> bool:
    return (fault.what, fault.where) == NO_ZOOKEEPER and fault.blocks


def zookeeper_error(reason: str) -> str:
    """Return the connection error within the reason of a ZooKeeper outage."""
    stale = _STALE_ZOOKEEPER.search(reason)
    return reason if stale is None else stale[1] or "no response"


def _format_age(note: ReadFailure, now: float) -> Line:
    """Format the age of data that is not refreshed. Seconds would keep an idle screen redrawing."""
    age_s = now - note.since
    text = f"{note.what[:1].upper()}{note.what[1:]} read {age(age_s) if age_s >= 60 else '<1m'} ago"
    return (TextRun(safe(f"{text}: {_WITHHELD.sub('', note.reason)}"), Tone.MUTED),)


def _format_cause(faults: Sequence[ReadFailure], now: float, max_names: int) -> Line:
    """Format the failures that have one cause: the data, its location, the reason and the age."""
    first = faults[0]
    if is_silence(first):
        return _format_silence(faults, now, max_names)
    if first.kind is FailureKind.WITHHELD:  # This is normal in Docker, so it is not a warning.
        return (TextRun(f"Topic configs not read: {safe(_WITHHELD.sub('', first.reason))}"),)
    if is_zookeeper_outage(first) and _STALE_ZOOKEEPER.search(first.reason):
        subject = "ZooKeeper data is stale"
        reason = zookeeper_error(first.reason)
    else:
        data = list(dict.fromkeys(fault.what for fault in faults))
        nodes = list(dict.fromkeys(fault.where for fault in faults if fault.where not in ("", "cluster")))
        subject = ", ".join(first_few(names, max_names) for names in (data, nodes) if names)
        reason = _WITHHELD.sub("", first.reason)
    since = TextRun(f" ({age(now - min(fault.since for fault in faults))})", Tone.MUTED)
    return (TextRun(f"▲ {safe(subject)}", Tone.WARN), TextRun(f": {safe(reason)}"), since)


def missing_value_text(snapshot: ClusterSnapshot, what: str, where: str | None = None) -> str:
    """Return the placeholder for a missing value: `denied` if a permission is missing, and `?` otherwise."""
    relevant = (fault for fault in snapshot.faults if fault.what == what and where in (None, fault.where))
    return NO_RIGHT if any(fault.is_denied for fault in relevant) else UNKNOWN
