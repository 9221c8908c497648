"""The rules for unused topics. A topic counts as unused only if every consumer group could be checked.

An emptied topic never gets a delete command, because its records may have been deleted only just now. Producers set
timestamps, so a topic is not idle, emptied or never written if its end offsets advance during the review or, in the
console, between two reviews.
"""

import re
from collections.abc import Iterator
from typing import Final

from ktui.adapters.dlq.names import may_be_dead_letter_topic
from ktui.adapters.topics.review.facts import LARGE_TOPIC_BYTES, ClusterFacts, GroupPosition, TopicFacts
from ktui.adapters.topics.review.model import HOUR_MS, Finding, FindingKind, Unchecked, Usage
from ktui.adapters.topics.users.model import TopicUser, UserKind

_MIN_FETCHED_SHARE: Final = 0.1
"""The share of a topic's incoming bytes that must be fetched to prove a consumer. Less is somebody browsing."""
_RETRY_NAME: Final = re.compile(r"(?:^|[._-])retry", re.IGNORECASE)


def needs_idle_search(facts: TopicFacts, cluster: ClusterFacts) -> bool:
    """Return whether the rules need the first records of the idle time, because the last hour does not settle it."""
    if facts.is_managed:
        return False
    may_be_abandoned = bool(facts.groups) and not any(group.has_members for group in facts.groups)
    return may_be_abandoned or cluster.idle_ms < HOUR_MS or not facts.windows[HOUR_MS]


def is_idle(facts: TopicFacts, cluster: ClusterFacts) -> bool:
    """Return whether the topic holds records, but has received none within the idle time."""
    if not facts.starts or facts.has_grown or facts.windows.get(cluster.idle_ms) != {}:
        return False
    # A record that has since been deleted is a write too.
    return max(facts.max_timestamps.values(), default=0) < cluster.now_ms - cluster.idle_ms


def may_lack_timestamps(facts: TopicFacts, cluster: ClusterFacts) -> bool:
    """Return whether the topic may look idle only because its records have no timestamps."""
    is_tiered = facts.config is not None and facts.config.is_tiered
    return is_idle(facts, cluster) and not (facts.max_timestamps or facts.oldest or is_tiered)


def has_only_abandoned_groups(facts: TopicFacts, cluster: ClusterFacts) -> bool:
    """Return whether the topic has groups, but none that is known to consume it."""
    return bool(facts.groups) and all(_is_abandoned(group, facts, cluster) for group in facts.groups)


def find_unused(facts: TopicFacts, cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield a finding if the topic is not written or not read, or an unknown one if that cannot be decided."""
    if facts.is_managed or facts.config is None:
        return
    abandoned = [group.name for group in facts.groups if _is_abandoned(group, facts, cluster)]
    groups = [group.name for group in facts.groups if group.name not in abandoned]
    traffic = facts.traffic
    is_fetched = traffic is not None and traffic.bytes_out > _MIN_FETCHED_SHARE * traffic.bytes_in
    is_consumed = bool(groups) or is_fetched
    kind = _classify(facts, cluster, is_consumed=is_consumed, has_abandoned=bool(abandoned))
    if kind is None:
        return
    footprint = facts.footprint(cluster.sizes)
    is_dead_letter = may_be_dead_letter_topic(facts.name) or _RETRY_NAME.search(facts.name) is not None
    # Tables and dead-letter topics are normally quiet, and are often read without a group.
    may_be_needed = is_consumed or is_dead_letter or facts.config.is_compacted
    if may_be_needed and footprint.known_bytes < LARGE_TOPIC_BYTES:
        return
    reason = None
    if cluster.groups_gap is not None and not is_consumed:
        reason = f"its consumers are unknown ({cluster.groups_gap})"
    elif may_lack_timestamps(facts, cluster):
        reason = "its records have no timestamps"
    if reason is not None:
        yield Finding(facts.name, FindingKind.UNKNOWN, footprint, Unchecked(reason), is_reclaimable=False)
        return
    usage = Usage(
        replicas=facts.replica_count,
        last_write_ms=max(facts.max_timestamps.values(), default=None) if kind is FindingKind.IDLE else None,
        groups=tuple(sorted(groups)),
        abandoned_groups=tuple(sorted(abandoned)),
        bytes_out=None if traffic is None else traffic.bytes_out,
        is_fetched=is_fetched,
        is_dead_letter=is_dead_letter,
        unchecked_groups=tuple(sorted(abandoned - facts.is_committing.keys())),
        may_hide_records=facts.may_hide_records,
        others=facts.others,
    )
    # A topic that is still written may well have a consumer that commits no offsets.
    is_written = kind in (FindingKind.NO_CONSUMER_SEEN, FindingKind.ABANDONED_GROUP)
    yield Finding(facts.name, kind, footprint, usage, facts.config, is_reclaimable=not is_written)


def _classify(
    facts: TopicFacts, cluster: ClusterFacts, *, is_consumed: bool, has_abandoned: bool
) -> FindingKind | None:
    """Return the way in which the topic is unused, or None if it is both written and read."""
    if not facts.starts:
        if facts.has_grown:
            return None
        return FindingKind.EMPTIED if facts.ends else FindingKind.NEVER_WRITTEN
    if is_idle(facts, cluster):
        return FindingKind.IDLE
    if is_consumed or any(map(_needs_no_group, facts.others.users)):
        return None
    return FindingKind.ABANDONED_GROUP if has_abandoned else FindingKind.NO_CONSUMER_SEEN


def _needs_no_group(user: TopicUser) -> bool:
    """Return whether the user explains a written topic without consumers: it is mirrored, or is a standby copy."""
    return user.kind is UserKind.MIRROR_MAKER and not user.is_guess


def _is_abandoned(group: GroupPosition, facts: TopicFacts, cluster: ClusterFacts) -> bool:
    """Return whether a group has read no record of the idle time, and has left older or deleted records unread.

    A group without members may still be in use: batch jobs and Flink only commit offsets.
    """
    recent = facts.windows.get(cluster.idle_ms, None if facts.starts else {})
    if group.has_members or facts.is_committing.get(group.name) or recent is None:
        return False
    has_fallen_behind = False
    for index, committed in group.committed.items():
        first_recent = recent[index].offset if index in recent else facts.ends.get(index, 0)
        if index in recent and committed > first_recent:
            return False
        # A group that has read everything stays one offset behind if the last one is a transaction marker.
        has_fallen_behind = has_fallen_behind or committed + 1 < first_recent
    return has_fallen_behind
