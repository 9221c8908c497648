"""Select the topics that a resting console samples less often, because they are not visible and rarely get a record."""

from collections.abc import Collection, Iterable
from typing import Final

from ktui.adapters.polling.rest import REST_AFTER_S
from ktui.adapters.rates.tracker import TopicRateTracker

_QUIET_PER_S: Final = 1.0
"""The mean rate below which most samples of a topic would show nothing new."""
_SURGE_PER_S: Final = 3.0
"""The rate in a single sample from which a topic is sampled every tick again, whatever its mean."""


def resting_topics(tracks: Iterable[TopicRateTracker], displayed: Collection[str]) -> frozenset[str]:
    """Return the topics that are not displayed, and are known to have little or no traffic.

    Every leader keeps one topic that does not rest, because a request in every tick is what reveals a hung broker.
    """
    quiet: list[TopicRateTracker] = []
    queried: set[int] = set()
    for track in tracks:
        if track.name not in displayed and _is_quiet(track):
            quiet.append(track)
        else:
            queried.update(leader for leader, _ in track.groups)
    resting: set[str] = set()
    for track in sorted(quiet, key=lambda track: track.cost_bytes):
        leaders = {leader for leader, _ in track.groups}
        if leaders <= queried:
            resting.add(track.name)
        queried |= leaders
    return frozenset(resting)


def _is_quiet(track: TopicRateTracker) -> bool:
    """Return whether the last sample was complete, and both it and the mean rate are low."""
    mean = track.shown.value
    if mean is None or track.missed or track.has_offline_partition:
        return False
    return mean < _QUIET_PER_S and track.rate() < _SURGE_PER_S


def is_idle(track: TopicRateTracker, clock: float) -> bool:
    """Return whether all samples of the last `REST_AFTER_S` have been complete and shown no traffic."""
    since = track.idle_since
    return since is not None and clock - since >= REST_AFTER_S and not track.has_offline_partition
