"""Progress and result messages for record searches, shared by the CLI and the console."""

from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.records.tail_snapshot import Bottleneck, StopReason, TailSnapshot, TailState
from ktui.adapters.records.tail_start import describe_range
from ktui.tui.text.formats import age, first_few, size_with_unit

SINCE_WIDTH: Final = 7
LONG_S: Final = 3.0
"""The minimum remaining time for which a search's estimate is announced."""
_MAX_NAMED_TOPICS: Final = 8
_NEARLY_ALL: Final = 0.995
_BEHIND_S: Final = 5.0
"""How long a backlog must take to read before a tail counts as behind."""
_LARGE_BYTES: Final = 1_000_000_000


def format_time_delta(before_ms: int, at_ms: int) -> str:
    """Format the time between two records, such as `+12ms`, `+1.2s` or `+5m`.

    The result is negative if the timestamps are out of order, and empty if either is missing.
    """
    if before_ms < 0 or at_ms < 0:
        return ""
    sign = "+" if at_ms >= before_ms else "-"
    span = abs(at_ms - before_ms)
    if span < 1_000:
        return f"{sign}{span}ms"
    return f"{sign}{span // 100 / 10}s" if span < 60_000 else f"{sign}{age(span / 1000)}"[:SINCE_WIDTH]


def describe_search_scope(view: TailSnapshot) -> str:
    """Describe how many partitions and topics a search reads, such as `12 of 144 partitions in 12 topics`."""
    topics = view.topics or (view,)
    read = sum(len(topic.account.partitions_read) for topic in topics)
    total = sum(len(topic.places) for topic in topics)
    partitions = counted(total, "partition") if read == total else f"{read:,} of {total:,} partitions"
    return f"{partitions} in {counted(len(topics), 'topic')}" if view.topics else partitions


def describe_search_estimate(view: TailSnapshot) -> str | None:
    """Describe the volume and remaining time of a long search, or return None if it is short or no estimate
    exists yet.
    """
    progress = view.progress
    if view.state is not TailState.READING or progress.bytes is None or (progress.seconds_left or 0) < LONG_S:
        return None
    volume = f"up to {counted(progress.total, 'record')} (about {size_with_unit(progress.bytes)})"
    return f"{volume} to read in {describe_search_scope(view)}: about {age(progress.seconds_left or 0)} left"


def describe_search_progress(view: TailSnapshot) -> str | None:
    """Describe a search's progress, such as `41% read, 12s left`, or return None if it is not reading existing
    records.
    """
    part = view.progress.part
    left = view.progress.seconds_left
    if view.state is not TailState.READING or part is None or part >= _NEARLY_ALL:
        return None
    # Before the first fetch, the estimate is only the least time that the rate limit allows, often next to none.
    time_left = "" if left is None or left < 1 else f", {age(left)} left"
    if (coverage := view.key_coverage) is None or coverage.others.part is None:
        return f"{part:.0%} read{time_left}"
    own = "key's partitions" if view.topics else "key's partition"
    if (own_part := coverage.own.part) is not None and own_part < _NEARLY_ALL:
        return f"{own} {own_part:.0%} read"
    return f"{own} read, others {coverage.others.part:.0%}{time_left}"


def describe_other_partitions(view: TailSnapshot) -> str | None:
    """Describe the size of the other partitions once a key search reads them, or return None if they are small."""
    coverage = view.key_coverage
    if coverage is None or not coverage.others.done or (coverage.others.bytes or 0) <= _LARGE_BYTES:
        return None
    return (
        f"Reading about {size_with_unit(coverage.others.bytes or 0)} from the other partitions, in case a producer "
        "wrote the key there. To read only the key's partition, pass --partitioner auto."
    )


def describe_backlog(view: TailSnapshot, raise_limit: str) -> str | None:
    """Describe how far a tail that follows is behind and why, or return None if it keeps up.

    `raise_limit` is the sentence that says how to raise the rate limit.
    """
    counts = view.counts
    left = view.progress.seconds_left
    is_running = view.spec.follows and view.stopped is None
    if not (is_running and counts.behind) or (left is not None and left < _BEHIND_S):
        return None
    behind = f"{counted(counts.behind, 'record')} behind"
    match counts.bottleneck:
        case Bottleneck.RATE_LIMIT:
            limit = (view.spec.bytes_per_s or 0) / 1e6
            return f"{behind}: the rate limit is {limit:.4g} MB/s. {raise_limit}"
        case Bottleneck.QUOTA:
            return f"{behind}: the brokers' quota limits the read rate."
        case Bottleneck.OUTPUT:
            return f"{behind}: the output is slower than the topic."
    if not counts.records_per_s:
        return None  # The account names the partitions that cannot be read.
    return f"{behind}: the network or the CPU limits reading to {counts.bytes_per_s / 1e6:.1f} MB/s."


def describe_topic_matches(view: TailSnapshot) -> str | None:
    """Summarize which topics of a multi-topic search had matches, or return None if no summary applies.

    A topic that was not fully searched is never reported as having no match.
    """
    if not view.topics or view.spec.filter.matches_all or view.stopped is StopReason.MAX:
        return None
    without = view.topics_without_matches
    unmatched = [topic.spec.topic for topic in view.topics if not topic.counts.matched]
    unknown = [name for name in unmatched if name not in without]
    found = len(view.topics) - len(unmatched)
    if not unmatched:
        quantity = "both" if found == 2 else f"all {found:,}"
        return f"Found in {quantity} topics." if found > 1 else None
    gap = f"in {first_few(without, _MAX_NAMED_TOPICS)}"
    if searched := describe_range(view.spec.start):  # "Not in payments" alone would claim too much.
        gap += f" among {searched}"
    if not found and not unknown:
        return f"Not found {gap}."
    clauses = [f"Found in {found} of {counted(len(view.topics), 'topic')}"]
    clauses += [f"not {gap}"] if without else []
    clauses += [f"{first_few(unknown, _MAX_NAMED_TOPICS)} not fully searched"] if unknown else []
    return f"{'; '.join(clauses)}."
