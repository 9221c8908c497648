"""Detect voters that join or leave the KRaft quorum."""

from collections.abc import Iterator

from ktui.adapters.cluster.events import Stamp
from ktui.adapters.cluster.model import Quorum
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.kinds import EventKind


def voter_changes(stamp: Stamp, before: Quorum, after: Quorum) -> Iterator[TimelineEntry]:
    """Yield an entry for each removed voter, and then for each added one. A replaced disk is one of each.

    A voter of a static quorum that gains a directory ID is still the same voter.
    """
    voters = {voter.id for voter in before.voters}
    for kind, these, others in (
        (EventKind.VOTER_REMOVED, before, after),
        (EventKind.VOTER_ADDED, after, before),
    ):
        disks = {voter.id: voter.directory_id for voter in others.voters}
        for voter in these.voters:
            disk = disks.get(voter.id)
            if voter.id in disks and (disk == voter.directory_id or None in (disk, voter.directory_id)):
                continue
            previous = tuple(sorted(voters))
            voters ^= {voter.id}
            detail = f"controller {voter.id}, directory ID {voter.directory_id or 'unknown'}"
            yield TimelineEntry(kind, stamp, before=previous, after=tuple(sorted(voters)), detail=detail)
