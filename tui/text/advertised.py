"""Reports an unreachable advertised address once, although it fails every read from that broker."""

import re
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import NEVER_REACHED, UNREACHABLE_LISTENERS, ReadFailure

_ADVERTISED: Final = re.compile(r"responded, but broker -?\d+'s advertised address (\S+)")


def merge_unreachable(faults: Iterable[ReadFailure]) -> list[ReadFailure]:
    """Replace the failures at each such address with one. If all brokers are unreachable, they share that one."""
    faults = [fault for fault in faults if fault.what != NEVER_REACHED]  # The failed reads have its reason.
    overall = next((fault for fault in faults if (fault.what, fault.where) == UNREACHABLE_LISTENERS), None)
    groups: dict[str | int, list[ReadFailure]] = {}
    for index, fault in enumerate(faults):
        address = _ADVERTISED.search(fault.reason)
        if not (address and overall) or fault is overall:
            groups.setdefault(address[1] if address else index, []).append(fault)
    return [
        replace(group[0], what=", ".join(dict.fromkeys(fault.what for fault in group)))
        for group in groups.values()
    ]
