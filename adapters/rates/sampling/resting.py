"""Select the topics of a small cluster that are sampled less often, because they are neither visible nor active."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from ktui.adapters.polling.rest import REST_AFTER_S
from ktui.adapters.rates.tracker import TopicRateTracker


def resting_topics(
    tracks: Iterable[TopicRateTracker], displayed: Collection[str], clock: float
) -> frozenset[str]:
    """Return the topics that are known to have had no traffic for `REST_AFTER_S` before the monotonic time `clock`.

    Every leader keeps one topic that does not rest, because a request in every tick is what reveals a hung broker.
    """
    idle: list[TopicRateTracker] = []
    queried: set[int] = set()
    for track in tracks:
        if track.name not in displayed and is_idle(track, clock):
            idle.append(track)
        else:
            queried.update(leader for leader, _ in track.groups)
    resting: set[str] = set()
    for track in sorted(idle, key=lambda track: track.cost_bytes):
        leaders = {leader for leader, _ in track.groups}
        if leaders <= queried:
            resting.add(track.name)
        queried |= leaders
    return frozenset(resting)


def is_idle(track: TopicRateTracker, clock: float) -> bool:
    """Return whether all samples of the last `REST_AFTER_S` have been complete and shown no traffic."""
    since = track.idle_since
    return since is not None and clock - since >= REST_AFTER_S and not track.has_offline_partition
